"""Time the replacement of a deleted leader, in a group of simulated Supervisors."""

import contextlib
import json
import time
from collections.abc import Callable, Iterator

from bench.errors import BenchError
from testbed.rings.installation import Installation, deployment
from testbed.rings.observing import admin_request
from testbed.rings.trials import Ring, wait
from testbed.simulation.nodes import SupervisorNodes
from webhook.inject.membership import LEADER_LABEL

_MEMBERS = 3


@contextlib.contextmanager
def leader_group(rings: Installation, nodes: SupervisorNodes) -> Iterator[Ring]:
    """Create a leader group in a namespace of its own."""
    with rings.namespace() as namespace:
        manifest = deployment(namespace, "redis", _MEMBERS, ring="redis", topology="leader")
        manifest["spec"]["template"]["spec"]["terminationGracePeriodSeconds"] = 30  # A leader needs it to hand over.
        rings.cluster.apply(json.dumps(manifest))
        yield Ring(rings, nodes, namespace, "redis")


def settle(group: Ring) -> None:
    outcome = group.settle(_MEMBERS)
    if not outcome.healed:
        raise BenchError(f"the group did not come up: {'; '.join(outcome.problems)}")
    time.sleep(10)  # The controller finishes with the last round, and sees that every member has the data.


def replace_leader(group: Ring) -> float:
    def leaders() -> list[str]:
        return [pod["metadata"]["name"] for pod in group.rings.pods(group.namespace, f"{LEADER_LABEL}=true")]

    (leader,) = leaders()
    admin_request(group.rings, "DELETE", f"/api/v1/namespaces/{group.namespace}/pods/{leader}", expected=200)
    return seconds_until("a new leader", leaders)


def seconds_until(what: str, attempt: Callable[[], object]) -> float:
    outcome = wait(lambda: [] if attempt() else [what])
    if not outcome.healed:
        raise BenchError(f"timed out waiting for {what}")
    return outcome.seconds
