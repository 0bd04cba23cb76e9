"""The label of a leader on a real API server: where it goes when a leader dies, and that no two pods ever have it."""

from __future__ import annotations

import time
from collections.abc import Mapping

from tests.controller.rings.live.observing import ask, changes, heard, version
from tests.standin import trials
from tests.standin.together import Run
from tests.standin.trials import Ring
from webhook.controller.rings.leaders import LEADER_COST, LEADS
from webhook.controller.rings.pods import DELETION_COST
from webhook.inject.membership import LEADER_LABEL


def labelled(ring: Ring) -> list[str]:
    """The pods that have the label now."""
    found = ring.rings.cluster.kubectl(
        "get", "pods", f"--namespace={ring.namespace}", f"--selector={LEADER_LABEL}={LEADS}", "--output=name"
    )
    return [name.removeprefix("pod/") for name in found.split()]


def follows(ring: Ring) -> str:
    """Wait until the elected leader has the label, and return its name."""

    def attempt() -> str:
        try:
            leader = trials.leader(ring).name
        except AssertionError:  # a container that comes back can open the election for a second
            return ""
        return leader if labelled(ring) == [leader] else ""

    return str(ring.rings.wait("the leader to have its label", attempt, seconds=trials.PATIENCE))


def another_leads(ring: Ring, before: str) -> None:
    ring.rings.wait("another leader", lambda: labelled(ring) not in ([], [before]), seconds=trials.PATIENCE)


def holders(ring: Ring, since: str) -> list[str]:
    """The pods that have had the label, one after the other. Fails when two had it at a time."""
    having: set[str] = set()
    found: list[str] = []
    for event in changes(ring.rings, ring.namespace, since):
        metadata = event["object"]["metadata"]
        name = metadata["name"]
        has = event["type"] != "DELETED" and metadata.get("labels", {}).get(LEADER_LABEL) == LEADS
        having = having | {name} if has else having - {name}
        assert len(having) < 2, f"all of them have the label: {having}"
        if has and found[-1:] != [name]:
            found.append(name)
    return found


def label_moves_when_the_leader_is_killed(ring: Ring) -> None:
    since = version(ring.rings, ring.namespace)
    assert ring.start(3, topology="leader").well
    before = follows(ring)
    cost = ring.rings.cluster.get("pod", before, f"--namespace={ring.namespace}")["metadata"]["annotations"]
    assert cost[DELETION_COST] == LEADER_COST
    ring.nodes.kill(next(pod for pod in ring.pods() if pod.name == before))
    another_leads(ring, before)
    assert holders(ring, since)[0] == before
    heard(ring.rings, ring.namespace, "LeaderElected", "Service", note=f"after {before}, whose container has ended.")


def leader_hands_over_when_its_pod_is_evicted(ring: Ring) -> None:
    """As `kubectl drain` does it."""
    assert ring.start(3, topology="leader").well
    before, since = follows(ring), version(ring.rings, ring.namespace)
    eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": before}}
    ask(ring.rings, "POST", f"/api/v1/namespaces/{ring.namespace}/pods/{before}/eviction", eviction, expected=201)
    another_leads(ring, before)
    assert ring.settle(3).well
    assert holders(ring, since)[0] == before
    heard(ring.rings, ring.namespace, "LeaderHandedOver", "Service", note=f"after {before}, whose pod is being deleted")


def leader_that_stays_unhealthy_is_replaced_once(ring: Ring) -> None:
    assert ring.start(3, topology="leader").well
    # Only now, because the first leader can take longer than this to become Ready.
    ring.rings.cluster.kubectl("label", "pods", "--all", "-n", ring.namespace, "habitat.sh/leader-unhealthy-after=5")
    before, since = follows(ring), version(ring.rings, ring.namespace)
    become_ill(ring, before)
    heard(ring.rings, ring.namespace, "LeaderHandedOver", "Service", note=f"after {before}, which was not Ready")
    after = follows(ring)
    become_ill(ring, *(pod.name for pod in ring.pods()))
    ring.rings.wait("all to be ill", lambda: not any(pod.ready for pod in ring.pods()))
    time.sleep(10)
    assert follows(ring) == after
    assert set(holders(ring, since)) == {before, after}


def become_ill(ring: Ring, *names: str) -> None:
    for pod in ring.pods():
        if pod.name in names and pod.process:
            pod.process.ill = True


def label_stays_in_the_old_ring_until_its_last_pod_is_deleted(ring: Ring) -> None:
    """Another Service selects the pods of both."""
    assert ring.start(3, topology="leader").well
    before, since = follows(ring), version(ring.rings, ring.namespace)
    old = {pod.name for pod in ring.pods()}
    renamed = {"habitat.sh/ring": "renamed"}
    ring.rings.change(ring.namespace, ring.name, {"metadata": {"annotations": renamed}})
    assert ring.settle(3, new=lambda pod: renamed.items() <= pod.annotations.items()).well
    assert follows(ring) not in old
    assert [name in old for name in holders(ring, since)] == [True, False]
    assert holders(ring, since)[0] == before


def label_goes_to_the_new_pods_of_a_rollout(ring: Ring) -> None:
    assert ring.start(3, topology="leader").well
    before, since = follows(ring), version(ring.rings, ring.namespace)
    assert trials.rolling_restart(ring).well
    assert holders(ring, since)[-1] == follows(ring)
    heard(ring.rings, ring.namespace, "LeaderHandedOver", "Service", note=f"after {before}")


def leader_is_the_last_to_go_when_a_group_shrinks(ring: Ring) -> None:
    assert ring.start(5, topology="leader").well
    before, since = follows(ring), version(ring.rings, ring.namespace)
    ring.rings.scale(ring.namespace, ring.name, 1)
    assert ring.settle(1).well
    assert follows(ring) == before
    assert set(holders(ring, since)) <= {before}


def members_elect_where_the_controller_appoints_nobody(ring: Ring) -> None:
    since = version(ring.rings, ring.namespace)
    assert ring.start(3, topology="leader", leader_appointment="none").well
    before = follows(ring)
    ring.nodes.kill(next(pod for pod in ring.pods() if pod.name == before))
    another_leads(ring, before)
    assert holders(ring, since)[0] == before


TRIALS = (
    label_moves_when_the_leader_is_killed,
    leader_hands_over_when_its_pod_is_evicted,
    leader_that_stays_unhealthy_is_replaced_once,
    label_stays_in_the_old_ring_until_its_last_pod_is_deleted,
    label_goes_to_the_new_pods_of_a_rollout,
    leader_is_the_last_to_go_when_a_group_shrinks,
    members_elect_where_the_controller_appoints_nobody,
)


def test_trial(runs: Mapping[str, Run], trial: str) -> None:
    runs[trial].outcome.result()
