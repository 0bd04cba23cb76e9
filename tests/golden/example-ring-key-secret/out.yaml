# A ring with a key of your own. All members need the same key: pods with
# another one never join, and their Supervisors do not report it.
#
# Create your own key. Never use this one:
#   hab ring key generate vault
#   kubectl create secret generic vault-ring --from-file=ring-key=<the file that was written>
# To change the key, all pods of the ring must stop: docs/security.md#rotate-a-key.
apiVersion: v1
kind: Secret
metadata:
  name: vault-ring
stringData:
  ring-key: |
    SYM-SEC-1
    vault-20260101000000

    YW4gZXhhbXBsZSBrZXksIG5vdCBmb3IgcmVhbCB1c2U=
---
# Lets the controller read this one Secret. Otherwise it cannot repair the ring,
# or appoint its leaders.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: habitat-webhook-vault-ring
rules:
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [vault-ring]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: habitat-webhook-vault-ring
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: habitat-webhook-vault-ring
subjects:
  - kind: ServiceAccount
    name: habitat-webhook-controller
    namespace: habitat-webhook
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: vault
  annotations:
    kustomize.toolkit.fluxcd.io/substitute: disabled
spec:
  replicas: 3
  selector:
    matchLabels: {app: vault}
  template:
    metadata:
      labels:
        app: vault
        habitat.sh/ring: vault
        habitat.sh/service: vault
        habitat.sh/group: default
        habitat.sh/topology: standalone
      annotations:
        habitat.sh/service: vault
        habitat.sh/ring: vault
        habitat.sh/ring-key: vault-ring
        # Accepts Chef's license for these pods.
        habitat.sh/license: accept-no-persist
        habitat.sh/injected: '{"version":"0.1.0","container":"vault","digest":"e4c1903708a3ba61","added":{"args":["--peer-watch-file=/habitat/peers","--sys-ip-address=$(POD_IP)"],"env":["POD_IP","POD_NAME","HAB_LISTEN_GOSSIP","HAB_LISTEN_HTTP","HAB_LISTEN_CTL","HAB_LAUNCH_SUP_CONNECT_TIMEOUT_SECS","HABITAT_RING","HABITAT_RING_SERVICE","HAB_LICENSE","HAB_RING_KEY","HAB_SUP_GATEWAY_AUTH_TOKEN","HAB_SUP_HTTP_THREADS"],"ports":["hab-gossip-udp","hab-gossip-tcp","hab-http"],"lifecycle":["preStop"],"volumes":["habitat-peers"],"volumeMounts":["/habitat"],"labels":["habitat.sh/ring","habitat.sh/service","habitat.sh/group","habitat.sh/topology"]},"created":["args","env","readinessProbe","startupProbe","livenessProbe","lifecycle","volumes","volumeMounts"],"sums":{"env":[798631208,2645908018,2862805618,1047466048,1087750075,2507484197,694325051,2346987477,2225209023,883188016,723940778,530401600],"ports":[3045645298,1810901091,3535920438],"readinessProbe":[3496085092,821479608],"startupProbe":[2515477880,4174605796],"livenessProbe":[3996837079,1012835923],"lifecycle":[1729946576],"volumes":[3846790771],"volumeMounts":[550353942],"labels":[1064884246,1064884246,1052860110,2511422538]},"scripts":{"664281403":{"checksProcess":true,"ports":[8200]},"2922187553":{"sleepSeconds":2,"stopSeconds":30}}}'
    spec:
      containers:
        - name: vault
          # Built by `habitat-webhook image core/vault`, which prints its tag.
          image: registry.example.com/core/vault:1.3.2-20260101000000
          ports:
            - {name: vault, containerPort: 8200}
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
              value: vault
            - name: HABITAT_RING_SERVICE
              value: habitat-ring-vault.default.svc.cluster.local
            - name: HAB_LICENSE
              value: accept-no-persist
            - name: HAB_RING_KEY
              valueFrom:
                secretKeyRef:
                  name: vault-ring
                  key: ring-key
            - name: HAB_SUP_GATEWAY_AUTH_TOKEN
              valueFrom:
                secretKeyRef:
                  name: habitat-ring-vault-gateway-token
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
                    wget -q -O /dev/null --header "Authorization: Bearer $HAB_SUP_GATEWAY_AUTH_TOKEN" "http://127.0.0.1:9631/services/vault/default/health" &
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
                  read -r pid </hab/svc/vault/PID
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
                    while read -r _ at _; do case $at in *:2008) reachable=1 ;; esac; done </proc/net/$table
                  done
                  [ "$reachable" ] || fail "the service listens on no port that other pods can reach"
                  [ $age -lt 3000 ] || exit 0
                  for port in 8200; do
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
                    tr '\0' '\n' </proc/$launcher/cmdline | grep -qE '^[^-/][^/]*/vault(/|$)' && own=vault.spec
                    for spec in *.spec; do
                      if [ $spec != "$own" ] && cp -p $spec $spec.kept; then { sleep 27; restore; } & fi
                      [ -e $spec ] && hab svc unload any/${spec%.spec} --remote-sup 127.0.0.1:9632 --shutdown-timeout 30 &&
                        wait_while 10 loaded
                      [ -e $spec ] && stuck=1
                    done
                    scan
                    for group in ${stuck:+$services}; do
                      name=vault signal=TERM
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
