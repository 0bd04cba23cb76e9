# A step of launch.sh, for a pod with a volume at /hab/sup. After a restart of the container, the Supervisor would load
# its old member id and elections from there. A former leader would resume its role with whatever data it had saved, and
# its followers would copy that (testbed/supervisor.md#saved-state). The specs of the services stay.

# The subshell keeps its variables and its directory from the Supervisor. A failure must not keep that from starting.
( # After a restart, join the ring as a new member.
  cd /hab/sup/default && [ -e MEMBER_ID ] || exit
  rm -f MEMBER_ID data/*.rst data/INCARNATION
__LOW_ID__) 2>/dev/null
