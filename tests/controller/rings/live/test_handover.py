"""Test that a standby controller takes over, whether or not the leader has released its Lease."""

from collections import Counter

from testbed.controlplane.suspension import suspended
from testbed.processes.controller import FAST_LEASE_FLAGS
from testbed.rings.installation import Installation
from testbed.rings.observing import leading, pod_versions, resource_version
from webhook.common.names.keys import PEERS

SLOW = ("--lease-duration=300", "--lease-renew=200", "--lease-retry=0.3")
"""With these timings, no controller takes over during a test unless the Lease is released."""


def written_twice(rings: Installation, namespace: str, since: str) -> Counter[str]:
    """Return the pods with more successful patches than changes of their list."""
    patches, lists, ending = rings.patches(namespace), {}, set()
    for pod in pod_versions(rings, namespace, since):
        name, listed = pod["metadata"]["name"], pod["metadata"]["annotations"].get(PEERS)
        patches[name] -= listed != lists.get(name)
        lists[name] = listed
        if "deletionTimestamp" in pod["metadata"]:
            ending.add(name)
    return patches - Counter(ending)  # a patch removes a pod whose grace period is over, so no watch sees the change


def test_standby_writes_nothing_and_takes_over_at_once_when_the_leader_stops(
    rings: Installation, namespace: str
) -> None:
    with leading(rings, *SLOW) as first, rings.controller("second", *SLOW) as second:
        second.wait_ready()
        rings.deploy(namespace, "redis", 3)
        rings.wait_for_ring(namespace, 3)
        assert (second.leads, second.metric("writes_total"), second.get("/livez")[0]) == (False, 0, 200)
        assert rings.lease()["holderIdentity"] == first.identity
        assert first.stop() == 0
        assert first.lines()[-1]["message"] == "lease released"
        rings.scale(namespace, "redis", 4)
        rings.wait_for_ring(namespace, 4)
        assert rings.lease()["holderIdentity"] == second.identity


def test_leader_that_wakes_up_after_a_takeover_writes_nothing_twice(rings: Installation, namespace: str) -> None:
    """The leader is suspended in the middle of its writes, as on a machine that swaps or is migrated."""
    since = resource_version(rings, namespace)
    with leading(rings, *FAST_LEASE_FLAGS) as first, rings.controller("second") as second:
        rings.deploy(namespace, "redis", 20)
        rings.wait("the first to be writing", lambda: first.metric("writes_total") > 5)
        with suspended(first.pid):
            rings.wait("the second to lead", lambda: second.leads)
            rings.scale(namespace, "redis", 10)
            rings.wait_for_ring(namespace, 10)
        rings.wait("the first to stop leading", lambda: not first.leads)
        rings.scale(namespace, "redis", 12)
        rings.wait_for_ring(namespace, 12)
        assert written_twice(rings, namespace, since) == {}
        assert second.leads
