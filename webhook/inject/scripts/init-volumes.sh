# The init container habitat-volumes, for a pod that gets no fsGroup because that would open a private key. It does for the
# directories in its arguments what the kubelet would do with OnRootMismatch (kubernetes/kubernetes, pkg/volume/volume_linux.go),
# but leaves the service's own files alone. A volume that refuses the change must not keep the pod from starting.
for folder in /hab/pkgs/*/busybox-static/*/*/bin; do PATH=$PATH:$folder; done
for dir; do
  [ -n "$(find "$dir" -prune -group __GROUP__ -perm -2070)" ] && continue
  find "$dir" -xdev ! -user __USER__ ! -type l -exec chgrp __GROUP__ {} + -exec chmod g+rwX {} +
  # The directory itself comes last, so an interrupted run is repeated.
  find "$dir" -xdev -depth ! -user __USER__ -type d -exec chmod g+s {} +
  # Some base images have no find.
  # shellcheck disable=SC3067 # All supported shells have -O.
  [ -O "$dir" ] && chgrp __GROUP__ "$dir" && chmod g+rwxs "$dir"
done
exit 0
