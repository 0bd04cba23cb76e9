# Functions that query a server, for the hooks `run` and `health-check`.

config='{{pkg.svc_config_path}}' var='{{pkg.svc_var_path}}' volume='{{pkg.svc_data_path}}'
export PGDATA="$volume/pgdata" PGPASSFILE="$var/pgpass" PGDATABASE=postgres PGCONNECT_TIMEOUT=2
LOCAL=$var

# Set `now` to the seconds since the machine started.
read_clock() {
  IFS=. read -r now _ < /proc/uptime
}

# Set `connection` to the options for a host. A connection to a dead node fails after about 10 seconds.
connect_to() {
  connection="host=$1 keepalives_idle=4 keepalives_interval=2 keepalives_count=3 tcp_user_timeout=10000"
}

# Run psql on a host. A replication connection works even if clients that wait for a commit have taken all others.
psql_on() {
  connect_to "$1"
  shift
  psql -XAtqw -F ' ' -v ON_ERROR_STOP=1 -d "$connection replication=database" "$@"
}

# Set these variables for the server on a host, or fail if it does not answer. Further arguments are for psql.
#   state     primary, or for a standby: replaying (its own log, so `lsn` is too low), detached, connecting,
#             lagging, or streaming
#   sender    the host that it streams from, or tries to
#   system    the identifier that all copies of a database share
#   timeline  the timeline, and `lsn` the end of the write-ahead log that it has stored on it, as a number
#   rest      the output of the further arguments
observe() {
  state=
  # The state comes first, so that the position of a detached standby is final. IDENTIFY_SYSTEM is the only way to
  # learn the timeline of a standby that does not stream.
  host=$1
  shift
  answer=$(psql_on "$host" -c "
    SELECT CASE
      WHEN NOT pg_is_in_recovery() THEN 'primary'
      WHEN status = 'streaming' AND latest_end_lsn - pg_last_wal_replay_lsn() <= $max_lag_bytes THEN 'streaming'
      WHEN status IS NOT NULL THEN 'lagging'
      WHEN pg_last_wal_receive_lsn() IS NULL AND NOT EXISTS (
        SELECT FROM pg_stat_get_activity(NULL) WHERE backend_type = 'startup' AND wait_event ~ '^Recovery(Wal|Retrieve)'
      ) THEN 'replaying'
      WHEN current_setting('primary_conninfo') = '' THEN 'detached'
      ELSE 'connecting'
    END, coalesce(sender_host, substring(current_setting('primary_conninfo') FROM 'host=([^ ]+)'), '-')
    FROM pg_stat_get_wal_receiver()" -c IDENTIFY_SYSTEM "$@" 2> "$var/last-error") || return
  { read -r state sender && read -r system timeline lsn _; } <<END
$answer
END
  rest=${answer#*"$lsn $PGDATABASE"?}
  to_number "$lsn"
  lsn=$number
}

# Set `number` to a log sequence number such as 0/3000148.
to_number() {
  number=$(((0x${1%/*} << 32) + 0x${1#*/}))
}

# Observe this member's server, and record the time if it streams from the leader.
observe_self() {
  observe "$LOCAL" || return
  own_state=$state own_system=$system own_timeline=$timeline own_lsn=$lsn
  if [ "$state $sender" = "streaming $leader" ]; then
    read_clock
    echo "$now" 1<> "$var/streamed"
  fi
}

# Observe another member. Also set `oldest_lsn` to the start of its log, and `history` to its newest history file.
observe_member() {
  observe "$1" -c "
    SELECT (('x' || substr(oldest, 1, 8))::bit(32)::bigint << 32)
           + ('x' || substr(oldest, 9))::bit(32)::bigint * pg_size_bytes(current_setting('wal_segment_size')),
           pg_read_file('pg_wal/' || history)
    FROM (SELECT min(substr(name, 9)) FILTER (WHERE name ~ '^[0-9A-F]+\$') AS oldest,
                 max(name) FILTER (WHERE name ~ '[.]history\$') AS history
          FROM pg_ls_dir('pg_wal') AS name) AS files" || return
  oldest_lsn=${rest%% *} history=${rest#* }
}

# Succeed if this member has streamed from its leader in the last five seconds.
has_just_streamed() {
  read_clock
  read -r streamed 2> /dev/null < "$var/streamed" && [ $((now - streamed)) -le 5 ]
}
