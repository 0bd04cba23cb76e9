"""Find out whether a leader group survives the failure of any one node."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable

from webhook.rings.core.pods import RingPod


def majority_node(pods: Iterable[RingPod]) -> str | None:
    """Return the node that runs more than half of the pods of one group, or None if there is none.

    If that node fails, the other members cannot elect a leader. Terminating pods do not count, and a group of one pod
    has no such node, because no placement can protect it.
    """
    members = [pod for pod in pods if not pod.terminating_or_finished]
    nodes = Counter(pod.node for pod in members if pod.node)
    return next((node for node, count in nodes.items() if count > max(1, len(members) // 2)), None)
