# Configuration from a Secret, for passwords. After a change, run
# `kubectl rollout restart deployment/redis-secret` (docs/configuration.md).
#
# habitat.sh/config-map does the same with a ConfigMap. Both override
# habitat.sh/config.
apiVersion: v1
kind: Secret
metadata:
  name: redis-config
stringData:
  # The key has to be user.toml. The plan does not quote these values, so they
  # cannot have spaces.
  user.toml: |
    requirepass = "replace-this-example"
    masterauth = "replace-this-example"
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: redis-secret
  annotations:
    kustomize.toolkit.fluxcd.io/substitute: disabled
spec:
  selector:
    matchLabels: {app: redis-secret}
  template:
    metadata:
      labels:
        app: redis-secret
        habitat.sh/ring: redis--secret
        habitat.sh/service: redis
        habitat.sh/group: secret
        habitat.sh/topology: standalone
      annotations:
        habitat.sh/service: redis
        habitat.sh/group: secret
        habitat.sh/config-secret: redis-config
        # Accepts Chef's license for this pod.
        habitat.sh/license: accept-no-persist
        cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes: habitat-config-copy
        habitat.sh/injected: '{"version":"0.1.0","container":"redis","digest":"8565d6dcec4e6e51","added":{"args":["--group=secret","--peer-watch-file=/habitat/peers","--sys-ip-address=$(POD_IP)"],"env":["POD_IP","POD_NAME","HAB_LISTEN_GOSSIP","HAB_LISTEN_HTTP","HAB_LISTEN_CTL","HAB_LAUNCH_SUP_CONNECT_TIMEOUT_SECS","HABITAT_RING","HABITAT_RING_SERVICE","HAB_LICENSE","HAB_RING_KEY","HAB_SUP_GATEWAY_AUTH_TOKEN","HAB_SUP_HTTP_THREADS"],"ports":["hab-gossip-udp","hab-gossip-tcp","hab-http"],"lifecycle":["preStop"],"volumes":["habitat-config","habitat-config-copy","habitat-peers"],"volumeMounts":["/hab/user/redis/config","/habitat"],"labels":["habitat.sh/ring","habitat.sh/service","habitat.sh/group","habitat.sh/topology"],"initContainers":["habitat-files"],"annotations":["cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes"]},"created":["args","env","readinessProbe","startupProbe","livenessProbe","lifecycle","volumes","volumeMounts","initContainers"],"sums":{"env":[798631208,2645908018,2862805618,1047466048,1087750075,2507484197,2727588676,3529068343,2225209023,1748716910,2041497901,530401600],"ports":[3045645298,1810901091,3535920438],"readinessProbe":[1164752583,821479608],"startupProbe":[1005033147,4174605796],"livenessProbe":[3996837079,165595581],"lifecycle":[3160201088],"volumes":[310005190,635395364,3846790771],"volumeMounts":[1327804030,550353942],"labels":[2835448935,4031141910,2487451466,2511422538],"initContainers":[99047669],"annotations":[3212645790]},"scripts":{"685313989":{"checksProcess":true,"ports":[6379]},"4169719003":{"sleepSeconds":2,"stopSeconds":30}},"implicitRing":true}'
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
            - --group=secret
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
              value: redis--secret
            - name: HABITAT_RING_SERVICE
              value: habitat-ring-redis--secret.default.svc.cluster.local
            - name: HAB_LICENSE
              value: accept-no-persist
            - name: HAB_RING_KEY
              valueFrom:
                secretKeyRef:
                  name: habitat-ring-redis--secret-key
                  key: ring-key
            - name: HAB_SUP_GATEWAY_AUTH_TOKEN
              valueFrom:
                secretKeyRef:
                  name: habitat-ring-redis--secret-gateway-token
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
                    wget -q -O /dev/null --header "Authorization: Bearer $HAB_SUP_GATEWAY_AUTH_TOKEN" "http://127.0.0.1:9631/services/redis/secret/health" &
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
            - name: habitat-config-copy
              mountPath: /hab/user/redis/config
              readOnly: true
            - name: habitat-peers
              mountPath: /habitat
              readOnly: true
      volumes:
        - name: habitat-config
          secret:
            secretName: redis-config
            items:
              - key: user.toml
                path: user.toml
        - name: habitat-config-copy
          emptyDir: {}
        - name: habitat-peers
          downwardAPI:
            items:
              - path: peers
                fieldRef:
                  fieldPath: metadata.annotations['habitat.sh/peers']
      initContainers:
        - name: habitat-files
          image: registry.example.com/core/redis:4.0.14-20260101000000
          command:
            - /bin/sh
            - "-c"
            - set -e; report() { echo "$1"; if [ -w /dev/termination-log ]; then echo "$1" >/dev/termination-log; fi; }; if [ -e /habitat-config-copy/.copied ]; then read -r copied </habitat-config-copy/.copied || :; else copied=; while [ $# -gt 0 ]; do cd -P "$1/..data" && copied="$copied ${1##*/}=${PWD##*/}"; for file in "$1"/* "$1"/.[!.]*; do if [ -f "$file" ]; then cp -f "$file" "$2/"; fi; done; shift 2; done; if LC_ALL=C grep -Eqv "`printf '^([^\200-\377]|[\302-\337][\200-\277]|(\340[\240-\277]|[\341-\354\356\357][\200-\277]|\355[\200-\237])[\200-\277]|(\360[\220-\277]|[\361-\363][\200-\277]|\364[\200-\217])[\200-\277][\200-\277])*$'`" /habitat-config-copy/user.toml; then report 'user.toml is not encoded in UTF-8'; exit 1; fi; echo "$copied" >/habitat-config-copy/.copied; fi; report "$copied"
            - copy
            - /habitat-config
            - /habitat-config-copy
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
                - ALL
            readOnlyRootFilesystem: true
            runAsNonRoot: true
            seccompProfile:
              type: RuntimeDefault
            runAsUser: 42
            runAsGroup: 42
          volumeMounts:
            - name: habitat-config
              mountPath: /habitat-config
              readOnly: true
            - name: habitat-config-copy
              mountPath: /habitat-config-copy
          resources:
            requests:
              cpu: 100m
              memory: 128Mi
            limits:
              memory: 256Mi
