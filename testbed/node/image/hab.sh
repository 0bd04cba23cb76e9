#!/bin/sh
# Imitate `hab` and its Supervisor (testbed/supervisor.md#images): check the files and variables that the Supervisor
# requires, and then serve the gateway. Print the arguments and whatever is missing.
case "$HAB_LICENSE" in accept*) ;; *) echo "exit 1: no licence"; exit 1 ;; esac
shift
[ ! "$HAB_LAUNCH_BINARY" ] || exec "$HAB_LAUNCH_BINARY" "$@"
echo "args: $*"
echo "id: $(id -u):$(id -g)"

fail() { echo "exit $1: $2"; exit "$1"; }
writable() { ( : >"$1/.written" ) 2>/dev/null; }

[ "$1" = run ] || fail 2 "no run"
for folder in /hab/sup /hab/svc /hab/launcher /hab/cache /tmp; do
  mkdir -p $folder 2>/dev/null && writable $folder || fail 1 "cannot write $folder"
done
# Unless it runs as root, the Supervisor keeps keys below HOME. It opens that folder even without a key.
keys=$HOME/.hab/cache/keys
[ "$(id -u)" = 0 ] || { mkdir -p "$keys" && ls "$keys"; } >/dev/null 2>&1 || fail 1 "cannot open $keys"

# The Supervisor creates the service's folders, and gives its files to the service's user if it can.
health=200
service=/hab/svc/web
mkdir -p $service/hooks 2>/dev/null && writable $service/hooks || health=500
for folder in $service/data $service/files; do
  [ ! -e $folder ] || writable $folder || health=500
done
[ "$(id -u)" != 0 ] || [ ! -e $service/files ] || chown -R 42:42 $service/files || health=500
echo $$ 2>/dev/null >$service/PID || health=500
echo "health: $health"
for word; do
  case "$word" in
    --peer=*) nslookup "${word#*=}" >/dev/null 2>&1 || fail 2 "cannot resolve ${word#*=}" ;;
  esac
done
export health
[ ! -e /hab/pkgs/acme/web/run ] || /hab/pkgs/acme/web/run &
# Process 1 ignores signals from its own container, so a test ends the container by killing `nc`.
nc -ll -p "${HAB_LISTEN_HTTP##*:}" -e /gateway.sh
exit
