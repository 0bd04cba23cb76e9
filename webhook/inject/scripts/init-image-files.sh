# The init container habitat-image-files. A pod that is not root, or has a read-only root file system, gets emptyDirs on
# the folders to which the Supervisor writes. They would hide what the image has there, such as a sup.toml or the
# results of an install hook. So this script copies the image's files into them, as the user of the Supervisor.
#
# It never fails, because the service may not need a file that cannot be copied. It mounts no volume of the user's.
#
# The arguments are the KiB that it may copy ("" for any amount), the paths to skip (":/a:/b:"), and then pairs of a
# folder of the image and the emptyDir that will cover it.

room=$1 skipped=$2 missing=
shift 2

# The Supervisor's package depends on BusyBox, so an image has its programs even if they are not on the PATH.
for folder in /hab/pkgs/*/busybox-static/*/*/bin; do PATH=$PATH:$folder; done

# The kubelet would evict a pod that exceeds its limit on storage.
fits() {
  [ "$room" ] || return 0
  size=$(du -sk "$1"); size=${size%%[!0-9]*}
  [ "$size" -le "$room" ] && room=$((room - size))
}

# copy FROM TO: Copy a file or a folder. Of a folder that cannot be copied whole, or has a path to skip, copy the rest.
copy() {
  [ -r "$1" ] || [ -L "$1" ] || return
  if [ "${skipped#*":$1/"}" = "$skipped" ] && fits "$1" || [ -L "$1" ]; then
    cp -a "$1" "$2" && return
    rm -rf "$2"
  fi
  [ -d "$1" ] && [ ! -L "$1" ] && mkdir "$2" || return
  fill "$1" "$2"
  chmod "$(stat -c %a "$1")" "$2"
  # Only root can keep the owner.
  chown "$(stat -c %u:%g "$1")" "$2" 2>/dev/null || true
}

# The kubelet runs init containers again after a reboot. By then, the service may have changed the copies, so an entry
# that exists is only counted. A new one gets its name only when its copy has ended.
add() {
  case $skipped in *":$1:"*) return ;; esac
  if [ -e "$2/${1##*/}" ] || [ -L "$2/${1##*/}" ]; then
    fits "$2/${1##*/}" || room=0
    return
  fi
  rm -rf "$2/.partial"
  copy "$1" "$2/.partial" || missing="$missing $1"
  mv "$2/.partial" "$2/${1##*/}" 2>/dev/null
}

fill() {
  for path in "$1"/* "$1"/.[!.]* "$1"/..?*; do
    if [ -e "$path" ] || [ -L "$path" ]; then add "$path" "$2"; fi
  done
}

while [ $# -gt 0 ]; do fill "$1" "$2"; shift 2; done

# `status` reads the termination message. The kubelet would cut off the start of a long one.
[ -z "$missing" ] || printf '%.1000s' "__NOT_COPIED__$missing" >/dev/termination-log
exit 0
