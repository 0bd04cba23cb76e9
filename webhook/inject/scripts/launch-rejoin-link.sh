# A part of launch-rejoin.sh and launch-keep-applied.sh, for a pod without a volume at /hab/sup. It saves the rumors in
# /dev/shm instead, because a new emptyDir would make `kubectl drain` refuse the pod. A Supervisor exits without room there.
# shellcheck disable=SC2154,SC3067 # The main script sets the variable, and all supported shells have -O.
  [ ! -e data ] && [ -O "$memory" ] && printf %65536s '' >"$memory/room" && ln -s "$memory" data
  rm -f "$memory/room"
  [ -L data ] || echo "habitat.sh: __UNPROTECTED__: /dev/shm is full, or not writable"
