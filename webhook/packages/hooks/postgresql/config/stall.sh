# Tell a primary's volume that stores nothing from one that is slow.
#
# The health check suspects a stall if the flushed log stands still while a process of the server waits for a disk. A
# long read or checkpoint looks the same, so it then writes to the volume itself, in the background. The volume has
# stalled if that write hangs, and neither the log nor the device makes any progress.
#
# The folder VAR/stall exists while that write runs. It has:
#   test                  the id of the process that writes
#   progress              the time of the last progress, and its result
#   asked.IP, works.IP    the id of the process that tests another member's volume, and a marker of its success
#   failed                a marker that the health check fails

STALL_SECONDS=20

# Write as a commit does. An existing block needs no update of the file system's journal, which a checkpoint can delay.
write_to_volume() {
  local file="$VOLUME/hooks-write-test"
  dd if=/dev/zero of="$file" bs=512 count=1 conv=notrunc 2> /dev/null && sync -d "$file"
}

# The Supervisor waits for the end of a hook's output, so no background job may keep it open.
begin_write_test() {
  mkdir "$VAR/stall" || return
  (exec > /dev/null 2>&1 && write_to_volume) &
  echo "$!" > "$VAR/stall/test"
}

is_write_test_running() {
  local pid
  read -r pid 2> /dev/null < "$VAR/stall/test" && is_running "$pid"
}

# Kill the server, and print why. A request to shut down would only block the postmaster, which notes it in its pid file
# (`AddToDataDirLockFile`). A killed process can outlast its write, but never confirms a commit.
kill_stalled_server() {
  # shellcheck disable=SC2046 # Each id is an argument.
  kill -KILL $(processes postgres "$PGDATA") 2> /dev/null
  echo "PostgreSQL was killed, because its volume stores nothing. Check the pod's volume and node."
}

# Print the number of writes that the volume's device has completed (field 5 in Linux's admin-guide/iostats.rst).
# A network file system has no such device.
completed_writes() {
  local device
  device=$(stat -c %d "$VOLUME/") || return
  awk -v major=$((device >> 8 & 0xfff)) -v minor=$((device & 0xff | device >> 12 & 0xfff00)) \
    '$1 == major && $2 == minor { print $8 }' /proc/diskstats 2> /dev/null
}

# Print for how many seconds the volume has made no progress. The argument is the flushed position.
stalled_seconds() {
  local since last progress
  progress="$1/$(completed_writes)"
  if ! read -r since last 2> /dev/null < "$VAR/stall/progress" || [ "$progress" != "$last" ]; then
    since=$now
    rm -f "$VAR/stall/failed" "$VAR"/stall/works.*
    echo "$since $progress" > "$VAR/stall/progress"
  fi
  echo $((now - since))
}

# Let each other member write to its volume. A standby syncs a new slot (`CreateSlotOnDisk` in replication/slot.c), and
# drops a temporary one with the session. A refusal, as without a free slot, proves nothing.
test_other_volumes() {
  local member pid
  for member in $ALIVE; do
    [ "$member" != "$ME" ] && [ ! -e "$VAR/stall/works.$member" ] || continue
    if read -r pid 2> /dev/null < "$VAR/stall/asked.$member" && is_running "$pid"; then continue; fi
    (
      exec > /dev/null 2>&1
      PGOPTIONS='-c statement_timeout=0' psql -Xw -c 'CREATE_REPLICATION_SLOT habitat_write_test TEMPORARY PHYSICAL' \
        -d "$(connection "$member" "postgres/$ACCOUNT") replication=true sslmode=disable gssencmode=disable" &&
        : > "$VAR/stall/works.$member"
    ) &
    echo "$!" > "$VAR/stall/asked.$member"
  done
}

# Succeed if the other members could commit without this one. A synchronous successor needs a follower.
can_be_replaced() {
  set -- "$VAR"/stall/works.*
  [ -e "$1" ] && { [ "$synchronous" = false ] || [ $# -ge 2 ]; }
}

# Print what is wrong, and return the exit code of the health check. A leader that cannot be replaced stays Ready,
# because it still answers queries, and continues at once when its volume does.
judge_stall() {
  local seconds
  is_write_test_running || { rm -rf "$VAR/stall" && return 0; }
  seconds=$(stalled_seconds "$lsn")
  [ "$seconds" -lt $((STALL_SECONDS - 5)) ] || test_other_volumes
  [ "$seconds" -ge "$STALL_SECONDS" ] || return 0
  if can_be_replaced; then
    : > "$VAR/stall/failed"
    echo "PostgreSQL cannot commit, because its volume stores nothing. Check the pod's volume and node."
    return 2
  fi
  echo 'PostgreSQL cannot commit, because its volume stores nothing. Too few other members have a working volume to' \
    'take over. Check the storage.'
  return 1
}
