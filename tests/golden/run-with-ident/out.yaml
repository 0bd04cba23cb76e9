# `run <ident>` in the args: the package name is read there
apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
  namespace: shop
  annotations:
    kustomize.toolkit.fluxcd.io/substitute: disabled
spec:
  selector:
    matchLabels: {app: web}
  template:
    metadata:
      labels:
        app: web
        habitat.sh/ring: web--green
        habitat.sh/service: web
        habitat.sh/group: green
        habitat.sh/topology: standalone
      annotations:
        habitat.sh/inject: "true"
        habitat.sh/license: accept-no-persist
        habitat.sh/injected: '{"version":"0.1.0","container":"web","digest":"a215ad3a7e380831","added":{"args":["--peer-watch-file=/habitat/peers","--sys-ip-address=$(POD_IP)"],"env":["POD_IP","POD_NAME","HAB_LISTEN_GOSSIP","HAB_LISTEN_HTTP","HAB_LISTEN_CTL","HAB_LAUNCH_SUP_CONNECT_TIMEOUT_SECS","HABITAT_RING","HABITAT_RING_SERVICE","HAB_LICENSE","HAB_RING_KEY","HAB_SUP_GATEWAY_AUTH_TOKEN","HAB_SUP_HTTP_THREADS"],"ports":["hab-gossip-udp","hab-gossip-tcp","hab-http"],"lifecycle":["preStop"],"volumes":["habitat-peers"],"volumeMounts":["/habitat"],"labels":["habitat.sh/ring","habitat.sh/service","habitat.sh/group","habitat.sh/topology"]},"created":["ports","readinessProbe","startupProbe","livenessProbe","lifecycle","volumes","volumeMounts"],"sums":{"env":[798631208,2645908018,2862805618,1047466048,1087750075,2507484197,3060971547,3205138648,2225209023,2482264501,2840290253,530401600],"ports":[3045645298,1810901091,3535920438],"readinessProbe":[2852294591,821479608],"startupProbe":[986938903,4174605796],"livenessProbe":[3996837079,1012835923],"lifecycle":[3433290045],"volumes":[3846790771],"volumeMounts":[550353942],"labels":[731711695,1199329878,1062695601,2511422538],"commandLine":[0,5,3643266035]},"scripts":{"1317893303":{"checksProcess":true},"3514371429":{"sleepSeconds":2,"stopSeconds":30}},"implicitRing":true}'
    spec:
      containers:
        - name: web
          image: registry.example.com/acme/web:1.0
          args:
            - run
            - acme/web
            - --group=$(COLOUR)
            - --peer-watch-file=/habitat/peers
            - --sys-ip-address=$(POD_IP)
          env:
            - {name: COLOUR, value: green}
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
              value: web--green
            - name: HABITAT_RING_SERVICE
              value: habitat-ring-web--green.shop.svc.cluster.local
            - name: HAB_LICENSE
              value: accept-no-persist
            - name: HAB_RING_KEY
              valueFrom:
                secretKeyRef:
                  name: habitat-ring-web--green-key
                  key: ring-key
            - name: HAB_SUP_GATEWAY_AUTH_TOKEN
              valueFrom:
                secretKeyRef:
                  name: habitat-ring-web--green-gateway-token
                  key: token
            - name: HAB_SUP_HTTP_THREADS
              value: $(HAB_SUP_GATEWAY_AUTH_TOKEN)+0
          ports:
            - name: hab-gossip-udp
              containerPort: 9638
              protocol: UDP
            - name: hab-gossip-tcp
              containerPort: 9638
              protocol: TCP
            - name: hab-http
              containerPort: 9631
              protocol: TCP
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
                    wget -q -O /dev/null --header "Authorization: Bearer $HAB_SUP_GATEWAY_AUTH_TOKEN" "http://127.0.0.1:9631/services/web/green/health" &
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
                  read -r pid </hab/svc/web/PID
                  started "${pid:-0}" || fail "the service is not running"
                  since=$ticks; started self; age=$((ticks - since))
                  [ $age -ge 100 ] || { left=$((199 - age)); sleep 0.${left#1} && started $pid; } ||
                    fail "the service has not run for a second"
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
            failureThreshold: 3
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
                    tr '\0' '\n' </proc/$launcher/cmdline | grep -qE '^[^-/][^/]*/web(/|$)' && own=web.spec
                    for spec in *.spec; do
                      if [ $spec != "$own" ] && cp -p $spec $spec.kept; then { sleep 27; restore; } & fi
                      [ -e $spec ] && hab svc unload any/${spec%.spec} --remote-sup 127.0.0.1:9632 --shutdown-timeout 30 &&
                        wait_while 10 loaded
                      [ -e $spec ] && stuck=1
                    done
                    scan
                    for group in ${stuck:+$services}; do
                      name=web signal=TERM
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
