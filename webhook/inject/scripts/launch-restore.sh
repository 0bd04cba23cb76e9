# A step of launch.sh, for a pod that has our emptyDirs on /hab/svc or /tmp. A restarted container of a root pod has
# fresh folders there, but an emptyDir would keep sockets, locks, and pid files, which can keep a service from starting.
# So the first container saves what it finds, and each later one returns to that. The data folders stay as they are.
#
# This works in a second mount of each emptyDir, in which the volumes that are mounted below /hab/svc and /tmp do not
# appear. So it cannot reach them, and Linux refuses to remove their mount points (rmdir(2), EBUSY).

# The subshell keeps its variables and its directory from the Supervisor. A failure must not keep that from starting.
(
  for folder in /hab/pkgs/*/busybox-static/*/*/bin; do PATH=$PATH:$folder; done
  export LC_ALL=C TZ=UTC0

  # An entrypoint or a postStart hook may already have written files in this container, and those must stay. The runtime
  # creates this link just before it starts them (opencontainers/runtime-spec, runtime-linux.md, "Dev symbolic links").
  began=$(stat -c %z /dev/fd)

  # older TEST...: List what earlier containers have left, each folder after its content. A name with a line break stays.
  older() {
    find . -mindepth 1 \( -path "$data" ! -path './*/*/*' -o -name "$(printf '*\n*')" \) -prune -o \
      "$@" -exec stat -c '%z %n' {} + | awk -v began="$began" '$0 < began { sub("[^/]*", "."); print }' | sort -r
  }
  each() { tr '\n' '\0' | xargs -0 "$@"; }

  restore() {
    folders=$(older -type d)
    printf %s "$folders" | each chmod u+rwx
    older ! -type d | each rm -f
    printf %s "$folders" | each rmdir
    # Without an answer, `-i` keeps the files that exist. Older versions of BusyBox have no `-n`.
    cp -ai ../saved/. . </dev/null
  }

  # The kubelet would evict a pod that exceeds its limit on storage.
  fits() { room=__ROOM__; [ ! "$room" ] || [ "$(du -sk "$1" | cut -f 1)" -le "$room" ]; }

  # An image can link a service's folder to a place on its root file system where only a root pod can write.
  replace_links() {
    [ ! -L __SERVICE__ ] && for link in __SERVICE__/data __SERVICE__/logs __SERVICE__/var; do
      target=/hab/svc/$link/
      [ -L $link ] && [ "$(stat -c %d $target)" = "$(stat -c %d /)" ] && fits $target || continue
      mkdir $target.habitat && rmdir $target.habitat && continue
      mkdir $link.partial; cp -a $target. $link.partial; chmod u+rwx $link.partial
      rm $link && mv $link.partial $link
    done
  }

  save() {
    chmod -R u+rwx ../partial; rm -rf ../partial
    [ "$data" ] || { fits . && cp -a . ../partial; return; }
    replace_links
    # `find` prints the paths that it could not copy.
    fits . && mkdir -m 755 ../partial && [ ! "$(find . -mindepth 1 -maxdepth 2 \( -path './*/*' -o ! -type d \) \
      ! -path "$data" ! -exec cp -a --parents {} ../partial \; -print)" ]
  }

  # shellcheck disable=SC2043 # This becomes a list.
  for volume in __VOLUMES__; do
    cd $volume/__FOLDER__ || continue
    case $volume in *-svc) folder=/hab/svc data='./*/data' ;; *) folder=/tmp data= ;; esac
    if [ ! -e ../started ]; then
      save && mv ../partial ../saved || rm -rf ../partial
      true >../started
    elif [ -d ../saved ]; then
      restore
    fi
    [ -d ../saved ] || echo "habitat.sh: $folder could not be saved, so a restart keeps its files: raise the storage limit"
  done
) 2>/dev/null

# The working directory may have been replaced.
# shellcheck disable=SC2164 # The Supervisor can start without it.
[ . -ef "$PWD" ] || cd "$PWD" 2>/dev/null
