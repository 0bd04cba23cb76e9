# A step of launch.sh, for a pod that waits for its ring. The Supervisor joins its ring at once, but its service
# stays down until the census has the members that the controller has listed. Their rumors never arrive before the
# group's configuration and files (testbed/supervisor.md#applied-configuration).
#
# `hab sup run` merges its flags and sup.toml into an existing spec, and keeps that spec's desired state.
(
  for folder in /hab/pkgs/*/busybox-static/*/*/bin; do PATH=$PATH:$folder; done
  unset http_proxy https_proxy
  spec=/hab/sup/default/specs/__SERVICE__.spec package=
  say() { echo "habitat.sh: $1"; }

  for word; do
    case $word in -* | /*) ;; */__SERVICE__ | */__SERVICE__/*) package=$word ;; esac
  done
  [ "$package" ] || { say "the service does not wait for its ring: the arguments do not name its package"; exit; }
  mkdir -p /hab/sup/default/specs
  { echo 'desired_state = "down"'; grep -v ^desired_state $spec || echo "ident = \"$package\""; } >$spec.new &&
    mv $spec.new $spec || exit

  # The preStop hook may have removed the spec.
  start() { grep -q '^desired_state = "down"' $spec && sed -i '/^desired_state/s/down/up/' $spec; }
  census() { __WGET__; }
  clock() { IFS=. read -r now _ </proc/uptime; }

  has_heard_ring() {
    read -r members <__MEMBERS__
    reason="no controller has listed the running members"
    [ "$members" ] || return
    reason="wget cannot read the Supervisor's census"
    known=$(census | grep -oE '"local_member_id"|"gossip_ip":"[^"]*"') || return
    for member in $members; do
      reason="the Supervisor has not heard of the service at $member"
      [ "$member" = __NONE__ ] || case $known in *"\"$member\""*) ;; *) return 1 ;; esac
    done
  }

  wait_and_start() {
    clock; end=$((now + __SECONDS__))
    until has_heard_ring; do
      clock
      [ "$now" -lt $end ] || { say "the service starts without its ring after __SECONDS__ s: $reason"; break; }
      sleep 0.2 || sleep 1
    done
    start
    # A Supervisor that is still installing the package has yet to write the spec that it has read.
    until [ -e /hab/svc/__SERVICE__/PID ] || census >/dev/null; do sleep 1; start; done
    start
  }

  say "the service waits for its ring"
  wait_and_start &
) 2>/dev/null
