apiVersion: v1
kind: Pod
metadata:
  name: web
  annotations:
    habitat.sh/service: web
    habitat.sh/license: accept-no-persist
    habitat.sh/resolve-members: "true"
    habitat.sh/injected: '{"version":"0.1.0","container":"web","digest":"6d3d45b0436ba20e","added":{"args":["--peer-watch-file=/habitat/peers","--sys-ip-address=$(POD_IP)"],"env":["POD_IP","POD_NAME","HAB_LISTEN_GOSSIP","HAB_LISTEN_HTTP","HAB_LISTEN_CTL","HAB_LAUNCH_SUP_CONNECT_TIMEOUT_SECS","HABITAT_RING","HABITAT_RING_SERVICE","HAB_LICENSE","HAB_RING_KEY","HAB_SUP_GATEWAY_AUTH_TOKEN","HAB_SUP_HTTP_THREADS"],"ports":["hab-gossip-udp","hab-gossip-tcp","hab-http"],"lifecycle":["preStop"],"volumes":["habitat-peers"],"volumeMounts":["/habitat"],"labels":["habitat.sh/ring","habitat.sh/service","habitat.sh/group","habitat.sh/topology"],"searches":["web-members.default.svc.cluster.local"]},"created":["args","env","readinessProbe","startupProbe","livenessProbe","lifecycle","volumes","volumeMounts","labels","dnsConfig","searches"],"sums":{"env":[798631208,2645908018,2862805618,1047466048,1087750075,2507484197,2487923909,1530814293,2225209023,336340294,3947067494,530401600],"ports":[3045645298,1810901091,3535920438],"readinessProbe":[3646070791,821479608],"startupProbe":[2523266433,4174605796],"livenessProbe":[3996837079,165595581],"lifecycle":[3433290045],"volumes":[3846790771],"volumeMounts":[550353942],"labels":[1199329878,1199329878,1052860110,2511422538]},"scripts":{"2964789033":{"checksProcess":true,"ports":[8080]},"3514371429":{"sleepSeconds":2,"stopSeconds":30}},"implicitRing":true}'
    kustomize.toolkit.fluxcd.io/substitute: disabled
  labels:
    habitat.sh/ring: web
    habitat.sh/service: web
    habitat.sh/group: default
    habitat.sh/topology: standalone
spec:
  hostname: web-0
  subdomain: web-members
  containers:
    - name: web
      image: registry.example.com/acme/web:1.4.0-20260101000000
      ports:
        - {name: http, containerPort: 8080}
        - name: hab-gossip-udp
          containerPort: 9638
          protocol: UDP
        - name: hab-gossip-tcp
          containerPort: 9638
          protocol: TCP
        - name: hab-http
          containerPort: 9631
          protocol: TCP
      args:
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
          value: web
        - name: HABITAT_RING_SERVICE
          value: habitat-ring-web.default.svc.cluster.local
        - name: HAB_LICENSE
          value: accept-no-persist
        - name: HAB_RING_KEY
          valueFrom:
            secretKeyRef:
              name: habitat-ring-web-key
              key: ring-key
        - name: HAB_SUP_GATEWAY_AUTH_TOKEN
          valueFrom:
            secretKeyRef:
              name: habitat-ring-web-gateway-token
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
                wget -q -O /dev/null --header "Authorization: Bearer $HAB_SUP_GATEWAY_AUTH_TOKEN" "http://127.0.0.1:9631/services/web/default/health" &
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
                while read -r _ at _; do case $at in *:1F90) reachable=1 ;; esac; done </proc/net/$table
              done
              [ "$reachable" ] || fail "the service listens on no port that other pods can reach"
              [ $age -lt 3000 ] || exit 0
              for port in 8080; do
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
  dnsConfig:
    searches:
      - web-members.default.svc.cluster.local
