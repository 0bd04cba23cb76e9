# Load a snapshot of Redis from standard input, and print an archive with both of its formats. See docs/backups.md.
case $(echo "$1" | grep -iE '^ *(dir|include) ' | xargs) in
  'dir /hab/svc/'*/data) ;;
  *) echo "the settings must have the line 'dir /hab/svc/NAME/data', and no include" >&2; exit 1 ;;
esac
cd "$(mktemp -d)"
snapshot=$(echo "$1" | grep -i '^ *dbfilename ' | tail -n 1 | xargs | cut -d ' ' -f 2-)
cat > "${snapshot:-dump.rdb}"
echo "$1" | grep -iv '^ *dir ' | redis-server - --bind 127.0.0.1 >&2 &
server=$!
trap 'kill $server 2>/dev/null || true' EXIT
wait_for() {
  until redis-cli info persistence 2>/dev/null | grep -q "^$1"; do
    kill -0 $server 2>/dev/null || { echo "Redis cannot load the backup" >&2; exit 1; }
    sleep 1
  done
}
wait_for loading:0
keys=$(redis-cli info keyspace | grep keys=) || { echo "the backup has no keys" >&2; exit 1; }
redis-cli config set appendonly yes >&2
wait_for aof_rewrite_in_progress:0
redis-cli info persistence | grep -q ^aof_last_bgrewrite_status:ok
redis-cli shutdown nosave >&2
wait $server
find . -mindepth 1 -maxdepth 1 -exec tar -czf - {} +
echo "the backup is complete: $keys" >&2
