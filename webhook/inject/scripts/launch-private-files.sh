# The last step of launch-own-volume.sh for a service whose hook closes its data directory. For fsGroup, the kubelet then
# opens all files to the group at each mount (kubernetes/kubernetes, pkg/volume/volume_linux.go, `changeFilePermission`), and
# many services refuse a key in that state. It leaves the permissions of others, so they show which files were private.
# The service needs the group for the files of other owners. The directory comes last, so an interrupted run is repeated.
# shellcheck disable=SC2154 # launch-own-volume.sh sets user.
[ -n "$(find __FOLDER__ -prune -user "$user" -perm -060 ! -perm -001)" ] &&
  find __FOLDER__ -xdev -depth -user "$user" -perm -020 ! -perm -002 -exec chmod g=o {} +
