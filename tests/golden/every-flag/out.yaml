# All annotations that become flags, labels, or plain variables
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
        habitat.sh/ring: payments
        habitat.sh/service: web
        habitat.sh/group: blue
        habitat.sh/topology: leader
        habitat.sh/leader-fenced-after: "12"
      annotations:
        habitat.sh/service: web
        habitat.sh/group: blue
        habitat.sh/org: acme
        habitat.sh/topology: leader
        habitat.sh/leader-fenced-after: "12"
        habitat.sh/license: accept
        habitat.sh/bind: "db:postgresql.default@acme, cache:redis.blue"
        habitat.sh/binding-mode: relaxed
        habitat.sh/update-strategy: rolling
        habitat.sh/update-condition: track-channel
        habitat.sh/channel: stable
        habitat.sh/builder-url: https://bldr.example.com
        habitat.sh/builder-auth-secret: builder-token
        habitat.sh/service-update-period: "300"
        habitat.sh/ring: payments
        habitat.sh/ring-key: managed
        habitat.sh/gossip-port: "19638"
        habitat.sh/http-port: "19631"
        habitat.sh/ctl-port: "19632"
        habitat.sh/probes: readiness,startup
        habitat.sh/gateway-auth-secret: gateway-token
        habitat.sh/health-check-interval: "15"
        habitat.sh/shutdown-timeout: "20"
        habitat.sh/log-format: json
        habitat.sh/event-stream-application: shop
        habitat.sh/event-stream-environment: production
        habitat.sh/event-stream-site: frankfurt
        habitat.sh/event-stream-url: automate.example.com:4222
        habitat.sh/event-stream-token-secret: automate-token
        habitat.sh/event-meta: team=payments,tier=1
        habitat.sh/launch-script: |
          #!/bin/sh
          unset HAB_LAUNCH_BINARY
          [ "$HAB_PERSIST_LOOP_PERIOD_SECS" ] || export HAB_PERSIST_LOOP_PERIOD_SECS=5
          trap exit TERM
          (
            memory=/dev/shm/habitat-sup fresh=
            mkdir -m 700 $memory && fresh=yes
            mkdir -p /hab/sup/default
            cd /hab/sup/default || exit
            [ ! -e data ] && [ -O "$memory" ] && printf %65536s '' >"$memory/room" && ln -s "$memory" data
            rm -f "$memory/room"
            [ -L data ] || echo "habitat.sh: a member that restarts while no controller runs can erase the data: /dev/shm is full, or not writable"
            set -- data/*.rst
            [ -e "$1" ] || fresh=yes
            IFS=- read -r _ _ _ _ random </proc/sys/kernel/random/uuid && now=$(date +%s)
            new=$(printf %020x%s $((0xffffffff - now)) "$random")
            unnoticed() { [ ! "$fresh" ] && grep -qE '^habitat.sh/(leader|follower)="true"' /habitat-launch-script/labels; }
            tries=20
            while unnoticed && [ $((tries -= 1)) -ge 0 ] && sleep 0.25; do :; done
            if unnoticed; then
              echo "habitat.sh: no controller has noticed this restart, so the Supervisor starts with its saved rumors"
              mv "$1" "data/$new.rst"
            else
              rm -f data/INCARNATION
            fi
            rm -f MEMBER_ID "$@"
            [ "$random" ] && printf %s "$new" >MEMBER_ID
          ) 2>/dev/null
          for hab in hab /hab/pkgs/*/hab/*/*/bin/hab bio; do command -v "$hab" >/dev/null && exec "$hab" sup "$@"; done
          for launcher in /hab/pkgs/*/*-launcher/*/*/bin/*-launch; do :; done
          [ -e "$launcher" ] || launcher=hab
          exec "$launcher" "$@"
        habitat.sh/injected: '{"version":"0.1.0","container":"web","digest":"096ce90f654b84c3","added":{"args":["--group=blue","--org=acme","--topology=leader","--bind=db:postgresql.default@acme","--bind=cache:redis.blue","--binding-mode=relaxed","--strategy=rolling","--update-condition=track-channel","--channel=stable","--url=https://bldr.example.com","--service-update-period=300","--health-check-interval=15","--shutdown-timeout=20","--json-logging","--event-stream-application=shop","--event-stream-environment=production","--event-stream-site=frankfurt","--event-stream-url=automate.example.com:4222","--event-meta=team=payments","--event-meta=tier=1","--peer-watch-file=/habitat/peers","--sys-ip-address=$(POD_IP)"],"env":["POD_IP","POD_NAME","HAB_LISTEN_GOSSIP","HAB_LISTEN_HTTP","HAB_LISTEN_CTL","HAB_LAUNCH_SUP_CONNECT_TIMEOUT_SECS","HABITAT_RING","HABITAT_RING_SERVICE","HAB_LICENSE","HAB_LAUNCH_BINARY","HAB_RING_KEY","HAB_AUTH_TOKEN","HAB_SUP_GATEWAY_AUTH_TOKEN","HAB_AUTOMATE_AUTH_TOKEN","HAB_SUP_HTTP_THREADS"],"ports":["hab-gossip-udp","hab-gossip-tcp","hab-http"],"lifecycle":["preStop"],"volumes":["habitat-peers","habitat-launch-script"],"volumeMounts":["/habitat","/habitat-launch-script"],"labels":["habitat.sh/ring","habitat.sh/service","habitat.sh/group","habitat.sh/topology","habitat.sh/leader-fenced-after"],"annotations":["habitat.sh/launch-script"]},"created":["args","env","ports","readinessProbe","startupProbe","lifecycle","volumes","volumeMounts"],"sums":{"env":[798631208,2645908018,3017655056,155659127,866495483,2507484197,3274608466,2387667308,1909580199,953502341,2966709468,3198649610,3775128237,3764892203,530401600],"ports":[689753926,4150541527,1944278206],"readinessProbe":[1054443088,821479608],"startupProbe":[986938903,4174605796],"lifecycle":[1460718251],"volumes":[3846790771,769165639],"volumeMounts":[550353942,4259250637],"labels":[2180743751,1199329878,4134804917,1547530184,918954651],"annotations":[1790505039]},"ports":{"gossip_port":19638,"http_port":19631},"scripts":{"922360938":{"renewsMemberId":true,"rejoins":true,"ordersMemberIds":true},"1317893303":{"checksProcess":true},"1107891896":{"sleepSeconds":4,"handoverSeconds":17,"stopSeconds":20}}}'
    spec:
      containers:
        - name: web
          image: registry.example.com/acme/web:1.0
          args:
            - --group=blue
            - --org=acme
            - --topology=leader
            - --bind=db:postgresql.default@acme
            - --bind=cache:redis.blue
            - --binding-mode=relaxed
            - --strategy=rolling
            - --update-condition=track-channel
            - --channel=stable
            - --url=https://bldr.example.com
            - --service-update-period=300
            - --health-check-interval=15
            - --shutdown-timeout=20
            - --json-logging
            - --event-stream-application=shop
            - --event-stream-environment=production
            - --event-stream-site=frankfurt
            - --event-stream-url=automate.example.com:4222
            - --event-meta=team=payments
            - --event-meta=tier=1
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
              value: "0.0.0.0:19638"
            - name: HAB_LISTEN_HTTP
              value: "0.0.0.0:19631"
            - name: HAB_LISTEN_CTL
              value: "127.0.0.1:19632"
            - name: HAB_LAUNCH_SUP_CONNECT_TIMEOUT_SECS
              value: "60"
            - name: HABITAT_RING
              value: payments
            - name: HABITAT_RING_SERVICE
              value: habitat-ring-payments.shop.svc.cluster.local
            - name: HAB_LICENSE
              value: accept
            - name: HAB_LAUNCH_BINARY
              value: /habitat-launch-script/launch
            - name: HAB_RING_KEY
              valueFrom:
                secretKeyRef:
                  name: habitat-ring-payments-key
                  key: ring-key
            - name: HAB_AUTH_TOKEN
              valueFrom:
                secretKeyRef:
                  name: builder-token
                  key: token
            - name: HAB_SUP_GATEWAY_AUTH_TOKEN
              valueFrom:
                secretKeyRef:
                  name: gateway-token
                  key: token
            - name: HAB_AUTOMATE_AUTH_TOKEN
              valueFrom:
                secretKeyRef:
                  name: automate-token
                  key: token
            - name: HAB_SUP_HTTP_THREADS
              value: $(HAB_SUP_GATEWAY_AUTH_TOKEN)+0
          ports:
            - name: hab-gossip-udp
              containerPort: 19638
              protocol: UDP
            - name: hab-gossip-tcp
              containerPort: 19638
              protocol: TCP
            - name: hab-http
              containerPort: 19631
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
                    wget -q -O /dev/null --header "Authorization: Bearer $HAB_SUP_GATEWAY_AUTH_TOKEN" "http://127.0.0.1:19631/services/web/blue/acme/health" &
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
                    sleep 4
                    IFS=. read -r since _ </proc/uptime
                    (
                      for folder in /hab/pkgs/*/busybox-static/*/*/bin; do PATH=$PATH:$folder; done
                      unset http_proxy https_proxy
                      read -r member </hab/sup/default/MEMBER_ID
                      request='' now=$since renewed=$since
                      while [ "$member" ] && [ $((now - since)) -lt 14 ]; do
                        if state=$(timeout 3 wget -q -O - --header "Authorization: Bearer $HAB_SUP_GATEWAY_AUTH_TOKEN" "http://127.0.0.1:19631/butterfly"); then
                          latest=$(printf %s "$state" | grep -o "keep-running:$member-[0-9]*-[0-9]*")
                          [ "$latest" = "$request" ] || request=$latest renewed=$now
                        else
                          [ $? -ge 124 ] || break
                          IFS=. read -r renewed _ </proc/uptime
                        fi
                        if [ ! "$request" ] || [ $((now - renewed)) -ge "${request##*-}" ]; then break; fi
                        sleep 0.3 || sleep 1
                        IFS=. read -r now _ </proc/uptime
                      done
                    ) >/dev/null 2>&1
                    IFS=. read -r now _ </proc/uptime
                    waited=$((now - since))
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
                      if [ $spec != "$own" ] && cp -p $spec $spec.kept; then { sleep $((25 - waited)); restore; } & fi
                      [ -e $spec ] && hab svc unload any/${spec%.spec} --remote-sup 127.0.0.1:19632 --shutdown-timeout 20 &&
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
                    wait_while 20 any $before $services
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
              - path: labels
                fieldRef:
                  fieldPath: metadata.labels
