# Start, stop, attach, and promote this member's server.

# An archive command or a subscriber can delay a shutdown forever. After this time, it ends like a crash.
STOP_SECONDS=20

# Kill the processes that have a name and a working directory, and wait until they have ended.
kill_processes() {
  local pids
  while pids=$(processes "$1" "$2") && [ -n "$pids" ]; do
    # shellcheck disable=SC2086 # Each id is an argument.
    kill -KILL $pids 2> /dev/null
    nap 0.05
  done
}

kill_server() {
  kill_processes postgres "$PGDATA"
  # In a new container, another process can have the id in these files, and PostgreSQL would refuse to start.
  # They lock nothing: this member's server has just ended, and no other pod may use the volume.
  rm -f "$PGDATA/postmaster.pid" "/tmp/.s.PGSQL.$PGPORT.lock" "$VAR/.s.PGSQL.$PGPORT.lock" \
    "{{pkg.svc_var_path}}/.s.PGSQL.$PGPORT.lock"
  rm -rf "$VAR/hung-since" "$VAR/stall" "$VAR/position"
  server='' upstream=''
  : > "$VAR/upstream.conf"
}

# Start the server as a standby, even on the leader. Only a promotion makes it a primary, on a new timeline.
# With the argument `off`, it accepts no connections before that, and needs no higher limits than the user's.
start_server() {
  stop_stand_in
  rm -f "$VAR/position"
  # With fsGroup, the kubelet adds permissions for the group at each mount, which PostgreSQL refuses.
  chmod 0700 "$PGDATA"
  touch "$PGDATA/standby.signal" || fail "$PGDATA is not writable, or the volume is full."
  [ -s "$VOLUME/hooks-write-test" ] || write_to_volume
  apply_settings
  choose_limits "${1:-on}"
  mkdir -p "$VAR/started" && cp "$VAR/settings.conf" "$PGDATA/postgresql.auto.conf" "$VAR/started"
  # shellcheck disable=SC2046 # Each line is an argument.
  postgres --config-file="$VAR/postgresql.conf" --hot-standby="${1:-on}" $(cat "$VAR/raised-limits") &
  server=$!
  read_clock
  started_at=$now maintained_at=0 has_opened=''
}

# Kill a primary whose volume has stalled, and wait for that volume.
abandon_server() {
  while is_write_test_running; do
    report closed "$(kill_stalled_server)"
    # Only a synchronous successor can do without the statement of one member.
    . "$CONFIG/member.sh"
    [ "$synchronous" = true ] || run_stand_in "$(observation_without_position "$ME" stopped "$ELECTED")"
    nap 1
  done
}

# Stop the server without waiting for its clients. A primary first sends the rest of its log to the followers.
stop_server() {
  local deadline
  [ -n "$server" ] || return 0
  [ ! -e "$VAR/stall/failed" ] || abandon_server
  report closed 'PostgreSQL is shutting down.'
  deadline=$((now + STOP_SECONDS))
  while is_running "$server" && [ "$now" -lt "$deadline" ] && [ ! -e "$VAR/hung-since" ]; do
    # A process that the shell has just started ignores this signal.
    kill -INT "$server" 2> /dev/null
    nap 0.05
  done
  kill_server
}

# Make the server read its configuration. Before it has written its pid file, the signal could end it.
reload_server() {
  while is_running "$server" && [ ! -s "$PGDATA/postmaster.pid" ]; do nap 0.05; done
  [ -z "$server" ] || kill -HUP "$server" 2> /dev/null
}

# Make the standby stream from a host with a login, or from none. This starts or restarts it if necessary.
set_upstream() {
  local line='' current process name=member
  # A member whose data is not consistent yet must confirm no commit.
  [ ! -e "$VOLUME/rewinding" ] || name=rewinding
  [ -z "$1" ] || line="primary_conninfo = '$(connection "$1" "$2") application_name=$name'"
  read -r current < "$VAR/upstream.conf"
  if [ "$line" != "$current" ]; then
    # Version 12 reads the setting only at its start. A closed server cannot state that it has left a host.
    if [ "$VERSION" = 12 ] || { [ -n "$upstream" ] && [ "$state" = closed ]; }; then stop_server; fi
    upstream=$1
    rm -f "$VAR/position"
    echo "$line" | replace_file "$VAR/upstream.conf"
    reload_server
  elif [ -n "$1" ]; then
    [ "$state" != idle ] || reload_server # It connects again at once.
    return
  fi
  # The receiver would go on confirming commits for as long as replay is blocked.
  if [ -z "$1" ] || [ -n "$current" ]; then
    process=$(receiver)
    [ -z "$process" ] || kill -TERM "${process% *}" 2> /dev/null
  fi
  [ -n "$server" ] || start_server
}

unblock_replay() {
  [ "$state" = closed ] || query "$VAR" unblock.sql > /dev/null
}

# Promote the server, which first replays all log that it has. The arguments are its timeline, and the number of
# members whose commits it is known to have.
promote() {
  local unique file checked_at="$now"
  echo 'Promoting PostgreSQL.'
  if [ -s "$VAR/raised-limits" ]; then stop_server && start_server off; fi
  # PostgreSQL copies this comment into the history of all later timelines. It tells apart two timelines with the same
  # number, and tells a member that was absent whether its last commits can have been acknowledged.
  read -r unique < /proc/sys/kernel/random/uuid
  file=$(history_file "$1")
  echo "# promotion $unique $2" >> "$file" || fail "$PGDATA is not writable, or the volume is full."
  report "$state" 'PostgreSQL replays the rest of its log, and is then promoted.'
  until [ ! -e "$PGDATA/standby.signal" ] && [ "$(control_value 'Database cluster state')" = 'in production' ]; do
    is_running "$server" || return
    leader_is_unchanged || { stop_server && start_server && return; }
    # A server that is still starting refuses the request, or discards it.
    pg_ctl promote --no-wait > /dev/null 2>&1
    nap 0.05
    if [ "$now" -gt $((checked_at + 1)) ]; then
      unblock_replay
      checked_at=$now
    fi
  done
  upstream='' maintained_at=0 roles=''
  : > "$VAR/upstream.conf"
  # A new database has no password yet.
  [ "$1" = 1 ] || report primary
  record_group_size anew
}

# Publish an observation on PostgreSQL's port while no server runs, so that a leader never has to guess what this member
# has. Any NetworkPolicy allows that port between members. Reading the log needs the password.
run_stand_in() {
  mkdir -p "$VAR/stand-in"
  echo "$1" | replace_file "$VAR/stand-in/observation"
  [ -z "$(processes httpd "$VAR/stand-in")" ] || return 0
  ln -sfn "$PGDATA/pg_wal" "$VAR/stand-in/wal"
  ls "$PGDATA/pg_wal" > "$VAR/stand-in/files" 2> /dev/null
  echo "/wal:$(stand_in_login)" > "$VAR/httpd.conf" || return
  # Some builds of the shell would run httpd themselves, under another process name.
  "$(which httpd)" -p "$ME:$PGPORT" -h "$VAR/stand-in" -c "$VAR/httpd.conf"
}

stop_stand_in() {
  kill_processes httpd "$VAR/stand-in"
}

stand_in_login() {
  echo "member:$(control_value 'Database system identifier' | cat - "$VAR/password" | sha256sum | cut -c 1-64)"
}
