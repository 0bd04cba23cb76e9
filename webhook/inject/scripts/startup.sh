# The startup probe of a pod with `habitat.sh/ready-port: auto`, which is the default, or with a named port in a service
# mesh. It passes once the service has run for a second. The Supervisor alone would report even a process that exits at
# once as healthy (testbed/supervisor.md#services). The script does not call the gateway, so it needs no token.

exec 2>/dev/null
fail() { echo "$1"; exit 1; }

# started PID: Set `ticks` to the start time of a running process, in hundredths of a second. A process that has exited
# but was not reaped has the state Z and one thread. With more, only its main thread has exited (proc_pid_stat(5)).
started() { read -r stat </proc/$1/stat && set -- ${stat##*) } && [ $1${18} != Z1 ] && ticks=${20}; }
read -r pid </hab/svc/__SERVICE__/PID
started "${pid:-0}" || fail "the service is not running"

# The shell's own start time is the current time.
since=$ticks; started self; age=$((ticks - since))

# `left` is the rest of the first second, with a leading 1 that keeps two digits. Without a `sleep` that takes
# fractions, the probe passes one period later.
[ $age -ge __MIN_TICKS__ ] || { left=$((199 - age)); sleep 0.${left#1} && started $pid; } ||
  fail "the service has not run for a second"
