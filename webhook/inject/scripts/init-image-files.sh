# The init container habitat-image-files. A pod that is not root, or has a read-only root file system, gets emptyDirs on
# the folders to which the Supervisor writes. They would hide what the image has there, such as a sup.toml or the
# results of an install hook. So this script copies the image's files into them, as the user of the Supervisor. It
# mounts no volume of the user's.
#
# The arguments are the service, the KiB that it may copy ("" for any amount), the exit status if the files need more,
# the paths to skip (":/a:/b:"), and then pairs of a folder of the image and the emptyDir that will cover it.

service=$1 room=$2 if_too_large=$3 skipped=$4 unreadable= too_large=
shift 4
export LC_ALL=C

# The Supervisor's package depends on BusyBox, so an image has its programs even if they are not on the PATH.
for folder in /hab/pkgs/*/busybox-static/*/*/bin; do PATH=$PATH:$folder; done

# `status` reads the termination message. The kubelet would cut off the start of a long one.
finish() { printf '%.1000s' "$2" >/dev/termination-log; exit "$1"; }
exists() { [ -e "$1" ] || [ -L "$1" ]; }

# The kubelet would evict a pod that exceeds its limit on storage.
fits() {
  [ "$room" ] || return 0
  size=$(du -sk "$1" 2>/dev/null); size=${size%%[!0-9]*}
  [ "${size:-0}" -le "$room" ] && room=$((room - size))
}

# copy PATH FOLDER: Copy all that this user can read of a file or a folder. The copy gets its name only when it is
# complete. The kubelet runs init containers again after a reboot, and a copy that exists by then is in use.
copy() {
  exists "$2/${1##*/}" && return
  if exists "$2/.partial"; then chmod -R u+rwx "$2/.partial"; rm -rf "$2/.partial"; fi
  errors=$(cp -a "$1" "$2/.partial" 2>&1)
  case $?:$errors in
    0:*) ;;
    *'No space left'* | *'uota exceeded'* | *'Input/output error'* | 1??:*) finish 1 "__FAILED__ $1" ;;
    *) unreadable="$unreadable $1" ;;
  esac
  mv "$2/.partial" "$2/${1##*/}" 2>/dev/null
}

# fill FROM TO: Copy each entry of a folder whole, or not at all. A hook would mistake half a folder for a whole one.
fill() {
  for path in "$1"/* "$1"/.[!.]* "$1"/..?*; do
    case $skipped in *":$path:"*) continue ;; esac
    exists "$path" || continue
    if [ "$1" = /hab/svc ] && [ -d "$path" ] && [ ! -L "$path" ]; then
      # The folder of a service has the folders that count on their own: data, var, static, and others.
      [ -r "$path" ] || unreadable="$unreadable $path"
      mkdir -p "$2/${path##*/}" && fill "$path" "$2/${path##*/}"
    elif fits "$path"; then
      copy "$path" "$2"
    else
      too_large="$too_large $path"
    fi
  done
}

while [ $# -gt 0 ]; do
  # Only root can change the mode of an emptyDir, which is 777. So the pod mounts a folder in it with the usual mode.
  # Ruby, for example, refuses a /tmp without the sticky bit. The rest of the emptyDir is for launch-restore.sh, which
  # may run as root, so the service must not be able to write there.
  case $2 in */__FOLDER__)
    mkdir -p "$2" && chmod "$([ "$1" = /tmp ] && echo 1777 || echo 755)" "$2" && chmod g-s "$2"
    chmod 755 "${2%/*}" 2>/dev/null
    # The launch script of an image that may have no /bin/sh names this link.
    (cd -P /proc/self && ln -sf "$(readlink exe)" "${2%/*}/__SHELL__")
  esac
  fill "$1" "$2"
  # For a mount below this folder, the runtime would create it for root.
  [ "$1" != /hab/svc ] || mkdir -p "$2/$service"
  shift 2
done

[ -z "$too_large" ] || finish "$if_too_large" "__TOO_LARGE__$too_large"
[ -z "$unreadable" ] || finish 0 "__NOT_COPIED__$unreadable"
