# This follows startup-listeners.sh with `habitat.sh/ready-port: auto`, except in a leader group, whose followers may
# listen on nothing. It fails until other pods can reach some port of the service, which need not be a declared one.
#
# SUPERVISOR, PROXY, and DECLARED are patterns for ports. FORWARDED is 1 if another container may forward connections to
# loopback. The proxy of a mesh may do that, too.

reachable= instead= loopback= forwarded=__FORWARDED__
# shellcheck disable=SC2154 # startup-listeners.sh sets `sockets`.
for at in $sockets; do
  # The addresses are 127.0.0.0/8, its form in IPv6, and ::1, as a little-endian kernel writes them.
  case $at in
    __SUPERVISOR__) ;;
    __PROXY__) forwarded=1 ;;
    ??????7F:* | *0000FFFF0000??????7F:* | 00000000000000000000000001000000:*) loopback=1 ;;
    *) reachable=1 instead="$instead $((0x${at##*:}))" ;;
  esac
done
[ "$loopback$forwarded" != 11 ] || reachable=1

# A declared port counts in UDP, too: a Service can send UDP to a port whose declaration has omitted the protocol.
[ "$reachable" ] || for table in udp udp6; do
  while read -r _ at _; do case $at in __DECLARED__) reachable=1 ;; esac; done </proc/net/$table
done
[ "$reachable" ] || fail "the service listens on no port that other pods can reach"
