# The rest of the readiness probe of a closed gateway. It asks for the service's health about once a second, and
# fails as soon as a request does. Starting a command in a container costs 40 to 70 ms of CPU time, and wget far less,
# so one run watches a healthy service for 30 s.

# Set `now`, in hundredths of a second since the boot.
clock() { read -r now _ </proc/uptime; now=${now%.*}${now#*.}; }

# ask PAUSE: Send one request, and read its result after the pause. So the next run follows a failure after almost a
# second, like the next request of an HTTP probe.
ask() {
  # Some builds of BusyBox crash on `wget -T`, and its `timeout` leaves an orphan, so the loop enforces the limit.
  __REQUEST__ &
  limit=$((now + __LIMIT__))
  # The pause runs in a subshell, which has no children: BusyBox 1.36.1 builds `sleep` into the shell, where the SIGCHLD
  # of the request would end it at once (shell/ash.c, `sleepcmd`; libbb/duration.c, `sleep_for_duration`).
  while (sleep $1) || (sleep 1); clock; kill -0 $! 2>/dev/null; do
    [ $now -lt $limit ] || { kill -KILL $!; wait; echo 'the Supervisor does not respond'; exit 1; }
  done
  wait $! || exit 1
}

# Watch only if the previous run has just passed, which it notes in a file. Otherwise, the kubelet may count the pod as
# not Ready, as after its own restart, and needs the result at once.
passed=
{ read -r passed </hab/sup/ready; true >/hab/sup/ready; } 2>/dev/null
clock; age=$((now - ${passed:-0})) end=$((now + __WATCH__))
if [ ${age#-} -gt 200 ]; then ask 0.05; else while [ $now -lt $end ]; do ask 0.9; done; fi
{ echo $now >/hab/sup/ready; } 2>/dev/null || true
