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
            cd /hab/sup/default && [ -e MEMBER_ID ] || exit
            rm -f MEMBER_ID data/*.rst data/INCARNATION
          ) 2>/dev/null
          command -v hab >/dev/null && exec hab sup "$@"
          for hab in /hab/pkgs/*/hab/*/*/bin/hab; do exec "$hab" sup "$@"; done
        habitat.sh/injected: '{"version":"0.1.0","container":"web","digest":"f358cb1e31fbc417","added":{"args":["--peer-watch-file=/habitat/peers","--sys-ip-address=$(POD_IP)"],"env":["POD_IP","POD_NAME","HAB_LISTEN_GOSSIP","HAB_LISTEN_HTTP","HAB_LISTEN_CTL","HAB_LAUNCH_SUP_CONNECT_TIMEOUT_SECS","HABITAT_RING","HABITAT_RING_SERVICE","HAB_LICENSE","HAB_LAUNCH_BINARY","HAB_RING_KEY","HOME"],"ports":["hab-gossip-udp","hab-gossip-tcp","hab-http"],"lifecycle":["preStop"],"volumes":["habitat-peers","habitat-sup","habitat-svc","habitat-launcher","habitat-cache","habitat-tmp","habitat-launch-script"],"volumeMounts":["/habitat","/hab/sup","/hab/svc","/hab/launcher","/hab/cache","/tmp","/habitat-launch-script"],"labels":["habitat.sh/ring","habitat.sh/service","habitat.sh/group","habitat.sh/topology"],"initContainers":["habitat-image-files"],"annotations":["cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes","habitat.sh/launch-script"]},"created":["args","env","ports","readinessProbe","startupProbe","livenessProbe","lifecycle","volumes","volumeMounts","initContainers"],"sums":{"env":[798631208,2645908018,2862805618,1047466048,1087750075,2507484197,751095044,652065297,2225209023,953502341,1675332324,2737695911],"ports":[3045645298,1810901091,3535920438],"readinessProbe":[2630291305,1563110872],"startupProbe":[986938903,4174605796],"livenessProbe":[3784901709,1012835923],"lifecycle":[1063273896],"volumes":[3846790771,1432293148,1502264795,900344556,2152871757,1926409340,4261358659],"volumeMounts":[550353942,981794752,617164097,3426196563,1882613590,3015320324,4259250637],"labels":[1052860110,1199329878,1052860110,2511422538],"initContainers":[3955150452],"annotations":[2983132361,1615093450]}}'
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
            - name: habitat-launcher
              mountPath: /hab/launcher
            - name: habitat-cache
              mountPath: /hab/cache
            - name: habitat-tmp
              mountPath: /tmp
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
              room=$1 skipped=$2 missing=
              shift 2
              for folder in /hab/pkgs/*/busybox-static/*/*/bin; do PATH=$PATH:$folder; done
              fits() {
                [ "$room" ] || return 0
                size=$(du -sk "$1"); size=${size%%[!0-9]*}
                [ "$size" -le "$room" ] && room=$((room - size))
              }
              copy() {
                [ -r "$1" ] || [ -L "$1" ] || return
                if [ "${skipped#*":$1/"}" = "$skipped" ] && fits "$1" || [ -L "$1" ]; then
                  cp -a "$1" "$2" && return
                  rm -rf "$2"
                fi
                [ -d "$1" ] && [ ! -L "$1" ] && mkdir "$2" || return
                fill "$1" "$2"
                chmod "$(stat -c %a "$1")" "$2"
                chown "$(stat -c %u:%g "$1")" "$2" 2>/dev/null || true
              }
              add() {
                case $skipped in *":$1:"*) return ;; esac
                if [ -e "$2/${1##*/}" ] || [ -L "$2/${1##*/}" ]; then
                  fits "$2/${1##*/}" || room=0
                  return
                fi
                rm -rf "$2/.partial"
                copy "$1" "$2/.partial" || missing="$missing $1"
                mv "$2/.partial" "$2/${1##*/}" 2>/dev/null
              }
              fill() {
                for path in "$1"/* "$1"/.[!.]* "$1"/..?*; do
                  if [ -e "$path" ] || [ -L "$path" ]; then add "$path" "$2"; fi
                done
              }
              while [ $# -gt 0 ]; do fill "$1" "$2"; shift 2; done
              [ -z "$missing" ] || printf '%.1000s' "not copied:$missing" >/dev/termination-log
              exit 0
            - copy
            - ""
            - ":/hab/cache/artifacts:"
            - /hab/sup
            - /habitat-sup
            - /hab/svc
            - /habitat-svc
            - /hab/cache
            - /habitat-cache
            - /tmp
            - /habitat-tmp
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
