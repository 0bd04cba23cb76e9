# A leader and two followers. All three pods gossip in one ring, and the controller
# replaces the leader when it fails.
#
# A group of three survives the loss of one member. The pods have no volumes, so
# the data is lost if all of them stop at the same time: docs/leaders.md.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: redis-leader
  annotations:
    kustomize.toolkit.fluxcd.io/substitute: disabled
spec:
  replicas: 3
  selector:
    matchLabels: {app: redis-leader}
  strategy:
    # One pod at a time. An old pod stops only when a new one is Ready, and so
    # has the data.
    rollingUpdate: {maxUnavailable: 0, maxSurge: 1}
  template:
    metadata:
      labels:
        app: redis-leader
        habitat.sh/ring: redis--production
        habitat.sh/service: redis
        habitat.sh/group: production
        habitat.sh/topology: leader
      annotations:
        habitat.sh/service: redis
        habitat.sh/topology: leader
        # Another pod takes over before a crashed leader restarts. Needs
        # Supervisor 1.6.491 or newer.
        habitat.sh/restart-delay: "10"
        # The time to save the data when a new leader restarts the service.
        habitat.sh/shutdown-timeout: "60"
        # Other pods may connect without a password. A leader without a follower
        # refuses writes, so that it stops when it is cut off.
        habitat.sh/config: |
          protected-mode = "no"
          min-slaves-to-write = 1
        habitat.sh/group: production
        # Accepts Chef's license for these pods.
        habitat.sh/license: accept-no-persist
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
        habitat.sh/injected: '{"version":"0.1.0","container":"redis","digest":"53ed8b8d5a5587ea","added":{"args":["--group=production","--topology=leader","--shutdown-timeout=60","--service-min-backoff-period=10","--service-max-backoff-period=10","--peer-watch-file=/habitat/peers","--sys-ip-address=$(POD_IP)"],"env":["POD_IP","POD_NAME","HAB_LISTEN_GOSSIP","HAB_LISTEN_HTTP","HAB_LISTEN_CTL","HAB_LAUNCH_SUP_CONNECT_TIMEOUT_SECS","HABITAT_RING","HABITAT_RING_SERVICE","HAB_LICENSE","HAB_LAUNCH_BINARY","HAB_REDIS","HAB_RING_KEY","HAB_SUP_GATEWAY_AUTH_TOKEN","HAB_SUP_HTTP_THREADS"],"ports":["hab-gossip-udp","hab-gossip-tcp","hab-http"],"lifecycle":["preStop"],"volumes":["habitat-peers","habitat-launch-script"],"volumeMounts":["/habitat","/habitat-launch-script"],"labels":["habitat.sh/ring","habitat.sh/service","habitat.sh/group","habitat.sh/topology"],"annotations":["habitat.sh/launch-script"]},"created":["args","env","startupProbe","livenessProbe","lifecycle","volumes","volumeMounts"],"sums":{"env":[798631208,2645908018,2862805618,1047466048,1087750075,2507484197,2622787826,47611114,2225209023,953502341,4282999021,1295783661,3922099962,530401600],"ports":[3045645298,1810901091,3535920438],"startupProbe":[3996837079,333798839],"livenessProbe":[3996837079,165595581],"lifecycle":[3226819051],"volumes":[3846790771,769165639],"volumeMounts":[550353942,4259250637],"labels":[839719168,4031141910,1138987844,1547530184],"annotations":[1790505039]},"scripts":{"922360938":{"renewsMemberId":true,"rejoins":true,"ordersMemberIds":true},"1866454914":{"sleepSeconds":4,"handoverSeconds":17,"stopSeconds":30}},"implicitRing":true}'
    spec:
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
          # A follower is Ready only when it has the leader's data. Otherwise a
          # rollout can lose all of it.
          readinessProbe:
            exec:
              command:
                - /bin/sh
                - -c
                - redis-cli ping | grep -q PONG && redis-cli info replication | grep -Eq "^(role:master|master_link_status:up)"
            periodSeconds: 1
            timeoutSeconds: 5
            failureThreshold: 2
          resources:
            requests: {cpu: 100m, memory: 128Mi}
            limits: {memory: 256Mi}
          args:
            - --group=production
            - --topology=leader
            - --shutdown-timeout=60
            - --service-min-backoff-period=10
            - --service-max-backoff-period=10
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
              value: redis--production
            - name: HABITAT_RING_SERVICE
              value: habitat-ring-redis--production.default.svc.cluster.local
            - name: HAB_LICENSE
              value: accept-no-persist
            - name: HAB_LAUNCH_BINARY
              value: /habitat-launch-script/launch
            - name: HAB_REDIS
              value: |
                protected-mode = "no"
                min-slaves-to-write = 1
            - name: HAB_RING_KEY
              valueFrom:
                secretKeyRef:
                  name: habitat-ring-redis--production-key
                  key: ring-key
            - name: HAB_SUP_GATEWAY_AUTH_TOKEN
              valueFrom:
                secretKeyRef:
                  name: habitat-ring-redis--production-gateway-token
                  key: token
            - name: HAB_SUP_HTTP_THREADS
              value: $(HAB_SUP_GATEWAY_AUTH_TOKEN)+0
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
            failureThreshold: 30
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
                        if state=$(timeout 3 wget -q -O - --header "Authorization: Bearer $HAB_SUP_GATEWAY_AUTH_TOKEN" "http://127.0.0.1:9631/butterfly"); then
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
                    tr '\0' '\n' </proc/$launcher/cmdline | grep -qE '^[^-/][^/]*/redis(/|$)' && own=redis.spec
                    for spec in *.spec; do
                      if [ $spec != "$own" ] && cp -p $spec $spec.kept; then { sleep $((25 - waited)); restore; } & fi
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
            - name: habitat-launch-script
              mountPath: /habitat-launch-script
              readOnly: true
      # Spreads the members over nodes, so that a failed node affects only one.
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: redis-leader}
      # Spreads them over zones, too. A second constraint above would turn off
      # both on nodes that have no zone.
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector:
                  matchLabels: {app: redis-leader}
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
---
# A drain evicts one member at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: redis-leader
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: redis-leader}
