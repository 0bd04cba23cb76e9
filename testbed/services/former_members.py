"""Give a ring of real Supervisors former members, for `--former-members`."""

from __future__ import annotations

import json
from base64 import b64decode
from collections.abc import Sequence

from testbed.services.evidence import query_gateway, variable
from testbed.services.workload import Pod, until
from testbed.supervisor.age import former_members
from webhook.controller.rings.gossip.client import push
from webhook.rings.gossip.message import GOSSIP_PORT, frame

_SECONDS = 600


def count_former_members(pod: Pod) -> int:
    """Return the number of members that a pod's Supervisor lists as confirmed or departed, or -1 if it is busy."""
    try:
        health = json.loads(query_gateway(pod, "/butterfly"))["member"]["health"]
    except OSError:
        return -1
    return sum(state in ("Confirmed", "Departed") for state in health.values())


def make_old(pods: Sequence[Pod], count: int, old_rings: set[tuple[str, str]]) -> None:
    """Tell these pods of former members, unless their ring is among the `old_rings`. Later pods inherit the list."""
    rings = {pod.name: (pod.raw["metadata"]["namespace"], variable(pod, "HABITAT_RING")) for pod in pods}
    young = [pod for pod in pods if rings[pod.name][1] and rings[pod.name] not in old_rings]
    for pod in young:
        key_file = variable(pod, "HAB_RING_KEY")
        key = b64decode(key_file.split("\n")[3]) if key_file else None
        push((pod.address, GOSSIP_PORT), *(frame(rumor, key) for rumor in former_members(count)), timeout=_SECONDS)
    until(f"{count} former members", lambda: all(count_former_members(pod) >= count for pod in young), _SECONDS, 2)
    old_rings.update(rings.values())
