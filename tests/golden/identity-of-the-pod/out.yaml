# User and group may stand in the pod's security context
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
        habitat.sh/ring: default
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
            began=$(stat -c %z /dev/fd)
            older() {
              find . -mindepth 1 \( -path "$data" ! -path './*/*/*' -o -name "$(printf '*\n*')" \) -prune -o \
                "$@" -exec stat -c '%z %n' {} + | awk -v began="$began" '$0 < began { sub("[^/]*", "."); print }' | sort -r
            }
            each() { tr '\n' '\0' | xargs -0 "$@"; }
            restore() {
              folders=$(older -type d)
              printf %s "$folders" | each chmod u+rwx
              older ! -type d | each rm -f
              printf %s "$folders" | each rmdir
              cp -ai ../saved/. . </dev/null
            }
            fits() { room=; [ ! "$room" ] || [ "$(du -sk "$1" | cut -f 1)" -le "$room" ]; }
            replace_links() {
              [ ! -L web ] && for link in web/data web/logs web/var; do
                target=/hab/svc/$link/
                [ -L $link ] && [ "$(stat -c %d $target)" = "$(stat -c %d /)" ] && fits $target || continue
                mkdir $target.habitat && rmdir $target.habitat && continue
                mkdir $link.partial; cp -a $target. $link.partial; chmod u+rwx $link.partial
                rm $link && mv $link.partial $link
              done
            }
            save() {
              chmod -R u+rwx ../partial; rm -rf ../partial
              [ "$data" ] || { fits . && cp -a . ../partial; return; }
              replace_links
              fits . && mkdir -m 755 ../partial && [ ! "$(find . -mindepth 1 -maxdepth 2 \( -path './*/*' -o ! -type d \) \
                ! -path "$data" ! -exec cp -a --parents {} ../partial \; -print)" ]
            }
            for volume in /habitat-svc /habitat-tmp; do
              cd $volume/current || continue
              case $volume in *-svc) folder=/hab/svc data='./*/data' ;; *) folder=/tmp data= ;; esac
              if [ ! -e ../started ]; then
                save && mv ../partial ../saved || rm -rf ../partial
                true >../started
              elif [ -d ../saved ]; then
                restore
              fi
              [ -d ../saved ] || echo "habitat.sh: $folder could not be saved, so a restart keeps its files: raise the storage limit"
            done
          ) 2>/dev/null
          [ . -ef "$PWD" ] || cd "$PWD" 2>/dev/null
          (
            cd /hab/sup/default && [ -e MEMBER_ID ] || exit
            rm -f MEMBER_ID data/*.rst data/INCARNATION
          ) 2>/dev/null
          command -v hab >/dev/null && exec hab sup "$@"
          for hab in /hab/pkgs/*/hab/*/*/bin/hab; do exec "$hab" sup "$@"; done
        habitat.sh/injected: '{"version":"0.1.0","container":"web","digest":"f358cb1e31fbc417","added":{"args":["--peer-watch-file=/habitat/peers","--sys-ip-address=$(POD_IP)"],"env":["POD_IP","POD_NAME","HAB_LISTEN_GOSSIP","HAB_LISTEN_HTTP","HAB_LISTEN_CTL","HAB_LAUNCH_SUP_CONNECT_TIMEOUT_SECS","HABITAT_RING","HABITAT_RING_SERVICE","HAB_LICENSE","HAB_LAUNCH_BINARY","HAB_RING_KEY","HOME"],"ports":["hab-gossip-udp","hab-gossip-tcp","hab-http"],"lifecycle":["preStop"],"volumes":["habitat-peers","habitat-sup","habitat-svc","habitat-launcher","habitat-cache","habitat-tmp","habitat-launch-script"],"volumeMounts":["/habitat","/hab/sup","/hab/svc","/hab/launcher","/hab/cache","/tmp","/habitat-svc","/habitat-tmp","/habitat-launch-script"],"labels":["habitat.sh/ring","habitat.sh/service","habitat.sh/group","habitat.sh/topology"],"initContainers":["habitat-image-files"],"annotations":["cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes","habitat.sh/launch-script"]},"created":["args","env","ports","readinessProbe","startupProbe","livenessProbe","lifecycle","volumes","volumeMounts","initContainers"],"sums":{"env":[798631208,2645908018,2862805618,1047466048,1087750075,2507484197,751095044,652065297,2225209023,953502341,1675332324,2737695911],"ports":[3045645298,1810901091,3535920438],"readinessProbe":[2630291305,1563110872],"startupProbe":[986938903,4174605796],"livenessProbe":[3784901709,1012835923],"lifecycle":[1063273896],"volumes":[3846790771,1432293148,1502264795,900344556,2152871757,1926409340,4261358659],"volumeMounts":[550353942,981794752,1405864031,3426196563,1882613590,2003159348,2306282350,476622192,4259250637],"labels":[1052860110,1199329878,1052860110,2511422538],"initContainers":[897665557],"annotations":[2983132361,2424341342]}}'
    spec:
      securityContext:
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 2000
      containers:
        - name: web
          image: registry.example.com/acme/web:1.0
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
              value: default
            - name: HABITAT_RING_SERVICE
              value: habitat-ring-default.shop.svc.cluster.local
            - name: HAB_LICENSE
              value: accept-no-persist
            - name: HAB_LAUNCH_BINARY
              value: /habitat-launch-script/launch
            - name: HAB_RING_KEY
              valueFrom:
                secretKeyRef:
                  name: habitat-ring-default-key
                  key: ring-key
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
            httpGet:
              path: /services/web/default/health
              port: 9631
              scheme: HTTP
            periodSeconds: 1
            timeoutSeconds: 5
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
            httpGet:
              path: /
              port: 9631
              scheme: HTTP
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 3
          lifecycle:
            preStop:
              sleep:
                seconds: 2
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
              service=$1 room=$2 if_too_large=$3 skipped=$4 unreadable= too_large=
              shift 4
              export LC_ALL=C
              for folder in /hab/pkgs/*/busybox-static/*/*/bin; do PATH=$PATH:$folder; done
              finish() { printf '%.1000s' "$2" >/dev/termination-log; exit "$1"; }
              exists() { [ -e "$1" ] || [ -L "$1" ]; }
              fits() {
                [ "$room" ] || return 0
                size=$(du -sk "$1" 2>/dev/null); size=${size%%[!0-9]*}
                [ "${size:-0}" -le "$room" ] && room=$((room - size))
              }
              copy() {
                exists "$2/${1##*/}" && return
                if exists "$2/.partial"; then chmod -R u+rwx "$2/.partial"; rm -rf "$2/.partial"; fi
                errors=$(cp -a "$1" "$2/.partial" 2>&1)
                case $?:$errors in
                  0:*) ;;
                  *'No space left'* | *'uota exceeded'* | *'Input/output error'* | 1??:*) finish 1 "the node could not store $1" ;;
                  *) unreadable="$unreadable $1" ;;
                esac
                mv "$2/.partial" "$2/${1##*/}" 2>/dev/null
              }
              fill() {
                for path in "$1"/* "$1"/.[!.]* "$1"/..?*; do
                  case $skipped in *":$path:"*) continue ;; esac
                  exists "$path" || continue
                  if [ "$1" = /hab/svc ] && [ -d "$path" ] && [ ! -L "$path" ]; then
                    [ -r "$path" ] || unreadable="$unreadable $path"
                    mkdir -p "$2/${path##*/}" && fill "$path" "$2/${path##*/}"
                  elif fits "$path"; then
                    copy "$path" "$2"
                  else
                    too_large="$too_large $path"
                  fi
                done
              }
              while [ $# -gt 0 ]; do
                case $2 in */current)
                  mkdir -p "$2" && chmod "$([ "$1" = /tmp ] && echo 1777 || echo 755)" "$2" && chmod g-s "$2"
                  chmod 755 "${2%/*}" 2>/dev/null
                  (cd -P /proc/self && ln -sf "$(readlink exe)" "${2%/*}/sh")
                esac
                fill "$1" "$2"
                [ "$1" != /hab/svc ] || mkdir -p "$2/$service"
                shift 2
              done
              [ -z "$too_large" ] || finish "$if_too_large" "too large:$too_large"
              [ -z "$unreadable" ] || finish 0 "not copied:$unreadable"
            - copy
            - web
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
          securityContext: {}
          volumeMounts:
            - name: habitat-sup
              mountPath: /habitat-sup
            - name: habitat-svc
              mountPath: /habitat-svc
            - name: habitat-cache
              mountPath: /habitat-cache
            - name: habitat-tmp
              mountPath: /habitat-tmp
