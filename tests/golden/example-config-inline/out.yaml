# Configuration in the manifest: TOML that overrides the package's default.toml.
# `kubectl apply` reports errors with their line and column.
#
# A change replaces the pods. For passwords, see config-secret.yaml.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: redis-tuned
  annotations:
    kustomize.toolkit.fluxcd.io/substitute: disabled
spec:
  selector:
    matchLabels: {app: redis-tuned}
  template:
    metadata:
      labels:
        app: redis-tuned
        habitat.sh/ring: redis--tuned
        habitat.sh/service: redis
        habitat.sh/group: tuned
        habitat.sh/topology: standalone
      annotations:
        habitat.sh/service: redis
        habitat.sh/group: tuned
        habitat.sh/config: |
          # The names are those of the package's default.toml.
          tcp-backlog = 128
          databases = 4
          protected-mode = "no"
        # Accepts Chef's license for this pod.
        habitat.sh/license: accept-no-persist
        habitat.sh/injected: '{"version":"0.1.0","container":"redis","digest":"417b141f907cbb7e","added":{"args":["--group=tuned","--peer-watch-file=/habitat/peers","--sys-ip-address=$(POD_IP)"],"env":["POD_IP","POD_NAME","HAB_LISTEN_GOSSIP","HAB_LISTEN_HTTP","HAB_LISTEN_CTL","HAB_LAUNCH_SUP_CONNECT_TIMEOUT_SECS","HABITAT_RING","HABITAT_RING_SERVICE","HAB_LICENSE","HAB_REDIS","HAB_RING_KEY","HAB_SUP_GATEWAY_AUTH_TOKEN","HAB_SUP_HTTP_THREADS"],"ports":["hab-gossip-udp","hab-gossip-tcp","hab-http"],"lifecycle":["preStop"],"volumes":["habitat-peers"],"volumeMounts":["/habitat"],"labels":["habitat.sh/ring","habitat.sh/service","habitat.sh/group","habitat.sh/topology"]},"created":["args","env","readinessProbe","startupProbe","livenessProbe","lifecycle","volumes","volumeMounts"],"sums":{"env":[798631208,2645908018,2862805618,1047466048,1087750075,2507484197,510659962,2550070075,2225209023,3354482086,136748171,1665747737,530401600],"ports":[3045645298,1810901091,3535920438],"readinessProbe":[511477301,821479608],"startupProbe":[1005033147,4174605796],"livenessProbe":[3996837079,165595581],"lifecycle":[3160201088],"volumes":[3846790771],"volumeMounts":[550353942],"labels":[3216329594,4031141910,635154719,2511422538]},"scripts":{"685313989":{"checksProcess":true,"ports":[6379]},"4169719003":{"sleepSeconds":2,"stopSeconds":30}},"implicitRing":true}'
    spec:
      containers:
        - name: redis
          # Built by `habitat-webhook image core/redis`, which prints its tag.
          image: registry.example.com/core/redis:4.0.14-20260101000000
          ports:
            - {name: redis, containerPort: 6379}
            - name: hab-gossip-udp
              containerPort: 9638
              protocol: UDP
            - name: hab-gossip-tcp
              containerPort: 9638
              protocol: TCP
            - name: hab-http
              containerPort: 9631
              protocol: TCP
          resources:
            requests: {cpu: 100m, memory: 128Mi}
            limits: {memory: 256Mi}
          args:
            - --group=tuned
            - --peer-watch-file=/habitat/peers
            - --sys-ip-address=$(POD_IP)
          env:
            - name: POD_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.podIP
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: HAB_LISTEN_GOSSIP
              value: "0.0.0.0:9638"
            - name: HAB_LISTEN_HTTP
              value: "0.0.0.0:9631"
            - name: HAB_LISTEN_CTL
              value: "127.0.0.1:9632"
            - name: HAB_LAUNCH_SUP_CONNECT_TIMEOUT_SECS
              value: "60"
            - name: HABITAT_RING
              value: redis--tuned
            - name: HABITAT_RING_SERVICE
              value: habitat-ring-redis--tuned.default.svc.cluster.local
            - name: HAB_LICENSE
              value: accept-no-persist
            - name: HAB_REDIS
              value: |
                # The names are those of the package's default.toml.
                tcp-backlog = 128
                databases = 4
                protected-mode = "no"
            - name: HAB_RING_KEY
              valueFrom:
                secretKeyRef:
                  name: habitat-ring-redis--tuned-key
                  key: ring-key
            - name: HAB_SUP_GATEWAY_AUTH_TOKEN
              valueFrom:
                secretKeyRef:
                  name: habitat-ring-redis--tuned-gateway-token
                  key: token
            - name: HAB_SUP_HTTP_THREADS
              value: $(HAB_SUP_GATEWAY_AUTH_TOKEN)+0
          readinessProbe:
            exec:
              command:
                - /bin/sh
                - "-c"
                - |
                  unset http_proxy https_proxy
                  for folder in /hab/pkgs/*/busybox-static/*/*/bin; do PATH=$PATH:$folder; done
                  clock() { read -r now _ </proc/uptime; now=${now%.*}${now#*.}; }
                  ask() {
                    wget -q -O /dev/null --header "Authorization: Bearer $HAB_SUP_GATEWAY_AUTH_TOKEN" "http://127.0.0.1:9631/services/redis/tuned/health" &
                    limit=$((now + 450))
                    while (sleep $1) || (sleep 1); clock; kill -0 $! 2>/dev/null; do
                      [ $now -lt $limit ] || { kill -KILL $!; wait; echo 'the Supervisor does not respond'; exit 1; }
                    done
                    wait $! || exit 1
                  }
                  passed=
                  { read -r passed </hab/sup/ready; true >/hab/sup/ready; } 2>/dev/null
                  clock; age=$((now - ${passed:-0})) end=$((now + 3000))
                  if [ ${age#-} -gt 200 ]; then ask 0.05; else while [ $now -lt $end ]; do ask 0.9; done; fi
                  { echo $now >/hab/sup/ready; } 2>/dev/null || true
            periodSeconds: 1
            timeoutSeconds: 40
            failureThreshold: 2
          startupProbe:
            exec:
              command:
                - /bin/sh
                - "-c"
                - |
                  exec 2>/dev/null
                  fail() { echo "$1"; exit 1; }
                  started() { read -r stat </proc/$1/stat && set -- ${stat##*) } && [ $1${18} != Z1 ] && ticks=${20}; }
                  read -r pid </hab/svc/redis/PID
                  started "${pid:-0}" || fail "the service is not running"
                  since=$ticks; started self; age=$((ticks - since))
                  [ $age -ge 100 ] || { left=$((199 - age)); sleep 0.${left#1} && started $pid; } ||
                    fail "the service has not run for a second"
                  sockets= open=,
                  for table in tcp tcp6; do
                    { read -r _; while read -r _ at _ state _ && [ $state = 0A ]; do
                      sockets="$sockets $at" open=$open$((0x${at##*:})),
                    done; } </proc/net/$table
                  done
                  reachable= instead= loopback= forwarded=
                  for at in $sockets; do
                    case $at in
                      *:25A6|*:259F|*:25A0) ;;
                      *:102C|*:102F|*:105E|*:105F|*:3A98|*:3A99|*:3A9C|*:3A9E|*:3AA0|*:3AAC|*:3AAD|*:3ACD|*:3AF2) forwarded=1 ;;
                      ??????7F:* | *0000FFFF0000??????7F:* | 00000000000000000000000001000000:*) loopback=1 ;;
                      *) reachable=1 instead="$instead $((0x${at##*:}))" ;;
                    esac
                  done
                  [ "$loopback$forwarded" != 11 ] || reachable=1
                  [ "$reachable" ] || for table in udp udp6; do
                    while read -r _ at _; do case $at in *:18EB) reachable=1 ;; esac; done </proc/net/$table
                  done
                  [ "$reachable" ] || fail "the service listens on no port that other pods can reach"
                  [ $age -lt 3000 ] || exit 0
                  for port in 6379; do
                    case $open in *,$port,*) ;; *) fail "the service does not listen on port $port yet${instead:+, but on$instead}" ;; esac
                  done
            periodSeconds: 1
            timeoutSeconds: 5
            failureThreshold: 2147483647
          livenessProbe:
            exec:
              command:
                - /bin/sh
                - "-c"
                - |
                  unset http_proxy https_proxy
                  for folder in /hab/pkgs/*/busybox-static/*/*/bin; do PATH=$PATH:$folder; done
                  wget -q -O /dev/null --header "Authorization: Bearer $HAB_SUP_GATEWAY_AUTH_TOKEN" "http://127.0.0.1:9631/" &
                  request=$!
                  (
                    trap 'kill -KILL $!; wait; exit' TERM
                    sleep 5 &
                    wait $! && { trap '' PIPE; echo 'the Supervisor does not respond'; kill -KILL $request; }
                  ) 2>/dev/null &
                  wait $request
                  status=$?
                  { kill $!; wait; } 2>/dev/null
                  exit $status
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 30
          lifecycle:
            preStop:
              exec:
                command:
                  - /bin/sh
                  - "-c"
                  - |
                    sleep 2
                    exec >/dev/null 2>&1
                    read -r launcher </hab/launcher/PID
                    clock() { read -r now _ </proc/uptime; now=${now%.*}${now#*.}; }
                    wait_while() {
                      clock; end=$((now + $1 * 100)); shift
                      while "$@" && clock && [ $now -lt $end ]; do sleep 0.1 || sleep 1; done
                    }
                    scan() {
                      services= hooks=
                      for file in /proc/[0-9]*/stat; do
                        read -r stat <$file && pid=${stat%% *} && set -- ${stat##*) } || continue
                        case $2:$stat in
                          "$launcher":*'(hab-sup)'*) supervisor=$pid ;;
                          "$launcher":*) [ $3 = $pid ] && [ $4 != $pid ] && services="$services -$pid" ;;
                          "$supervisor":*) [ ${20} -ge $began ] && hooks="$hooks $pid" ;;
                        esac
                      done
                    }
                    any() { for each; do kill -0 $each && return; done; false; }
                    loaded() { [ -e $spec ] && kill -0 $launcher; }
                    restore() { for kept in *.spec.kept; do mv $kept ${kept%.kept}; done; }
                    cd /hab/sup/default/specs || exit 0
                    clock; began=$now supervisor= stuck=
                    scan; before=$services
                    own=
                    tr '\0' '\n' </proc/$launcher/cmdline | grep -qE '^[^-/][^/]*/redis(/|$)' && own=redis.spec
                    for spec in *.spec; do
                      if [ $spec != "$own" ] && cp -p $spec $spec.kept; then { sleep 27; restore; } & fi
                      [ -e $spec ] && hab svc unload any/${spec%.spec} --remote-sup 127.0.0.1:9632 --shutdown-timeout 30 &&
                        wait_while 10 loaded
                      [ -e $spec ] && stuck=1
                    done
                    scan
                    for group in ${stuck:+$services}; do
                      name=redis signal=TERM
                      for file in /hab/svc/*/PID; do pid=; read -r pid <$file; [ "-$pid" = $group ] && name=${file#/hab/svc/}; done
                      for file in /hab/pkgs/*/"${name%/PID}"/*/*/SHUTDOWN_SIGNAL; do read -r signal <$file; done
                      kill -$signal $group
                    done
                    wait_while 30 any $before $services
                    scan
                    for hook in $hooks; do wait_while 30 [ -e /proc/$hook ]; done
                    restore
                    { wait_while 10 true; kill -KILL $supervisor; } &
          volumeMounts:
            - name: habitat-peers
              mountPath: /habitat
              readOnly: true
      volumes:
        - name: habitat-peers
          downwardAPI:
            items:
              - path: peers
                fieldRef:
                  fieldPath: metadata.annotations['habitat.sh/peers']
