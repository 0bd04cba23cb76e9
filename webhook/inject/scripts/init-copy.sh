# The init container habitat-files, which copies mounted Secrets and ConfigMaps into emptyDirs. A pod gets it:
#
# - with habitat.sh/files-secret, because the Supervisor changes the owner of its files, which a mounted Secret forbids;
# - with `habitat.sh/config-update: rollout`, so that it keeps the configuration with which it has started.
#
# ../copy_script.py joins the lines into one. The steps are in the other init-copy-* files.

set -e

# The controller and `status` read the termination message in the pod's status.
report() {
  echo "$1"
  if [ -w /dev/termination-log ]; then echo "$1" >/dev/termination-log; fi
}
__STEPS__
# shellcheck disable=SC2154 # The steps set `copied`.
report "$copied"
