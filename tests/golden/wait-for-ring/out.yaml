apiVersion: v1
kind: Pod
metadata:
  name: web
  annotations:
    habitat.sh/service: web
    habitat.sh/license: accept-no-persist
    habitat.sh/wait-for-ring: "true"
    habitat.sh/launch-script: |
      #!/bin/sh
      unset HAB_LAUNCH_BINARY
      [ "$HAB_PERSIST_LOOP_PERIOD_SECS" ] || export HAB_PERSIST_LOOP_PERIOD_SECS=5
      (
        for folder in /hab/pkgs/*/busybox-static/*/*/bin; do PATH=$PATH:$folder; done
        memory=/dev/shm/habitat-sup
        mkdir -m 700 $memory
        mkdir -p /hab/sup/default && cd /hab/sup/default || exit
        [ ! -e data ] && [ -O "$memory" ] && printf %65536s '' >"$memory/room" && ln -s "$memory" data
        rm -f "$memory/room"
        [ -L data ] || echo "habitat.sh: a restart can lose the applied configuration: /dev/shm is full, or not writable"
        only_applied() {
          set -- "$1" $(od -An -N1 -tu1 "$1") $(od -An -v -j9 -N32 -tu8 "$1")
          [ "$2" = 2 ] && [ $(($5 + $6)) -gt 0 ] && head -c 9 "$1" && head -c 16 /dev/zero && head -c 41 "$1" | tail -c 16 &&
            head -c 24 /dev/zero && tail -c +$((66 + $3 + $4)) "$1"
        }
        id=
        for file in data/*.rst; do (only_applied "$file") >data/applied && id=$(tr -d - </proc/sys/kernel/random/uuid) && break; done
        rm -f MEMBER_ID data/*.rst data/INCARNATION
        [ "$id" ] && printf %s "$id" >MEMBER_ID && mv data/applied "data/$id.rst"
      ) 2>/dev/null
      (
        for folder in /hab/pkgs/*/busybox-static/*/*/bin; do PATH=$PATH:$folder; done
        unset http_proxy https_proxy
        spec=/hab/sup/default/specs/web.spec package=
        say() { echo "habitat.sh: $1"; }
        for word; do
          case $word in -* | /*) ;; */web | */web/*) package=$word ;; esac
        done
        [ "$package" ] || { say "the service does not wait for its ring: the arguments do not name its package"; exit; }
        mkdir -p /hab/sup/default/specs
        { echo 'desired_state = "down"'; grep -v ^desired_state $spec || echo "ident = \"$package\""; } >$spec.new &&
          mv $spec.new $spec || exit
        start() { grep -q '^desired_state = "down"' $spec && sed -i '/^desired_state/s/down/up/' $spec; }
        census() { timeout 5 wget -q -O - --header "Authorization: Bearer $HAB_SUP_GATEWAY_AUTH_TOKEN" "http://127.0.0.1:9631/census"; }
        clock() { IFS=. read -r now _ </proc/uptime; }
        has_heard_ring() {
          read -r members </habitat-launch-script/awaited-members
          reason="no controller has listed the running members"
          [ "$members" ] || return
          reason="wget cannot read the Supervisor's census"
          known=$(census | grep -oE '"local_member_id"|"gossip_ip":"[^"]*"') || return
          for member in $members; do
            reason="the Supervisor has not heard of the service at $member"
            [ "$member" = none ] || case $known in *"\"$member\""*) ;; *) return 1 ;; esac
          done
        }
        wait_and_start() {
          clock; end=$((now + 30))
          until has_heard_ring; do
            clock
            [ "$now" -lt $end ] || { say "the service starts without its ring after 30 s: $reason"; break; }
            sleep 0.2 || sleep 1
          done
          start
          until [ -e /hab/svc/web/PID ] || census >/dev/null; do sleep 1; start; done
          start
        }
        say "the service waits for its ring"
        wait_and_start &
      ) 2>/dev/null
      for hab in hab /hab/pkgs/*/hab/*/*/bin/hab bio; do command -v "$hab" >/dev/null && exec "$hab" sup "$@"; done
      for launcher in /hab/pkgs/*/*-launcher/*/*/bin/*-launch; do :; done
      [ -e "$launcher" ] || launcher=hab
      exec "$launcher" "$@"
    habitat.sh/injected: '{"version":"0.1.0","container":"web","digest":"08e7bf4991ed2670","added":{"args":["--peer-watch-file=/habitat/peers","--sys-ip-address=$(POD_IP)"],"env":["POD_IP","POD_NAME","HAB_LISTEN_GOSSIP","HAB_LISTEN_HTTP","HAB_LISTEN_CTL","HAB_LAUNCH_SUP_CONNECT_TIMEOUT_SECS","HABITAT_RING","HABITAT_RING_SERVICE","HAB_LICENSE","HAB_LAUNCH_BINARY","HAB_RING_KEY","HAB_SUP_GATEWAY_AUTH_TOKEN","HAB_SUP_HTTP_THREADS"],"ports":["hab-gossip-udp","hab-gossip-tcp","hab-http"],"lifecycle":["preStop"],"volumes":["habitat-peers","habitat-launch-script"],"volumeMounts":["/habitat","/habitat-launch-script"],"labels":["habitat.sh/ring","habitat.sh/service","habitat.sh/group","habitat.sh/topology"],"annotations":["habitat.sh/launch-script"]},"created":["args","env","readinessProbe","startupProbe","livenessProbe","lifecycle","volumes","volumeMounts","labels"],"sums":{"env":[798631208,2645908018,2862805618,1047466048,1087750075,2507484197,2487923909,1530814293,2225209023,953502341,336340294,3947067494,530401600],"ports":[3045645298,1810901091,3535920438],"readinessProbe":[3646070791,821479608],"startupProbe":[2523266433,4174605796],"livenessProbe":[3996837079,1012835923],"lifecycle":[3433290045],"volumes":[3846790771,2009241405],"volumeMounts":[550353942,4259250637],"labels":[1199329878,1199329878,1052860110,2511422538],"annotations":[1590597499]},"scripts":{"373437322":{"renewsMemberId":true,"waitsForRing":true},"2964789033":{"checksProcess":true,"ports":[8080]},"3514371429":{"sleepSeconds":2,"stopSeconds":30}},"implicitRing":true}'
    kustomize.toolkit.fluxcd.io/substitute: disabled
  labels:
    habitat.sh/ring: web
    habitat.sh/service: web
    habitat.sh/group: default
    habitat.sh/topology: standalone
spec:
  containers:
    - name: web
      image: registry.example.com/acme/web:1.4.0-20260101000000
      ports:
        - {name: http, containerPort: 8080}
        - name: hab-gossip-udp
          containerPort: 9638
          protocol: UDP
        - name: hab-gossip-tcp
          containerPort: 9638
          protocol: TCP
        - name: hab-http
          containerPort: 9631
          protocol: TCP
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
          value: habitat-ring-web.default.svc.cluster.local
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
                while read -r _ at _; do case $at in *:1F90) reachable=1 ;; esac; done </proc/net/$table
              done
              [ "$reachable" ] || fail "the service listens on no port that other pods can reach"
              [ $age -lt 3000 ] || exit 0
              for port in 8080; do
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
          - path: awaited-members
            fieldRef:
              fieldPath: metadata.annotations['habitat.sh/awaited-members']
