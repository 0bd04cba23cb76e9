"""Restart a member of an old ring while no controller runs. Real Supervisors gave both results."""

from contextlib import closing

import pytest

from testbed.rings.model.cluster import Cluster, Setup
from testbed.rings.model.kubelet import OwnState
from testbed.supervisor.age import former_members
from testbed.supervisor.lab import leader
from webhook.rings.gossip.rumors import frame

SEEDS = range(6)


def restarted_member_leads(own_state: OwnState, seed: int, *, was_leader: bool) -> bool:
    """Return whether it leads at any time. Otherwise, the group must follow a member that has kept running."""
    with closing(Cluster(Setup(own_state=own_state), seed)) as cluster:
        pods = cluster.nodes.pods
        assert cluster.wait(lambda: cluster.workload.is_available)
        for rumor in former_members(30, binds=()):
            for pod in pods:
                pod.running.receive(frame(rumor, pod.running.key))
        for node in cluster.setup.controllers:
            cluster.kill_controller(node, 3600)
        cluster.run(20)
        killed = next(pod for pod in pods if pod.stored.is_labeled is was_leader)
        cluster.nodes.restart(killed, clean=False, downtime=1)
        if cluster.wait(lambda: killed.running and leader(killed.running) == killed.running.identity, 90):
            return True
        assert leader(*(pod.running for pod in pods)) in [pod.running.identity for pod in pods]
        return False


@pytest.mark.parametrize("was_leader", [True, False])
def test_restarted_member_can_elect_itself_unless_it_inherits_the_rumors(was_leader):
    assert any(restarted_member_leads(OwnState.DISCARDED, seed, was_leader=was_leader) for seed in range(30))
    assert not any(restarted_member_leads(OwnState.INHERITED, seed, was_leader=was_leader) for seed in SEEDS)
