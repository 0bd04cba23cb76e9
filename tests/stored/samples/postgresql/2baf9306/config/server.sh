# Functions that start and stop the server and replace its data, for the run hook.

# This file exists while a rewind has left the data folder inconsistent.
REWINDING="$volume/rewinding"

has_data() {
  [ -f "$PGDATA/PG_VERSION" ] && [ ! -e "$REWINDING" ]
}

# Clean up after a run hook or a container that was killed.
recover() {
  rm -f "$var/streamed"
  if read -r orphan 2> /dev/null < "$PGDATA/postmaster.pid"; then
    while [ "$(cat "/proc/$orphan/comm" 2> /dev/null)" = postgres ] && kill -QUIT "$orphan"; do sleep 0.2; done
  fi
  # In a new container, another process can have the id in these files, and PostgreSQL would refuse to start.
  rm -f "$PGDATA/postmaster.pid" "/tmp/.s.PGSQL.$PGPORT.lock" "$var/.s.PGSQL.$PGPORT.lock"
  if [ -d "$PGDATA.old" ] && [ ! -d "$PGDATA" ]; then mv "$PGDATA.old" "$PGDATA" || exit; fi
  rm -rf "$PGDATA.old" "$PGDATA.new"
}

is_version_12() {
  read -r version < "$PGDATA/PG_VERSION" && [ "$version" = 12 ]
}

write_replication_settings() {
  {
    if is_version_12; then
      echo "wal_keep_segments = $((wal_keep_megabytes / 16))"
    else
      echo "wal_keep_size = ${wal_keep_megabytes}MB"
    fi
    if [ -n "$upstream" ]; then
      echo "primary_conninfo = 'host=$upstream port=$PGPORT user=$PGUSER application_name=member'"
    fi
  } > "$var/replication.new" && mv "$var/replication.new" "$var/replication.conf"
}

# Start the server as a standby, even on the leader. Only a promotion makes it a primary, on a new timeline.
start_server() {
  # With fsGroup, the kubelet adds permissions for the group at each mount, which PostgreSQL refuses.
  chmod 0700 "$PGDATA" && touch "$PGDATA/standby.signal" && write_replication_settings || exit
  postgres -c "config_file=$config/postgresql.conf" &
  server=$! primary=
}

# Stop the server without waiting for its clients. A primary first sends the rest of its log to the followers.
stop_server() {
  [ -n "$server" ] || return 0
  # A process that the shell has just started ignores this signal.
  while kill -INT "$server" 2> /dev/null; do sleep 0.05; done
  server= primary= upstream=
}

exit_if_server_ended() {
  if [ -n "$server" ] && ! kill -0 "$server" 2> /dev/null; then
    echo 'PostgreSQL has ended.'
    exit 1
  fi
}

# Make the standby stream from a host, or from none.
stream_from() {
  [ "$1" != "$upstream" ] || return 0
  if is_version_12; then
    # This version reads primary_conninfo only at its start.
    stop_server
    upstream=$1
    start_server
  else
    upstream=$1
    write_replication_settings && kill -HUP "$server"
  fi
}

# Replace the data folder with the complete one beside it. The argument is a name under which to keep the old one.
install_new_data() {
  stop_server
  if [ -d "$PGDATA" ]; then mv "$PGDATA" "${1:-$PGDATA.old}" || exit; fi
  mv "$PGDATA.new" "$PGDATA" && sync "$volume" && rm -rf "$REWINDING" "$PGDATA.old" && sync "$volume" || exit
  start_server
}

create_database() {
  echo 'No other member has data. Creating a database.'
  rm -rf "$PGDATA.new"
  initdb --pgdata="$PGDATA.new" --username="$PGUSER" --encoding=UTF8 --locale=C --data-checksums \
    --auth=reject > /dev/null || exit
  install_new_data
}

# Take a base backup from a host. It is abandoned if the leader changes.
copy_from() {
  echo "Taking a base backup from $1."
  rm -rf "$PGDATA.new"
  connect_to "$1"
  pg_basebackup --dbname="$connection" --no-password --pgdata="$PGDATA.new" --checkpoint=fast &
  backup=$!
  while kill -0 "$backup" 2> /dev/null; do
    assignment_holds || kill "$backup"
    sleep 0.2
  done
  if wait "$backup"; then install_new_data "$2"; else pause 5; fi
}

# Undo the changes that a primary does not have. If that fails, the marker stays, and a base backup follows.
rewind_from() {
  echo "Rewinding to the history of $1."
  # Before version 16, pg_rewind sees the new timeline only after a checkpoint.
  connect_to "$1"
  if ! psql -Xqw -d "$connection" -c CHECKPOINT; then
    copy_from "$1"
    return
  fi
  stop_server
  touch "$REWINDING" && sync "$REWINDING" "$volume" || exit
  pg_rewind --target-pgdata="$PGDATA" --source-server="$connection" || return
  # The folder is consistent when the server has replayed what the primary wrote meanwhile, and accepts connections.
  upstream=$1
  start_server
  read_clock
  rewind_deadline=$((now + 600))
  until observe "$LOCAL"; do
    exit_if_server_ended
    if ! pause 1 || [ "$now" -ge "$rewind_deadline" ]; then
      stop_server
      return 1
    fi
  done
  rm "$REWINDING" && sync "$volume"
}

promote() {
  echo 'Promoting PostgreSQL.'
  # Two members can choose the same number for a new timeline. PostgreSQL copies the history file of the current
  # timeline into that of the new one, so this comment tells them apart.
  read -r unique < /proc/sys/kernel/random/uuid
  echo "# promotion $unique" >> "$(printf '%s/pg_wal/%08X.history' "$PGDATA" "$own_timeline")"
  pg_ctl promote --silent --timeout=86400 || exit
  primary=true upstream= applied_password=
}

# Apply changed files. The password file is the truth, so a new password never locks its owner out.
apply_settings() {
  password=$(cat "$password_file") && [ -n "$password" ] || {
    echo "The password of $PGUSER is missing. Put it into $password_file, or set superuser.password."
    [ -n "$server" ] && return
    exit 1
  }
  settings="$password $wal_keep_megabytes $(cat "$config/postgresql.conf" "$config/pg_hba.conf")"
  if [ "$settings" != "$applied_settings" ]; then
    printf '%s\n' "$password" | sed 's/[\\:]/\\&/g; s/^/*:*:*:*:/' > "$PGPASSFILE.new"
    chmod 0600 "$PGPASSFILE.new" && mv "$PGPASSFILE.new" "$PGPASSFILE"
    if [ -n "$server" ]; then write_replication_settings && kill -HUP "$server"; fi
    applied_settings=$settings
  fi
  if [ -n "$primary" ] && [ "$password" != "$applied_password" ]; then
    # The followers need the password to connect, so this commit cannot wait for them.
    psql_on "$LOCAL" -v "file=$password_file" <<'SQL' && applied_password=$password
\set password `cat :'file'`
SET synchronous_commit = local;
SET log_statement = none;
SET log_min_error_statement = panic;
ALTER ROLE CURRENT_USER PASSWORD :'password';
SQL
  fi
}
