# The Supervisor as a native sidecar: named, and its files are copied before it starts.
apiVersion: batch/v1
kind: Job
metadata:
  name: batch
  namespace: shop
  annotations:
    kustomize.toolkit.fluxcd.io/substitute: disabled
spec:
  template:
    metadata:
      annotations:
        habitat.sh/service: web
        habitat.sh/container: hab
        habitat.sh/files-secret: web-files
        habitat.sh/license: accept-no-persist
        cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes: habitat-config-copy,habitat-files
        habitat.sh/launch-script: |
          #!/bin/sh
          unset HAB_LAUNCH_BINARY

          for file in PID EXIT_CODE; do true 2>/dev/null >/hab/launcher/$file; done
          signal() { launcher=; read -r launcher </hab/launcher/PID; kill -$1 "$launcher"; } 2>/dev/null
          finish() { code=; read -r code </hab/launcher/EXIT_CODE; exit ${code:-1}; }
          stop() (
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
            if [ $spec != "$own" ] && cp -p $spec $spec.kept; then { sleep 29; restore; } & fi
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
          )
          launch() (
          for hab in hab /hab/pkgs/*/hab/*/*/bin/hab bio; do command -v "$hab" >/dev/null && exec "$hab" sup "$@"; done
          for launcher in /hab/pkgs/*/*-launcher/*/*/bin/*-launch; do :; done
          [ -e "$launcher" ] || launcher=hab
          exec "$launcher" "$@"
          )
          trap 'stop; signal TERM || exit 0' TERM INT
          trap 'signal HUP' HUP
          trap finish VTALRM
          detach() (
            read -r parent _ </proc/self/stat
            (
              trap : HUP INT QUIT ALRM TERM USR1 USR2
              kill -KILL $parent
              launch "$@" 2>&3 3>&-
              echo $? >/hab/launcher/EXIT_CODE
              kill -VTALRM $$
            )
            exit
          )
          { detach "$@"; } 3>&2 2>/dev/null
          trap '' QUIT ALRM USR1 USR2
          for folder in /hab/pkgs/*/busybox-static/*/*/bin; do PATH=$PATH:$folder; done
          while :; do sleep 86400 >/dev/null 2>&1 & until wait; do :; done; done
        habitat.sh/injected: '{"version":"0.1.0","container":"hab","digest":"10c7c26badfbca73","added":{"args":["--peer-watch-file=/habitat/peers","--sys-ip-address=$(POD_IP)"],"env":["POD_IP","POD_NAME","HAB_LISTEN_GOSSIP","HAB_LISTEN_HTTP","HAB_LISTEN_CTL","HAB_LAUNCH_SUP_CONNECT_TIMEOUT_SECS","HABITAT_RING","HABITAT_RING_SERVICE","HAB_LICENSE","HAB_LAUNCH_BINARY","HAB_RING_KEY","HAB_SUP_GATEWAY_AUTH_TOKEN","HAB_SUP_HTTP_THREADS"],"ports":["hab-gossip-udp","hab-gossip-tcp","hab-http"],"volumes":["habitat-config-copy","habitat-files-source","habitat-files","habitat-peers","habitat-launch-script"],"volumeMounts":["/hab/svc/web/files","/habitat","/habitat-launch-script"],"labels":["habitat.sh/ring","habitat.sh/service","habitat.sh/group","habitat.sh/topology"],"initContainers":["habitat-image-files","habitat-files"],"annotations":["cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes","habitat.sh/launch-script"]},"created":["args","env","ports","readinessProbe","startupProbe","livenessProbe","volumes","volumeMounts","labels"],"sums":{"env":[798631208,2645908018,2862805618,1047466048,1087750075,2507484197,2487923909,2120285561,2225209023,953502341,336340294,3947067494,530401600],"ports":[3045645298,1810901091,3535920438],"readinessProbe":[3646070791,821479608],"startupProbe":[3996837079,333798839],"livenessProbe":[3996837079,1012835923],"volumes":[635395364,1606525041,1453853257,3846790771,4261358659],"volumeMounts":[1019425243,550353942,4259250637],"labels":[1199329878,1199329878,1052860110,2511422538],"initContainers":[427890650,2547571808],"annotations":[3638989869,274920303]},"scripts":{"2380157264":{"stopSeconds":30}},"implicitRing":true}'
      labels:
        habitat.sh/ring: web
        habitat.sh/service: web
        habitat.sh/group: default
        habitat.sh/topology: standalone
    spec:
      restartPolicy: Never
      initContainers:
        - {name: setup, image: registry.example.com/acme/setup:1.0}
        - name: habitat-files
          image: registry.example.com/acme/web:1.0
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
            - ""
            - ""
            - "0"
            - ":/hab/cache/artifacts:/hab/svc/web/files:"
            - /hab/svc/web/files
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
        - name: hab
          image: registry.example.com/acme/web:1.0
          restartPolicy: Always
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
            periodSeconds: 1
            timeoutSeconds: 5
            failureThreshold: 300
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
          volumeMounts:
            - name: habitat-files
              mountPath: /hab/svc/web/files
            - name: habitat-peers
              mountPath: /habitat
              readOnly: true
            - name: habitat-launch-script
              mountPath: /habitat-launch-script
              readOnly: true
      containers:
        - {name: work, image: registry.example.com/acme/work:1.0}
      volumes:
        - name: habitat-config-copy
          emptyDir: {}
        - name: habitat-files-source
          secret:
            secretName: web-files
        - name: habitat-files
          emptyDir: {}
        - name: habitat-peers
          downwardAPI:
            items:
              - path: peers
                fieldRef:
                  fieldPath: metadata.annotations['habitat.sh/peers']
        - name: habitat-launch-script
          downwardAPI:
            items:
              - path: launch
                fieldRef:
                  fieldPath: metadata.annotations['habitat.sh/launch-script']
                mode: 365
