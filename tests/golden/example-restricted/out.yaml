# A namespace that enforces Pod Security "restricted". The injected fields
# satisfy it, and your own must, too.
#
# With a read-only root file system, the webhook adds emptyDirs on the five
# folders that the Supervisor writes to. The group is 0, because in Habitat's
# images only group 0 can write below /hab: docs/hardened-pods.md.
apiVersion: v1
kind: Namespace
metadata:
  name: habitat-restricted
  labels:
    habitat.sh/injection: enabled
    pod-security.kubernetes.io/enforce: restricted
    pod-security.kubernetes.io/warn: restricted
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: redis
  namespace: habitat-restricted
  annotations:
    kustomize.toolkit.fluxcd.io/substitute: disabled
spec:
  selector:
    matchLabels: {app: redis}
  template:
    metadata:
      labels:
        app: redis
        habitat.sh/ring: redis
        habitat.sh/service: redis
        habitat.sh/group: default
        habitat.sh/topology: standalone
      annotations:
        habitat.sh/service: redis
        # Accepts Chef's license for this pod.
        habitat.sh/license: accept-no-persist
        cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes: habitat-sup,habitat-svc,habitat-launcher,habitat-cache,habitat-tmp
        habitat.sh/launch-script: |
          #!/bin/sh
          unset HAB_LAUNCH_BINARY
          (
            for folder in /hab/pkgs/*/busybox-static/*/*/bin; do PATH=$PATH:$folder; done
            export LC_ALL=C TZ=UTC0
            of_earlier_containers() { awk "\$0 > \"$(stat -c %y /habitat-svc/copied)\" && \$0 < \"$(stat -c %y /dev/fd)\""; }
            data=$(stat -Lc %i /habitat-svc/current/redis/data || echo 0)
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
          service=redis room=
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
        habitat.sh/injected: '{"version":"0.1.0","container":"redis","digest":"ca5fa5b7ec72ce61","added":{"args":["--peer-watch-file=/habitat/peers","--sys-ip-address=$(POD_IP)"],"env":["POD_IP","POD_NAME","HAB_LISTEN_GOSSIP","HAB_LISTEN_HTTP","HAB_LISTEN_CTL","HAB_LAUNCH_SUP_CONNECT_TIMEOUT_SECS","HABITAT_RING","HABITAT_RING_SERVICE","HAB_LICENSE","HAB_LAUNCH_BINARY","HAB_RING_KEY","HAB_SUP_GATEWAY_AUTH_TOKEN","HAB_SUP_HTTP_THREADS","HOME"],"ports":["hab-gossip-udp","hab-gossip-tcp","hab-http"],"lifecycle":["preStop"],"volumes":["habitat-peers","habitat-sup","habitat-svc","habitat-launcher","habitat-cache","habitat-tmp","habitat-launch-script"],"volumeMounts":["/habitat","/hab/sup","/hab/svc","/hab/launcher","/hab/cache","/tmp","/habitat-svc","/habitat-tmp","/habitat-launch-script"],"labels":["habitat.sh/ring","habitat.sh/service","habitat.sh/group","habitat.sh/topology"],"initContainers":["habitat-image-files"],"annotations":["cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes","habitat.sh/launch-script"]},"created":["args","env","readinessProbe","startupProbe","livenessProbe","lifecycle","volumes","volumeMounts","initContainers"],"sums":{"env":[798631208,2645908018,2862805618,1047466048,1087750075,2507484197,699249083,240315502,2225209023,953502341,327342513,3260124447,530401600,2737695911],"ports":[3045645298,1810901091,3535920438],"readinessProbe":[2790890161,821479608],"startupProbe":[1005033147,4174605796],"livenessProbe":[3996837079,165595581],"lifecycle":[3160201088],"volumes":[3846790771,1432293148,1502264795,900344556,2152871757,1926409340,4261358659],"volumeMounts":[550353942,981794752,1405864031,3426196563,1882613590,2003159348,2306282350,476622192,4259250637],"labels":[4031141910,4031141910,1052860110,2511422538],"initContainers":[2563628493],"annotations":[2983132361,2440328053]},"scripts":{"3426653702":{"renewsMemberId":true},"685313989":{"checksProcess":true,"ports":[6379]},"4169719003":{"sleepSeconds":2,"stopSeconds":30}},"implicitRing":true}'
    spec:
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 0
        seccompProfile: {type: RuntimeDefault}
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
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          resources:
            requests: {cpu: 100m, memory: 128Mi}
            limits: {memory: 256Mi}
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
              value: redis
            - name: HABITAT_RING_SERVICE
              value: habitat-ring-redis.habitat-restricted.svc.cluster.local
            - name: HAB_LICENSE
              value: accept-no-persist
            - name: HAB_LAUNCH_BINARY
              value: /habitat-launch-script/launch
            - name: HAB_RING_KEY
              valueFrom:
                secretKeyRef:
                  name: habitat-ring-redis-key
                  key: ring-key
            - name: HAB_SUP_GATEWAY_AUTH_TOKEN
              valueFrom:
                secretKeyRef:
                  name: habitat-ring-redis-gateway-token
                  key: token
            - name: HAB_SUP_HTTP_THREADS
              value: $(HAB_SUP_GATEWAY_AUTH_TOKEN)+0
            - name: HOME
              value: /tmp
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
                    wget -q -O /dev/null --header "Authorization: Bearer $HAB_SUP_GATEWAY_AUTH_TOKEN" "http://127.0.0.1:9631/services/redis/default/health" &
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
          image: registry.example.com/core/redis:4.0.14-20260101000000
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
            - /habitat-svc/current/redis
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
                - ALL
            readOnlyRootFilesystem: true
          volumeMounts:
            - name: habitat-sup
              mountPath: /habitat-sup
            - name: habitat-svc
              mountPath: /habitat-svc
            - name: habitat-cache
              mountPath: /habitat-cache
            - name: habitat-tmp
              mountPath: /habitat-tmp
          resources:
            requests:
              cpu: 100m
              memory: 128Mi
            limits:
              memory: 256Mi
