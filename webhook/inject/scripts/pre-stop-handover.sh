# A part of the preStop hook of a pod in a leader group, after its sleep. It waits while the controller asks for that,
# because the pod leads and is still handing over (webhook/rings/leaders/effects/keep_running.py). Without a request,
# as in a follower, after a failed liveness probe, or without a controller, the hook continues at once.
#
# A request ends with its number, and the seconds after which it expires. The controller renews it with a higher number.
# The last query starts within SECONDS. `waited` is the time that this part has taken.
# shutdown.py recognizes this part, and reads SECONDS, by the condition of its loop.

IFS=. read -r since _ </proc/uptime
(
  for folder in /hab/pkgs/*/busybox-static/*/*/bin; do PATH=$PATH:$folder; done
  unset http_proxy https_proxy
  read -r member </hab/sup/default/MEMBER_ID
  request='' now=$since renewed=$since
  while [ "$member" ] && [ $((now - since)) -lt __SECONDS__ ]; do
    if state=$(__WGET__); then
      latest=$(printf %s "$state" | grep -o "__REQUEST__$member-[0-9]*-[0-9]*")
      [ "$latest" = "$request" ] || request=$latest renewed=$now
    else
      # A lower status than that of a timeout means that the Supervisor has ended. A busy one takes in no renewal.
      [ $? -ge 124 ] || break
      IFS=. read -r renewed _ </proc/uptime
    fi
    if [ ! "$request" ] || [ $((now - renewed)) -ge "${request##*-}" ]; then break; fi
    sleep 0.3 || sleep 1
    IFS=. read -r now _ </proc/uptime
  done
) >/dev/null 2>&1
IFS=. read -r now _ </proc/uptime
# shellcheck disable=SC2034 # pre-stop.sh reads it.
waited=$((now - since))
