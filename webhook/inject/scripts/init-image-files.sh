# The init container habitat-image-files. A pod that is not root, or has a read-only root file system, gets emptyDirs on
# the folders to which the Supervisor writes. They would hide what the image has there, such as a sup.toml or the
# results of an install hook. So this script copies the image's files into them, as the user of the Supervisor. It
# mounts no volume of the user's.
#
# The arguments are the file that marks the copy as done, the KiB that it may copy ("" for any amount), the exit status
# if the files need more, the mount points (":/a:/b:"), pairs of a folder of the image and the emptyDir that will cover
# it, "--", and folders to create.

marker=$1 room=$2 if_too_large=$3 mounts=$4 unreadable= too_large=
shift 4
export LC_ALL=C
exec 2>/dev/null

# The Supervisor's package depends on BusyBox, so an image has its programs even if they are not on the PATH.
for folder in /hab/pkgs/*/busybox-static/*/*/bin; do PATH=$PATH:$folder; done

# `status` reads the termination message. The kubelet would cut off the start of a long one.
finish() { printf '%.1000s' "$2" >/dev/termination-log; [ "$1" = 0 ] && printf %.1000s "$2" >"$marker"; exit "$1"; }
exists() { [ -e "$1" ] || [ -L "$1" ]; }

# The kubelet would evict a pod that exceeds its limit on storage.
fits() { [ ! "$room" ] || { size=$(du -sk "$1" | cut -f 1); [ "${size:-0}" -le "$room" ] && room=$((room - size)); }; }

# copy FROM TO: Copy all that this user can read. The copy gets its name only when it is complete.
copy() {
  exists "$2" && return
  partial=${2%/*}/.partial
  chmod -R u+rwx "$partial"; rm -rf "$partial"
  errors=$(cp -a "$1" "$partial" 2>&1) || case $?:$errors in
    *'No space left'* | *'uota exceeded'* | *'Input/output error'* | 1??:*) finish 1 "__FAILED__ $1" ;;
    *) unreadable="$unreadable $1" ;;
  esac
  mv "$partial" "$2"
}

# fill FROM TO: Copy each entry of a folder whole, or not at all. A hook would mistake half a folder for a whole one.
fill() {
  [ -r "$1" ] || unreadable="$unreadable $1"
  for path in "$1"/* "$1"/.[!.]* "$1"/..?*; do
    exists "$path" || continue
    to=$2/${path##*/}
    # A volume takes the place of its mount point, even of a link, through which it could cover another volume. Entries
    # count on their own in the folder of a service, and in one that has a mount point.
    case $1$mounts in
      *":$path:"*) continue ;;
      /hab/svc:* | *":$path/"*) [ -d "$path" ] && [ ! -L "$path" ] && mkdir -p "$to" && { fill "$path" "$to"; continue; } ;;
    esac
    if fits "$path"; then copy "$path" "$to"; else too_large="$too_large $path"; fi
  done
  # Only root can keep the owner. An emptyDir itself, and /tmp, stay open to all users.
  case $2 in /habitat-*/*)
    [ "$1" = /tmp ] && return
    chmod "$(stat -Lc %a "$1")" "$2"; chmod u+rwx "$2"; chown "$(stat -Lc %u:%g "$1")" "$2"
  esac
}

# The kubelet runs init containers again after a reboot, when the service may have removed files.
cat "$marker" >/dev/termination-log && exit

while [ "$1" != -- ]; do
  # Only root can change the mode of an emptyDir, and Ruby refuses a /tmp without the sticky bit. So the pod mounts a
  # folder in it. The launch script may run as root, so the service must not be able to replace that folder.
  case $2 in */__FOLDER__) mkdir -p "$2"; chmod a=rwxt,g-s "$2"; chmod 755 "${2%/*}" ;; esac
  [ -e "$1" ] && fill "$1" "$2"
  shift 2
done
mkdir -p "$@"

[ "$too_large" ] && finish "$if_too_large" "__TOO_LARGE__$too_large"
finish 0 "${unreadable:+__NOT_COPIED__$unreadable}"
