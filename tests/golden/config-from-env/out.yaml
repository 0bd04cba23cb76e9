# Settings from the keys of a Secret, beside inline configuration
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
        habitat.sh/config: |
          [database]
          pool = 5
        habitat.sh/config-from-env: database.password=DB_PASSWORD, node=POD_NAME
        habitat.sh/launch-script: |
          #!/bin/sh
          unset HAB_LAUNCH_BINARY
          HAB_WEB=$(LC_ALL=C awk '
          function fail(why) { print "habitat.sh/config-from-env: " why >"/dev/stderr"; exit 1 }
          function put(text) {
            if ((size += length(text)) > 131071) fail("the values are too long")
            printf "%s", text
          }
          function quote(name,  value, end, i, char, byte, left, low, high) {
            value = ENVIRON[name] ""; end = length(value); put("\"")
            for (i = 1; i <= end; i++) {
              byte = code[char = substr(value, i, 1)]
              if (left) {
                if (byte < low || byte > high) break
                left--; low = 128; high = 191
              } else if (byte > 127) {
                left = 1 + (byte >= 224) + (byte >= 240)
                if (byte < 194 || byte > 244) break
                low = byte == 224 ? 160 : byte == 240 ? 144 : 128
                high = byte == 237 ? 159 : byte == 244 ? 143 : 191
              }
              put(byte < 32 || byte == 34 || byte == 92 || byte == 127 ? sprintf("\\u%04x", byte) : char)
            }
            if (left || index(value, "\357\277\275")) fail(name " is not UTF-8")
            put("\"")
          }
          function fill(name, type) {
            if (!(name in ENVIRON)) fail(name " is not set")
            if (!type) return quote(name)
            if (ENVIRON[name] !~ "^(" form[type] ")$" || length(ENVIRON[name]) > 18) fail(name " is not a " type)
            put(ENVIRON[name] "")
          }
          BEGIN {
            form["boolean"] = "true|false"; form["number"] = "-?(0|[1-9][0-9]*)([.][0-9]+)?"
            for (n = 1; n < 256; n++) code[sprintf("%c", n)] = n
            size = length("HAB_WEB=")
            count = split(ENVIRON["HAB_WEB"], parts, /[<>]/)
            for (n = 1; n <= count; n++)
              if (n % 2) put(parts[n]); else { split(parts[n], entry, ":"); fill(entry[1], entry[2]) }
          }') || exit 78 # EX_CONFIG
          for hab in hab /hab/pkgs/*/hab/*/*/bin/hab bio; do command -v "$hab" >/dev/null && exec "$hab" sup "$@"; done
          for launcher in /hab/pkgs/*/*-launcher/*/*/bin/*-launch; do :; done
          [ -e "$launcher" ] || launcher=hab
          exec "$launcher" "$@"
        habitat.sh/injected: '{"version":"0.1.0","container":"web","digest":"619eb29f74c7f20c","added":{"args":["--peer-watch-file=/habitat/peers","--sys-ip-address=$(POD_IP)"],"env":["POD_IP","POD_NAME","HAB_LISTEN_GOSSIP","HAB_LISTEN_HTTP","HAB_LISTEN_CTL","HAB_LAUNCH_SUP_CONNECT_TIMEOUT_SECS","HABITAT_RING","HABITAT_RING_SERVICE","HAB_LICENSE","HAB_WEB","HAB_LAUNCH_BINARY","HAB_RING_KEY","HAB_SUP_GATEWAY_AUTH_TOKEN","HAB_SUP_HTTP_THREADS"],"ports":["hab-gossip-udp","hab-gossip-tcp","hab-http"],"lifecycle":["preStop"],"volumes":["habitat-peers","habitat-launch-script"],"volumeMounts":["/habitat","/habitat-launch-script"],"labels":["habitat.sh/ring","habitat.sh/service","habitat.sh/group","habitat.sh/topology"],"annotations":["habitat.sh/launch-script"]},"created":["args","ports","readinessProbe","startupProbe","livenessProbe","lifecycle","volumes","volumeMounts"],"sums":{"env":[798631208,2645908018,2862805618,1047466048,1087750075,2507484197,2487923909,2120285561,2225209023,1429714507,953502341,336340294,3947067494,530401600],"ports":[3045645298,1810901091,3535920438],"readinessProbe":[3646070791,821479608],"startupProbe":[986938903,4174605796],"livenessProbe":[3996837079,1012835923],"lifecycle":[3433290045],"volumes":[3846790771,4261358659],"volumeMounts":[550353942,4259250637],"labels":[1199329878,1199329878,1052860110,2511422538],"annotations":[469063494]},"scripts":{"1900127754":{"fillsConfig":true},"1317893303":{"checksProcess":true},"3514371429":{"sleepSeconds":2,"stopSeconds":30}},"implicitRing":true}'
    spec:
      containers:
        - name: web
          image: registry.example.com/acme/web:1.0
          env:
            - name: DB_PASSWORD
              valueFrom: {secretKeyRef: {name: db-app, key: password}}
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
            - name: HAB_WEB
              value: |-
                "database" = {"pool" = 5, "password" = <DB_PASSWORD>}
                "node" = <POD_NAME>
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
          args:
            - --peer-watch-file=/habitat/peers
            - --sys-ip-address=$(POD_IP)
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
        - name: habitat-launch-script
          downwardAPI:
            items:
              - path: launch
                fieldRef:
                  fieldPath: metadata.annotations['habitat.sh/launch-script']
                mode: 365
