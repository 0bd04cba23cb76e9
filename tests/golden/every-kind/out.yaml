# Every kind that has a pod template, and a List of them.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: db
  namespace: shop
  annotations:
    kustomize.toolkit.fluxcd.io/substitute: disabled
spec:
  serviceName: db
  selector: {matchLabels: {app: db}}
  template:
    metadata:
      labels:
        app: db
        habitat.sh/ring: postgresql
        habitat.sh/service: postgresql
        habitat.sh/group: default
        habitat.sh/topology: standalone
      annotations:
        habitat.sh/service: postgresql
        habitat.sh/license: accept-no-persist
        habitat.sh/data-volume: data
        habitat.sh/injected: '{"version":"0.1.0","container":"db","digest":"ecb28ba9e615b1d5","added":{"args":["--peer-watch-file=/habitat/peers","--sys-ip-address=$(POD_IP)"],"env":["POD_IP","POD_NAME","HAB_LISTEN_GOSSIP","HAB_LISTEN_HTTP","HAB_LISTEN_CTL","HAB_LAUNCH_SUP_CONNECT_TIMEOUT_SECS","HABITAT_RING","HABITAT_RING_SERVICE","HAB_LICENSE","HAB_RING_KEY","HAB_SUP_GATEWAY_AUTH_TOKEN","HAB_SUP_HTTP_THREADS"],"ports":["hab-gossip-udp","hab-gossip-tcp","hab-http"],"lifecycle":["preStop"],"volumes":["habitat-peers"],"volumeMounts":["/hab/svc/postgresql/data","/habitat"],"securityContext":["fsGroup","fsGroupChangePolicy"],"labels":["habitat.sh/ring","habitat.sh/service","habitat.sh/group","habitat.sh/topology"]},"created":["args","env","ports","readinessProbe","startupProbe","livenessProbe","lifecycle","volumes","volumeMounts","securityContext"],"sums":{"env":[798631208,2645908018,2862805618,1047466048,1087750075,2507484197,2532261120,121279383,2225209023,4102351766,2314391806,530401600],"ports":[3045645298,1810901091,3535920438],"readinessProbe":[1717315593,821479608],"startupProbe":[3204170519,4174605796],"livenessProbe":[3996837079,165595581],"lifecycle":[3885018574],"volumes":[3846790771],"volumeMounts":[1526684248,550353942],"securityContext":[841265288,1371960491],"labels":[3650986170,3650986170,1052860110,2511422538]},"scripts":{"878756187":{"checksProcess":true},"3442826053":{"sleepSeconds":2,"stopSeconds":30}},"implicitRing":true}'
    spec:
      containers:
        - name: db
          image: registry.example.com/core/postgresql:17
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
              value: postgresql
            - name: HABITAT_RING_SERVICE
              value: habitat-ring-postgresql.shop.svc.cluster.local
            - name: HAB_LICENSE
              value: accept-no-persist
            - name: HAB_RING_KEY
              valueFrom:
                secretKeyRef:
                  name: habitat-ring-postgresql-key
                  key: ring-key
            - name: HAB_SUP_GATEWAY_AUTH_TOKEN
              valueFrom:
                secretKeyRef:
                  name: habitat-ring-postgresql-gateway-token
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
                    wget -q -O /dev/null --header "Authorization: Bearer $HAB_SUP_GATEWAY_AUTH_TOKEN" "http://127.0.0.1:9631/services/postgresql/default/health" &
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
                  read -r pid </hab/svc/postgresql/PID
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
                    tr '\0' '\n' </proc/$launcher/cmdline | grep -qE '^[^-/][^/]*/postgresql(/|$)' && own=postgresql.spec
                    for spec in *.spec; do
                      if [ $spec != "$own" ] && cp -p $spec $spec.kept; then { sleep 27; restore; } & fi
                      [ -e $spec ] && hab svc unload any/${spec%.spec} --remote-sup 127.0.0.1:9632 --shutdown-timeout 30 &&
                        wait_while 10 loaded
                      [ -e $spec ] && stuck=1
                    done
                    scan
                    for group in ${stuck:+$services}; do
                      name=postgresql signal=TERM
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
            - name: data
              mountPath: /hab/svc/postgresql/data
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
      securityContext:
        fsGroup: 42
        fsGroupChangePolicy: OnRootMismatch
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: nightly
  namespace: shop
  annotations:
    kustomize.toolkit.fluxcd.io/substitute: disabled
spec:
  schedule: "0 3 * * *"
  jobTemplate:
    spec:
      template:
        metadata:
          annotations:
            habitat.sh/service: report
            habitat.sh/license: accept-no-persist
            habitat.sh/injected: '{"version":"0.1.0","container":"report","digest":"0d5feea823b61bde","added":{"args":["--peer-watch-file=/habitat/peers","--sys-ip-address=$(POD_IP)"],"env":["POD_IP","POD_NAME","HAB_LISTEN_GOSSIP","HAB_LISTEN_HTTP","HAB_LISTEN_CTL","HAB_LAUNCH_SUP_CONNECT_TIMEOUT_SECS","HABITAT_RING","HABITAT_RING_SERVICE","HAB_LICENSE","HAB_RING_KEY","HAB_SUP_GATEWAY_AUTH_TOKEN","HAB_SUP_HTTP_THREADS"],"ports":["hab-gossip-udp","hab-gossip-tcp","hab-http"],"lifecycle":["preStop"],"volumes":["habitat-peers"],"volumeMounts":["/habitat"],"labels":["habitat.sh/ring","habitat.sh/service","habitat.sh/group","habitat.sh/topology"]},"created":["args","env","ports","readinessProbe","startupProbe","livenessProbe","lifecycle","volumes","volumeMounts","labels"],"sums":{"env":[798631208,2645908018,2862805618,1047466048,1087750075,2507484197,1518724200,1832519175,2225209023,2167402725,1940151318,530401600],"ports":[3045645298,1810901091,3535920438],"readinessProbe":[1389524098,821479608],"startupProbe":[1942167968,4174605796],"livenessProbe":[3996837079,1012835923],"lifecycle":[1430676305],"volumes":[3846790771],"volumeMounts":[550353942],"labels":[2926486299,2926486299,1052860110,2511422538]},"scripts":{"1577165000":{"checksProcess":true},"1515915487":{"stopSeconds":30}},"implicitRing":true}'
          labels:
            habitat.sh/ring: report
            habitat.sh/service: report
            habitat.sh/group: default
            habitat.sh/topology: standalone
        spec:
          restartPolicy: OnFailure
          containers:
            - name: report
              image: registry.example.com/acme/report:1.0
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
                  value: report
                - name: HABITAT_RING_SERVICE
                  value: habitat-ring-report.shop.svc.cluster.local
                - name: HAB_LICENSE
                  value: accept-no-persist
                - name: HAB_RING_KEY
                  valueFrom:
                    secretKeyRef:
                      name: habitat-ring-report-key
                      key: ring-key
                - name: HAB_SUP_GATEWAY_AUTH_TOKEN
                  valueFrom:
                    secretKeyRef:
                      name: habitat-ring-report-gateway-token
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
                        wget -q -O /dev/null --header "Authorization: Bearer $HAB_SUP_GATEWAY_AUTH_TOKEN" "http://127.0.0.1:9631/services/report/default/health" &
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
                      read -r pid </hab/svc/report/PID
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
                        sleep 0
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
                        tr '\0' '\n' </proc/$launcher/cmdline | grep -qE '^[^-/][^/]*/report(/|$)' && own=report.spec
                        for spec in *.spec; do
                          if [ $spec != "$own" ] && cp -p $spec $spec.kept; then { sleep 29; restore; } & fi
                          [ -e $spec ] && hab svc unload any/${spec%.spec} --remote-sup 127.0.0.1:9632 --shutdown-timeout 30 &&
                            wait_while 10 loaded
                          [ -e $spec ] && stuck=1
                        done
                        scan
                        for group in ${stuck:+$services}; do
                          name=report signal=TERM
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
---
apiVersion: v1
kind: List
items:
  - apiVersion: apps/v1
    kind: DaemonSet
    metadata:
      name: agent
      namespace: shop
      annotations:
        kustomize.toolkit.fluxcd.io/substitute: disabled
    spec:
      selector: {matchLabels: {app: agent}}
      template:
        metadata:
          labels:
            app: agent
            habitat.sh/ring: agent
            habitat.sh/service: agent
            habitat.sh/group: default
            habitat.sh/topology: standalone
          annotations:
            habitat.sh/service: agent
            habitat.sh/license: accept-no-persist
            habitat.sh/injected: '{"version":"0.1.0","container":"agent","digest":"fb0494f6d212ae13","added":{"args":["--peer-watch-file=/habitat/peers","--sys-ip-address=$(POD_IP)"],"env":["POD_IP","POD_NAME","HAB_LISTEN_GOSSIP","HAB_LISTEN_HTTP","HAB_LISTEN_CTL","HAB_LAUNCH_SUP_CONNECT_TIMEOUT_SECS","HABITAT_RING","HABITAT_RING_SERVICE","HAB_LICENSE","HAB_RING_KEY","HAB_SUP_GATEWAY_AUTH_TOKEN","HAB_SUP_HTTP_THREADS"],"ports":["hab-gossip-udp","hab-gossip-tcp","hab-http"],"lifecycle":["preStop"],"volumes":["habitat-peers"],"volumeMounts":["/habitat"],"labels":["habitat.sh/ring","habitat.sh/service","habitat.sh/group","habitat.sh/topology"]},"created":["args","env","ports","readinessProbe","startupProbe","livenessProbe","lifecycle","volumes","volumeMounts"],"sums":{"env":[798631208,2645908018,2862805618,1047466048,1087750075,2507484197,2544603503,3410335415,2225209023,2974229578,2939573672,530401600],"ports":[3045645298,1810901091,3535920438],"readinessProbe":[2247540585,821479608],"startupProbe":[2726269948,4174605796],"livenessProbe":[3996837079,1012835923],"lifecycle":[1817514952],"volumes":[3846790771],"volumeMounts":[550353942],"labels":[4252408932,4252408932,1052860110,2511422538]},"scripts":{"2927892882":{"checksProcess":true},"2471893797":{"sleepSeconds":2,"stopSeconds":30}},"implicitRing":true}'
        spec:
          containers:
            - name: agent
              image: registry.example.com/acme/agent:1.0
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
                  value: agent
                - name: HABITAT_RING_SERVICE
                  value: habitat-ring-agent.shop.svc.cluster.local
                - name: HAB_LICENSE
                  value: accept-no-persist
                - name: HAB_RING_KEY
                  valueFrom:
                    secretKeyRef:
                      name: habitat-ring-agent-key
                      key: ring-key
                - name: HAB_SUP_GATEWAY_AUTH_TOKEN
                  valueFrom:
                    secretKeyRef:
                      name: habitat-ring-agent-gateway-token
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
                        wget -q -O /dev/null --header "Authorization: Bearer $HAB_SUP_GATEWAY_AUTH_TOKEN" "http://127.0.0.1:9631/services/agent/default/health" &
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
                      read -r pid </hab/svc/agent/PID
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
                        tr '\0' '\n' </proc/$launcher/cmdline | grep -qE '^[^-/][^/]*/agent(/|$)' && own=agent.spec
                        for spec in *.spec; do
                          if [ $spec != "$own" ] && cp -p $spec $spec.kept; then { sleep 27; restore; } & fi
                          [ -e $spec ] && hab svc unload any/${spec%.spec} --remote-sup 127.0.0.1:9632 --shutdown-timeout 30 &&
                            wait_while 10 loaded
                          [ -e $spec ] && stuck=1
                        done
                        scan
                        for group in ${stuck:+$services}; do
                          name=agent signal=TERM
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
  - apiVersion: v1
    kind: ConfigMap
    metadata: {name: untouched, namespace: shop}
    data: {key: value}
---
# An annotation on the Deployment itself does nothing, and the report says so.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: misplaced
  namespace: shop
  annotations: {habitat.sh/service: web}
spec:
  selector: {matchLabels: {app: misplaced}}
  template:
    metadata: {labels: {app: misplaced}}
    spec:
      containers:
        - {name: web, image: registry.example.com/acme/web:1.0}
