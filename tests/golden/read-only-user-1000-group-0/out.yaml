# testbed/supervisor.md#users, the table of users and groups: 1000:0 with a read-only root needs the five emptyDirs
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
        habitat.sh/ring: web
        habitat.sh/service: web
        habitat.sh/group: default
        habitat.sh/topology: standalone
      annotations:
        habitat.sh/service: web
        habitat.sh/license: accept-no-persist
        cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes: habitat-sup,habitat-svc,habitat-launcher,habitat-cache,habitat-tmp
        habitat.sh/launch-script: |
          #!/bin/sh
          unset HAB_LAUNCH_BINARY
          (
            for folder in /hab/pkgs/*/busybox-static/*/*/bin; do PATH=$PATH:$folder; done
            export LC_ALL=C TZ=UTC0
            of_earlier_containers() { awk "\$0 > \"$(stat -c %y /habitat-svc/copied)\" && \$0 < \"$(stat -c %y /dev/fd)\""; }
            data=$(stat -Lc %i /habitat-svc/current/web/data || echo 0)
            find /habitat-svc/current /habitat-tmp/current \( -regex '/habitat-svc/current/[^/]*/data' -o -inum "$data" -o -name "$(printf '*\n*')" \) -prune -o \
              \( -type s -o -type d -name '*.lock' -o \
              -type f -size -9 \( -iname 'pid' -o -iname '*.pid' -o -iname '*.pid.[0-9]' -o -iname 'running_pid' -o -iname 'pidfile' -o -iname '*[-_.]pidfile' -o -iname 'pidfile.txt' -o -iname 'pid[-_.]file' -o -iname '*[-_.]pid[-_.]file' -o -iname 'lock' -o -iname '*.lock' -o -iname 'lockfile' -o -iname '*.lck' -o -iname '.x*-lock' \) -exec awk 'NF { exit !/^ *[0-9]+[ \r]*$/ }' {} \; \) -exec stat -c '%y %n' {} + |
              of_earlier_containers | cut -d ' ' -f 4- | sort -r | while IFS= read -r path; do rm -f "$path" || rmdir "$path"; done
          cd /hab/svc || exit
          [ -k . ] && chmod 755 .
          is_read_only_link() {
            [ -L "$1" ] && [ ! "$(stat -c %y "$1" | of_earlier_containers)" ] && target=$(readlink -f "$1") &&
              [ "$(stat -c %d "$target/")" = "$(stat -c %d /)" ] && ! { mkdir "$target/.habitat" && rmdir "$target/.habitat"; }
          }
          has_volume() { cut -d ' ' -f 2 /proc/mounts | sed 's/\\040/ /g; s|.*|:&/|' | grep -qF ":$target/"; }
          fits() { [ ! "$room" ] || { size=$(du -sk "$target" | cut -f 1); [ "$size" -le "$room" ] && room=$((room - size)); }; }
          service=web room=
          set -- $service/data $service/logs $service/var
          is_read_only_link $service && rm $service && mkdir $service && find "$target" -mindepth 1 -prune -exec ln -s {} $service \; &&
            set -- "$service"/*
          for link; do
            is_read_only_link "$link" || continue
            ! has_volume && fits || { echo "habitat.sh: $target stays read-only: it contains a volume, or is too large"; continue; }
            mkdir "$link~"; cp -a "$target/." "$link~"; chmod u+rwx "$link~"
            (cd "$link~" && find . -type l ! -exec test -e {} \; -exec test -e "$target/{}" \; -exec ln -sf "$target/{}" {} \;)
            rm "$link" && mv "$link~" "$link"
          done
          ) 2>/dev/null
          (
            cd /hab/sup/default && [ -e MEMBER_ID ] || exit
            rm -f MEMBER_ID data/*.rst data/INCARNATION
          ) 2>/dev/null
          for hab in hab /hab/pkgs/*/hab/*/*/bin/hab bio; do command -v "$hab" >/dev/null && exec "$hab" sup "$@"; done
          for launcher in /hab/pkgs/*/*-launcher/*/*/bin/*-launch; do :; done
          [ -e "$launcher" ] || launcher=hab
          exec "$launcher" "$@"
        habitat.sh/injected: '{"version":"0.1.0","container":"web","digest":"8a45c39453fd24e5","added":{"args":["--peer-watch-file=/habitat/peers","--sys-ip-address=$(POD_IP)"],"env":["POD_IP","POD_NAME","HAB_LISTEN_GOSSIP","HAB_LISTEN_HTTP","HAB_LISTEN_CTL","HAB_LAUNCH_SUP_CONNECT_TIMEOUT_SECS","HABITAT_RING","HABITAT_RING_SERVICE","HAB_LICENSE","HAB_LAUNCH_BINARY","HAB_RING_KEY","HAB_SUP_GATEWAY_AUTH_TOKEN","HAB_SUP_HTTP_THREADS","HOME"],"ports":["hab-gossip-udp","hab-gossip-tcp","hab-http"],"lifecycle":["preStop"],"volumes":["habitat-peers","habitat-sup","habitat-svc","habitat-launcher","habitat-cache","habitat-tmp","habitat-launch-script"],"volumeMounts":["/habitat","/hab/sup","/hab/svc","/hab/launcher","/hab/cache","/tmp","/habitat-svc","/habitat-tmp","/habitat-launch-script"],"labels":["habitat.sh/ring","habitat.sh/service","habitat.sh/group","habitat.sh/topology"],"initContainers":["habitat-image-files"],"annotations":["cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes","habitat.sh/launch-script"]},"created":["args","env","ports","readinessProbe","startupProbe","livenessProbe","lifecycle","volumes","volumeMounts","initContainers"],"sums":{"env":[798631208,2645908018,2862805618,1047466048,1087750075,2507484197,2487923909,2120285561,2225209023,953502341,336340294,3947067494,530401600,2737695911],"ports":[3045645298,1810901091,3535920438],"readinessProbe":[3646070791,821479608],"startupProbe":[986938903,4174605796],"livenessProbe":[3996837079,1012835923],"lifecycle":[3433290045],"volumes":[3846790771,1432293148,1502264795,900344556,2152871757,1926409340,4261358659],"volumeMounts":[550353942,981794752,1405864031,3426196563,1882613590,2003159348,2306282350,476622192,4259250637],"labels":[1199329878,1199329878,1052860110,2511422538],"initContainers":[2124469589],"annotations":[2983132361,1827775900]},"scripts":{"203890064":{"renewsMemberId":true},"1317893303":{"checksProcess":true},"3514371429":{"sleepSeconds":2,"stopSeconds":30}},"implicitRing":true}'
    spec:
      containers:
        - name: web
          image: registry.example.com/acme/web:1.0
          securityContext:
            runAsUser: 1000
            runAsGroup: 0
            readOnlyRootFilesystem: true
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
              value: habitat-ring-web.shop.svc.cluster.local
            - name: HAB_LICENSE
              value: accept-no-persist
            - name: HAB_LAUNCH_BINARY
              value: /habitat-launch-script/launch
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
            - name: HOME
              value: /tmp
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
            - name: habitat-sup
              mountPath: /hab/sup
            - name: habitat-svc
              mountPath: /hab/svc
              subPath: current
            - name: habitat-launcher
              mountPath: /hab/launcher
            - name: habitat-cache
              mountPath: /hab/cache
            - name: habitat-tmp
              mountPath: /tmp
              subPath: current
            - name: habitat-svc
              mountPath: /habitat-svc
            - name: habitat-tmp
              mountPath: /habitat-tmp
            - name: habitat-launch-script
              mountPath: /habitat-launch-script
              readOnly: true
      volumes:
        - name: habitat-peers
          downwardAPI:
            items:
              - path: peers
                fieldRef:
                  fieldPath: metadata.annotations['habitat.sh/peers']
        - name: habitat-sup
          emptyDir: {}
        - name: habitat-svc
          emptyDir: {}
        - name: habitat-launcher
          emptyDir: {}
        - name: habitat-cache
          emptyDir: {}
        - name: habitat-tmp
          emptyDir: {}
        - name: habitat-launch-script
          downwardAPI:
            items:
              - path: launch
                fieldRef:
                  fieldPath: metadata.annotations['habitat.sh/launch-script']
                mode: 365
      initContainers:
        - name: habitat-image-files
          image: registry.example.com/acme/web:1.0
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
            - /habitat-svc/copied
            - ""
            - "0"
            - ":/hab/cache/artifacts:"
            - /hab/sup
            - /habitat-sup
            - /hab/svc
            - /habitat-svc/current
            - /hab/cache
            - /habitat-cache
            - /tmp
            - /habitat-tmp/current
            - "--"
            - /habitat-svc/current/web
          securityContext:
            readOnlyRootFilesystem: true
            runAsUser: 1000
            runAsGroup: 0
          volumeMounts:
            - name: habitat-sup
              mountPath: /habitat-sup
            - name: habitat-svc
              mountPath: /habitat-svc
            - name: habitat-cache
              mountPath: /habitat-cache
            - name: habitat-tmp
              mountPath: /habitat-tmp
