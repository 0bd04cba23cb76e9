# Environment, ports, probes and mounts of the user's stay; what is missing is added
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
        habitat.sh/config-map: web-config
        habitat.sh/http-port: "7000"
        cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes: habitat-config-copy
        habitat.sh/injected: '{"version":"0.1.0","container":"web","digest":"4deaa19c5bc6aed3","added":{"args":["--peer-watch-file=/habitat/peers","--sys-ip-address=$(POD_IP)"],"env":["POD_IP","POD_NAME","HAB_LISTEN_GOSSIP","HAB_LISTEN_CTL","HAB_LAUNCH_SUP_CONNECT_TIMEOUT_SECS","HABITAT_RING","HABITAT_RING_SERVICE","HAB_RING_KEY","HAB_SUP_GATEWAY_AUTH_TOKEN","HAB_SUP_HTTP_THREADS"],"ports":["hab-gossip-tcp"],"lifecycle":["preStop"],"volumes":["habitat-config","habitat-config-copy","habitat-peers"],"volumeMounts":["/hab/user/web/config","/habitat"],"labels":["habitat.sh/ring","habitat.sh/service","habitat.sh/group","habitat.sh/topology"],"initContainers":["habitat-files"],"annotations":["cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes"]},"created":["args","readinessProbe","startupProbe","lifecycle","initContainers"],"sums":{"env":[798631208,2645908018,2862805618,1087750075,2507484197,2487923909,2120285561,336340294,3947067494,530401600],"ports":[1810901091],"readinessProbe":[483363657,821479608],"startupProbe":[986938903,4174605796],"lifecycle":[3433290045],"volumes":[1366992868,635395364,3846790771],"volumeMounts":[2707376408,550353942],"labels":[1199329878,1199329878,1052860110,2511422538],"initContainers":[214387904],"annotations":[3212645790]},"ports":{"http_port":8080},"scripts":{"1317893303":{"checksProcess":true},"3514371429":{"sleepSeconds":2,"stopSeconds":30}},"implicitRing":true}'
    spec:
      volumes:
        - {name: scratch, emptyDir: {}}
        - name: habitat-config
          configMap:
            name: web-config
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
      containers:
        - name: web
          image: registry.example.com/acme/web:1.0
          env:
            - {name: FIRST, value: "1"}
            - {name: SECOND, value: "$(FIRST)"}
            - {name: HAB_LISTEN_HTTP, value: "0.0.0.0:8080"}
            - name: HAB_LICENSE
              valueFrom: {configMapKeyRef: {name: licences, key: habitat}}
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
            - name: HAB_LISTEN_CTL
              value: "127.0.0.1:9632"
            - name: HAB_LAUNCH_SUP_CONNECT_TIMEOUT_SECS
              value: "60"
            - name: HABITAT_RING
              value: web
            - name: HABITAT_RING_SERVICE
              value: habitat-ring-web.shop.svc.cluster.local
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
            - {name: http, containerPort: 8080}
            - {name: gossip, containerPort: 9638, protocol: UDP}
            - name: hab-gossip-tcp
              containerPort: 9638
              protocol: TCP
          livenessProbe:
            exec: {command: [/bin/true]}
          volumeMounts:
            - {name: scratch, mountPath: /scratch}
            - name: habitat-config-copy
              mountPath: /hab/user/web/config
              readOnly: true
            - name: habitat-peers
              mountPath: /habitat
              readOnly: true
          args:
            - --peer-watch-file=/habitat/peers
            - --sys-ip-address=$(POD_IP)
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
                    wget -q -O /dev/null --header "Authorization: Bearer $HAB_SUP_GATEWAY_AUTH_TOKEN" "http://127.0.0.1:8080/services/web/default/health" &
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
      initContainers:
        - name: habitat-files
          image: registry.example.com/acme/web:1.0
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
