# This follows startup.sh in a container with TCP ports. It finds the sockets on which the pod listens. It opens no
# connection, which the proxy of a service mesh would accept in the service's place.

# State 0A is TCP_LISTEN, ports are hexadecimal, and the listening sockets come first (Linux,
# Documentation/networking/proc_net_tcp.rst). The loop stops after them: a shell needs minutes for thousands of lines.
sockets= open=,
for table in tcp tcp6; do
  { read -r _; while read -r _ at _ state _ && [ $state = 0A ]; do
    sockets="$sockets $at" open=$open$((0x${at##*:})),
  done; } </proc/net/$table
done
