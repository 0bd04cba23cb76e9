"""Compare the simulated Supervisor with real ones: a restart with a volume at /hab/sup.

The cases come from testbed/supervisor.md#saved-state.
"""

import pytest

from testbed.supervisor.lab import A, B, C, Lab, alive, health, joined
from testbed.supervisor.running.gossip import ALIVE, DEPARTED


@pytest.mark.parametrize(
    ("stop", "uptime", "own_health"), [("terminate", 5, DEPARTED), ("kill", 35, ALIVE), ("kill", 5, None)]
)
def test_lone_member_keeps_the_entry_that_it_has_saved_about_itself(stop, uptime, own_health):
    lab = Lab(1)
    before = lab.start(A)
    lab.run(2)
    lab.tell(before, alive(before))
    lab.run(uptime)
    getattr(before, stop)()
    after = lab.start(A, saved=before.saved)
    lab.run(10)
    assert (after.identity, health(after, after)) == (before.identity, own_health)


def test_member_returns_to_its_saved_peers_from_another_address():
    lab = Lab(1)
    before, peer = lab.ring(A, B, leads=False)
    before.terminate()
    after = lab.start(C, saved=before.saved)
    lab.when(lambda: joined(after, peer) and health(after, after) == ALIVE, 10)
    assert peer.members[before.identity].address == C
