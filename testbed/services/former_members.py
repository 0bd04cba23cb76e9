"""Give a ring of real Supervisors former members, for `--former-members`."""

import json
from base64 import b64decode
from collections.abc import Sequence

from testbed.services.evidence import query_gateway, variable
from testbed.services.workload import Pod, until
from testbed.supervisor.age import BINDS, former_members
from webhook.controller.rounds.zmtp import push
from webhook.inject.annotations.binds import ServiceBind
from webhook.rings.core.service import GOSSIP_PORT
from webhook.rings.gossip.rumors import frame

_SECONDS = 600


def count_former_members(pod: Pod) -> int:
    """Return the number of members that a pod's Supervisor lists as confirmed or departed, or -1 if it is busy."""
    try:
        health = json.loads(query_gateway(pod, "/butterfly"))["member"]["health"]
    except OSError:
        return -1
    return sum(state in ("Confirmed", "Departed") for state in health.values())


def make_old(pods: Sequence[Pod], count: int, binds: Sequence[ServiceBind] = BINDS) -> None:
    """Tell the pods that lack them of former members. By gossip, a new pod inherits them only after a whole round."""
    young = [pod for pod in pods if variable(pod, "HABITAT_RING") and count_former_members(pod) < count]
    for pod in young:
        key_file = variable(pod, "HAB_RING_KEY")
        key = b64decode(key_file.split("\n")[3]) if key_file else None
        push(
            (pod.address, GOSSIP_PORT), *(frame(rumor, key) for rumor in former_members(count, binds)), timeout=_SECONDS
        )
    until(f"{count} former members", lambda: all(count_former_members(pod) >= count for pod in young), _SECONDS, 2)
