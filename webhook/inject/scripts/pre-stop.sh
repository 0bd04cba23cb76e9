# The last part of the preStop hook, or a part of launch-stop.sh. It gives the service the grace period of its pod, or
# habitat.sh/shutdown-timeout.
#
# After the kubelet's SIGTERM, the launcher kills the service within 8 s, whatever the pod has asked for. So this hook
# stops the service first, with `hab svc unload`, which takes a timeout (testbed/supervisor.md#shutdown).
#
# TIMEOUT is the service's time to stop, and GRACE the pod's grace period, of which LEFT remains at this point.
# After UNRESPONSIVE seconds, the Supervisor counts as hung. `hab` gives up after the same time.
# shutdown.py recognizes this part, and reads TIMEOUT, by the flag --shutdown-timeout and the && after it.

exec >/dev/null 2>&1
read -r launcher </hab/launcher/PID

# Set `now`, in hundredths of a second since the boot.
clock() { read -r now _ </proc/uptime; now=${now%.*}${now#*.}; }

# wait_while SECONDS COMMAND...: Wait while the command succeeds. Not every `sleep` takes fractions.
wait_while() {
  clock; end=$((now + $1 * 100)); shift
  while "$@" && clock && [ $now -lt $end ]; do sleep 0.1 || sleep 1; done
}

# Set `supervisor`, `services`, and `hooks`. This reads /proc, because the file with the service's pid is gone while the
# Supervisor restarts the service. After the name, /proc/PID/stat has the state, the parent, the group, the session, and
# in 20th place the start time, in the unit of `clock` (proc_pid_stat(5)).
scan() {
  services= hooks=
  for file in /proc/[0-9]*/stat; do
    read -r stat <$file && pid=${stat%% *} && set -- ${stat##*) } || continue
    case $2:$stat in
      "$launcher":*'(hab-sup)'*) supervisor=$pid ;;
      # A service leads a process group, but no session, as a daemon would.
      "$launcher":*) [ $3 = $pid ] && [ $4 != $pid ] && services="$services -$pid" ;;
      # A `post-stop` hook is a child of the Supervisor that has started since the request.
      "$supervisor":*) [ ${20} -ge $began ] && hooks="$hooks $pid" ;;
    esac
  done
}
any() { for each; do kill -0 $each && return; done; false; }
loaded() { [ -e $spec ] && kill -0 $launcher; }
restore() { for kept in *.spec.kept; do mv $kept ${kept%.kept}; done; }

# The Supervisor has one spec file for each loaded service.
cd /hab/sup/default/specs || exit 0
clock; began=$now supervisor= stuck=

# The shell of a `run` hook without `exec` dies of the signal while its group still works, so scan before the request.
scan; before=$services
# The launcher's arguments usually name the container's own service, which the next container then loads again.
own=
tr '\0' '\n' </proc/$launcher/cmdline | grep -qE '^[^-/][^/]*/__SERVICE__(/|$)' && own=__SERVICE__.spec
for spec in *.spec; do
  # All other specs are restored for the next container. That
  # happens just before SIGTERM, also if the grace period runs out: earlier, the Supervisor would start them again.
  if [ $spec != "$own" ] && cp -p $spec $spec.kept; then { sleep __LEFT__; restore; } & fi
  # The Supervisor ignores the origin in the request, and deletes the spec when it sends the signal.
  [ -e $spec ] && hab svc unload any/${spec%.spec} --remote-sup 127.0.0.1:__PORT__ --shutdown-timeout __TIMEOUT__ &&
    wait_while __UNRESPONSIVE__ loaded
  [ -e $spec ] && stuck=1
done

# Find a service that has started meanwhile. If the Supervisor has not reacted, send each package's signal in its place.
scan
for group in ${stuck:+$services}; do
  name=__SERVICE__ signal=TERM
  for file in /hab/svc/*/PID; do pid=; read -r pid <$file; [ "-$pid" = $group ] && name=${file#/hab/svc/}; done
  for file in /hab/pkgs/*/"${name%/PID}"/*/*/SHUTDOWN_SIGNAL; do read -r signal <$file; done
  kill -$signal $group
done
wait_while __TIMEOUT__ any $before $services
scan
for hook in $hooks; do wait_while __GRACE__ [ -e /proc/$hook ]; done
restore

# The launcher would wait for a hung Supervisor without a limit.
{ wait_while __UNRESPONSIVE__ true; kill -KILL $supervisor; } &
