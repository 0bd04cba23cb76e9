# A step of launch.sh, for a pod that has a volume at /hab/sup, and does not get launch-rejoin.sh. After a restart of the
# container, the Supervisor would load its old member id and elections from there, and ignore its peers file
# (testbed/supervisor.md#saved-state). The specs of the services stay.

# The subshell keeps its variables and its directory from the Supervisor. A failure must not keep that from starting.
(
  cd /hab/sup/default && [ -e MEMBER_ID ] || exit
  rm -f MEMBER_ID data/*.rst data/INCARNATION
) 2>/dev/null
