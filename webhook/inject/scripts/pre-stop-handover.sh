# A part of the preStop hook of a pod in a leader group, after its sleep. It waits while the controller asks for that,
# because the pod leads and is still handing over (webhook/rings/leaders/effects/keep_running.py). Without a request,
# as in a follower, after a failed liveness probe, or without a controller, the hook continues at once.
#
# The last query starts within SECONDS. `waited` is the time that this part has taken.

IFS=. read -r since _ </proc/uptime
(
  for folder in /hab/pkgs/*/busybox-static/*/*/bin; do PATH=$PATH:$folder; done
  unset http_proxy https_proxy
  read -r member </hab/sup/default/MEMBER_ID
  is_asked=
  while [ "$member" ]; do
    # A busy Supervisor may respond too late, which withdraws no request.
    if state=$(__WGET__); then case $state in *"__REQUEST__$member"*) is_asked=1 ;; *) is_asked= ;; esac; fi
    [ "$is_asked" ] || break
    sleep 0.3 || sleep 1
    IFS=. read -r now _ </proc/uptime
    [ $((now - since)) -lt __SECONDS__ ] || break
  done
) >/dev/null 2>&1
IFS=. read -r now _ </proc/uptime
# shellcheck disable=SC2034 # pre-stop.sh reads it.
waited=$((now - since))
