# A part of launch-new-member.sh, for the members of a leader group.
#
# Among equals, the highest id wins an election (components/butterfly/src/rumor/election.rs, `merge`). So a low
# id favors the members that have kept running. Only a controller guarantees that (testbed/supervisor.md#elections).
# The id is still above that of a stand-in. The rumors are saved under the id, so these lines also work without `rm`.
  IFS=- read -r _ _ _ _ random </proc/sys/kernel/random/uuid && now=$(date +%s)
  [ "$random" ] && printf %020x%s $((0xffffffff - now)) "$random" >MEMBER_ID
