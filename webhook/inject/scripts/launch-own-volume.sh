# A step of launch.sh, for a pod that starts as root, has the marker of `habitat-webhook new`, and has a data
# volume. The Supervisor gives the directories data and var to the service only if it creates them, so a hook's
# `chown` fails on a new volume. A directory with files keeps its owner. A failure must not keep the Supervisor from starting.
(
  for folder in /hab/pkgs/*/busybox-static/*/*/bin; do PATH=$PATH:$folder; done
  # A package can wrap the public one of the same name, so the other origins come last.
  user=hab
  for file in /hab/pkgs/core/__SERVICE__/*/*/SVC_USER; do [ -s "$file" ] && read -r user <"$file"; done
  for file in /hab/pkgs/*/__SERVICE__/*/*/SVC_USER; do
    [ "${file#*/pkgs/core/}" = "$file" ] && [ -s "$file" ] && read -r user <"$file"
  done
  # shellcheck disable=SC2043 # There can be two.
  for dir in __FOLDERS__; do
    # A new ext4 volume has lost+found, and `--keep-var` adds var. Filers and Gluster show snapshots and a trash can,
    # which are theirs. The directory is empty if find prints nothing else.
    files=$(find "$dir" \( -path "$dir/[.~#]snapshot" -o -path "$dir/.zfs" -o -path "$dir/.trashcan" \
      -o -path "$dir/#recycle" -o -path "$dir/@eaDir" \) -prune -o ! -path "$dir/lost+found" ! -path "$dir/var" -print |
      head -n 2)
    # The group and the mode stay, so that the kubelet finds fsGroup applied, and does not visit every file.
    # shellcheck disable=SC3067 # All supported shells have -O.
    [ -O "$dir" ] && [ "$files" = "$dir" ] && chown -h "$user" "$dir" "$dir/lost+found" "$dir/var"
  done
  __LAST_STEP__
) 2>/dev/null
