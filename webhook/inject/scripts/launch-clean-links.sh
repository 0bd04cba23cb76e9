# A part of launch-clean.sh, for our emptyDir on /hab/svc. An image can link a service's folders to a place on its root
# file system where this pod cannot write. A copy replaces such a link, unless that would bypass a volume.
cd /hab/svc || exit
# If the image lacks this folder, it is still open for an entrypoint that changes the user. Only its owner can close it.
# shellcheck disable=SC3065 # All supported shells have -k.
[ -k . ] && chmod 755 .

is_read_only_link() {
  [ -L "$1" ] && [ ! "$(stat -c %y "$1" | of_earlier_containers)" ] && target=$(readlink -f "$1") &&
    [ "$(stat -c %d "$target/")" = "$(stat -c %d /)" ] && ! { mkdir "$target/.habitat" && rmdir "$target/.habitat"; }
}
# The second field is the mount point, with an escape for a space (proc_pid_mounts(5)).
has_volume() { cut -d ' ' -f 2 /proc/mounts | sed 's/\\040/ /g; s|.*|:&/|' | grep -qF ":$target/"; }
fits() { [ ! "$room" ] || { size=$(du -sk "$target" | cut -f 1); [ "$size" -le "$room" ] && room=$((room - size)); }; }

service=__SERVICE__ room=__ROOM__
set -- $service/data $service/logs $service/var
# The service's own folder becomes a folder of links, each of which is then judged on its own.
is_read_only_link $service && rm $service && mkdir $service && find "$target" -mindepth 1 -prune -exec ln -s {} $service \; &&
  set -- "$service"/*
for link; do
  is_read_only_link "$link" || continue
  ! has_volume && fits || { echo "habitat.sh: $target stays read-only: it contains a volume, or is too large"; continue; }
  mkdir "$link~"; cp -a "$target/." "$link~"; chmod u+rwx "$link~"
  # A relative link that leaves the folder, perhaps for a volume, works only in its original place.
  (cd "$link~" && find . -type l ! -exec test -e {} \; -exec test -e "$target/{}" \; -exec ln -sf "$target/{}" {} \;)
  rm "$link" && mv "$link~" "$link"
done
