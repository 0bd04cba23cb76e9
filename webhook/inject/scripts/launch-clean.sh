# A step of launch.sh, for a pod that has our emptyDirs on /hab/svc or /tmp. It removes the sockets, pid files, and locks
# of earlier containers, which can keep a service from starting. It searches a second mount of each emptyDir, in which
# the user's volumes do not appear. A failure must not keep the Supervisor from starting.
(
  for folder in /hab/pkgs/*/busybox-static/*/*/bin; do PATH=$PATH:$folder; done
  export LC_ALL=C TZ=UTC0
  # Older files are the image's, and newer ones are this container's: the runtime creates /dev/fd just before it starts
  # the entrypoint (opencontainers/runtime-spec, runtime-linux.md, "Dev symbolic links").
  of_earlier_containers() { awk "\$0 > \"$(stat -c %y __MARKER__)\" && \$0 < \"$(stat -c %y /dev/fd)\""; }
  # The data folder may be a link into another one.
  data=$(stat -Lc %i __SERVICES__/__SERVICE__/data || echo 0)
  # A lock is empty, or begins with a process id, unlike Gemfile.lock. One that is a folder goes only if it is then empty.
  find __FOLDERS__ \( -regex '__SERVICES__/[^/]*/data' -o -inum "$data" -o -name "$(printf '*\n*')" \) -prune -o \
    \( -type s -o -type d -name '*.lock' -o \
    -type f -size -9 \( __NAMES__ \) -exec awk 'NF { exit !/^ *[0-9]+[ \r]*$/ }' {} \; \) -exec stat -c '%y %n' {} + |
    of_earlier_containers | cut -d ' ' -f 4- | sort -r | while IFS= read -r path; do rm -f "$path" || rmdir "$path"; done
__LINKS__
) 2>/dev/null
