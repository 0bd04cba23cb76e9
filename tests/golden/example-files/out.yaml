# Files for a service: every key of the Secret becomes a file in
# /hab/svc/nginx/files.
#
# The Supervisor takes ownership of these files, so they cannot be a read-only
# mount. An init container (the same image, nothing to download) copies them
# into a volume of the pod. So only new pods get a changed Secret.
apiVersion: v1
kind: Secret
metadata:
  name: nginx-files
stringData:
  htpasswd: |
    demo:$apr1$example$notARealHashOnlyAnExample
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: nginx
  annotations:
    kustomize.toolkit.fluxcd.io/substitute: disabled
spec:
  selector:
    matchLabels: {app: nginx}
  template:
    metadata:
      labels:
        app: nginx
        habitat.sh/ring: nginx
        habitat.sh/service: nginx
        habitat.sh/group: default
        habitat.sh/topology: standalone
      annotations:
        habitat.sh/service: nginx
        habitat.sh/files-secret: nginx-files
        # Accepts Chef's license for this pod.
        habitat.sh/license: accept-no-persist
        cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes: habitat-config-copy,habitat-files
        habitat.sh/injected: '{"version":"0.1.0","container":"nginx","digest":"1670dc8672ae3375","added":{"args":["--peer-watch-file=/habitat/peers","--sys-ip-address=$(POD_IP)"],"env":["POD_IP","POD_NAME","HAB_LISTEN_GOSSIP","HAB_LISTEN_HTTP","HAB_LISTEN_CTL","HAB_LAUNCH_SUP_CONNECT_TIMEOUT_SECS","HABITAT_RING","HABITAT_RING_SERVICE","HAB_LICENSE","HAB_RING_KEY","HAB_SUP_GATEWAY_AUTH_TOKEN","HAB_SUP_HTTP_THREADS"],"ports":["hab-gossip-udp","hab-gossip-tcp","hab-http"],"lifecycle":["preStop"],"volumes":["habitat-config-copy","habitat-files-source","habitat-files","habitat-peers"],"volumeMounts":["/hab/svc/nginx/files","/habitat"],"labels":["habitat.sh/ring","habitat.sh/service","habitat.sh/group","habitat.sh/topology"],"initContainers":["habitat-files","habitat-image-files"],"annotations":["cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes"]},"created":["args","env","readinessProbe","startupProbe","livenessProbe","lifecycle","volumes","volumeMounts","initContainers"],"sums":{"env":[798631208,2645908018,2862805618,1047466048,1087750075,2507484197,2903111139,1411953470,2225209023,2048495788,250909578,530401600],"ports":[3045645298,1810901091,3535920438],"readinessProbe":[2244777943,821479608],"startupProbe":[2268324217,4174605796],"livenessProbe":[3996837079,1012835923],"lifecycle":[2430095427],"volumes":[635395364,4036738713,1453853257,3846790771],"volumeMounts":[3532419972,550353942],"labels":[3930316293,3930316293,1052860110,2511422538],"initContainers":[213063766,234058142],"annotations":[3638989869]},"scripts":{"3215545094":{"checksProcess":true,"ports":[80]},"3462239461":{"sleepSeconds":2,"stopSeconds":30}},"implicitRing":true}'
    spec:
      containers:
        - name: nginx
          # Built by `habitat-webhook image core/nginx`, which prints its tag.
          image: registry.example.com/core/nginx:1.13.10-20260101000000
          ports:
            - {name: http, containerPort: 80}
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
            requests: {cpu: 50m, memory: 96Mi}
            limits: {memory: 192Mi}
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
              value: nginx
            - name: HABITAT_RING_SERVICE
              value: habitat-ring-nginx.default.svc.cluster.local
            - name: HAB_LICENSE
              value: accept-no-persist
            - name: HAB_RING_KEY
              valueFrom:
                secretKeyRef:
                  name: habitat-ring-nginx-key
                  key: ring-key
            - name: HAB_SUP_GATEWAY_AUTH_TOKEN
              valueFrom:
                secretKeyRef:
                  name: habitat-ring-nginx-gateway-token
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
                    wget -q -O /dev/null --header "Authorization: Bearer $HAB_SUP_GATEWAY_AUTH_TOKEN" "http://127.0.0.1:9631/services/nginx/default/health" &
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
                  read -r pid </hab/svc/nginx/PID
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
                    while read -r _ at _; do case $at in *:0050) reachable=1 ;; esac; done </proc/net/$table
                  done
                  [ "$reachable" ] || fail "the service listens on no port that other pods can reach"
                  [ $age -lt 3000 ] || exit 0
                  for port in 80; do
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
                    tr '\0' '\n' </proc/$launcher/cmdline | grep -qE '^[^-/][^/]*/nginx(/|$)' && own=nginx.spec
                    for spec in *.spec; do
                      if [ $spec != "$own" ] && cp -p $spec $spec.kept; then { sleep 27; restore; } & fi
                      [ -e $spec ] && hab svc unload any/${spec%.spec} --remote-sup 127.0.0.1:9632 --shutdown-timeout 30 &&
                        wait_while 10 loaded
                      [ -e $spec ] && stuck=1
                    done
                    scan
                    for group in ${stuck:+$services}; do
                      name=nginx signal=TERM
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
            - name: habitat-files
              mountPath: /hab/svc/nginx/files
            - name: habitat-peers
              mountPath: /habitat
              readOnly: true
      volumes:
        - name: habitat-config-copy
          emptyDir: {}
        - name: habitat-files-source
          secret:
            secretName: nginx-files
        - name: habitat-files
          emptyDir: {}
        - name: habitat-peers
          downwardAPI:
            items:
              - path: peers
                fieldRef:
                  fieldPath: metadata.annotations['habitat.sh/peers']
      initContainers:
        - name: habitat-files
          image: registry.example.com/core/nginx:1.13.10-20260101000000
          command:
            - /bin/sh
            - "-c"
            - set -e; report() { echo "$1"; if [ -w /dev/termination-log ]; then echo "$1" >/dev/termination-log; fi; }; if [ -e /habitat-config-copy/.copied ]; then read -r copied </habitat-config-copy/.copied || :; else copied=; while [ $# -gt 0 ]; do cd -P "$1/..data" && copied="$copied ${1##*/}=${PWD##*/}"; for file in "$1"/* "$1"/.[!.]*; do if [ -f "$file" ]; then cp -f "$file" "$2/"; fi; done; shift 2; done; echo "$copied" >/habitat-config-copy/.copied; fi; report "$copied"
            - copy
            - /habitat-files-source
            - /habitat-files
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
            - name: habitat-files-source
              mountPath: /habitat-files-source
              readOnly: true
            - name: habitat-files
              mountPath: /habitat-files
            - name: habitat-config-copy
              mountPath: /habitat-config-copy
          resources:
            requests:
              cpu: 50m
              memory: 96Mi
            limits:
              memory: 192Mi
        - name: habitat-image-files
          image: registry.example.com/core/nginx:1.13.10-20260101000000
          command:
            - /bin/sh
            - "-c"
            - |
              marker=$1 room=$2 if_too_large=$3 mounts=$4 unreadable= too_large=
              shift 4
              export LC_ALL=C
              exec 2>/dev/null
              for folder in /hab/pkgs/*/busybox-static/*/*/bin; do PATH=$PATH:$folder; done
              finish() { printf '%.1000s' "$2" >/dev/termination-log; [ "$1" = 0 ] && printf %.1000s "$2" >"$marker"; exit "$1"; }
              exists() { [ -e "$1" ] || [ -L "$1" ]; }
              fits() { [ ! "$room" ] || { size=$(du -sk "$1" | cut -f 1); [ "${size:-0}" -le "$room" ] && room=$((room - size)); }; }
              copy() {
                exists "$2" && return
                partial=${2%/*}/.partial
                chmod -R u+rwx "$partial"; rm -rf "$partial"
                errors=$(cp -a "$1" "$partial" 2>&1) || case $?:$errors in
                  *'No space left'* | *'uota exceeded'* | *'Input/output error'* | 1??:*) finish 1 "the node could not store $1" ;;
                  *) unreadable="$unreadable $1" ;;
                esac
                mv "$partial" "$2"
              }
              fill() {
                [ -r "$1" ] || unreadable="$unreadable $1"
                for path in "$1"/* "$1"/.[!.]* "$1"/..?*; do
                  exists "$path" || continue
                  to=$2/${path##*/}
                  case $1$mounts in
                    *":$path:"*) continue ;;
                    /hab/svc:* | *":$path/"*) [ -d "$path" ] && [ ! -L "$path" ] && mkdir -p "$to" && { fill "$path" "$to"; continue; } ;;
                  esac
                  if fits "$path"; then copy "$path" "$to"; else too_large="$too_large $path"; fi
                done
                case $2 in /habitat-*/*)
                  [ "$1" = /tmp ] && return
                  chmod "$(stat -Lc %a "$1")" "$2"; chmod u+rwx "$2"; chown "$(stat -Lc %u:%g "$1")" "$2"
                esac
              }
              cat "$marker" >/dev/termination-log && exit
              while [ "$1" != -- ]; do
                case $2 in */current) mkdir -p "$2"; chmod a=rwxt,g-s "$2"; chmod 755 "${2%/*}" ;; esac
                [ -e "$1" ] && fill "$1" "$2"
                shift 2
              done
              mkdir -p "$@"
              [ "$too_large" ] && finish "$if_too_large" "too large:$too_large"
              finish 0 "${unreadable:+not copied:$unreadable}"
            - copy
            - ""
            - ""
            - "0"
            - ":/hab/cache/artifacts:/hab/svc/nginx/files:"
            - /hab/svc/nginx/files
            - /habitat-files
            - "--"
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
            - name: habitat-files
              mountPath: /habitat-files
          resources:
            requests:
              cpu: 50m
              memory: 96Mi
            limits:
              memory: 192Mi
