# The end of the startup probe of a container with TCP ports. It fails until the service listens on all of them.
# The kubelet puts the message into an Event, from which `status` learns where the service does listen.

# shellcheck disable=SC2154 # startup-listeners.sh sets `open`.
for port in __PORTS__; do
  case $open in *,$port,*) ;; *) fail "the service does not listen on port $port yet${instead:+, but on$instead}" ;; esac
done
