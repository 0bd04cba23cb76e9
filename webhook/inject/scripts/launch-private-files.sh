# This follows launch-own-volume.sh for a service whose hook closes its data directory. For fsGroup, the kubelet then opens
# all files to the group at each mount (kubernetes/kubernetes, pkg/volume/volume_linux.go, `changeFilePermission`), and many
# services refuse a key in that state. It leaves the permissions of others, so they show which files were private.
(
  for folder in /hab/pkgs/*/busybox-static/*/*/bin; do PATH=$PATH:$folder; done
  # shellcheck disable=SC2046 # The first word is the mode, and the third is the owner.
  set -- $(ls -nd __FOLDER__)
  # The service needs the group for the files of other owners. The directory comes last, so an interrupted run is repeated.
  case $3:$1 in
    0:*) ;;
    *:d???rw?---*) find __FOLDER__ -xdev -depth -user "$3" -perm -020 ! -perm -002 -exec chmod g=o {} + ;;
  esac
) 2>/dev/null
