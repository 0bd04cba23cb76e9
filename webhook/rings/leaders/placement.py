"""Find out whether a leader group survives the failure of any one node."""

from collections import Counter
from collections.abc import Iterable, Sequence

from webhook.rings.core.pods import RingPod


def majority_node(pods: Iterable[RingPod]) -> str | None:
    """Return the node that runs more than half of the pods of one group, or None if there is none.

    If that node fails, the other members cannot elect a leader. Terminating pods do not count, and a group of one pod
    has no such node, because no placement can protect it.
    """
    return majority_place([pod.node for pod in pods if not pod.terminating_or_finished])


def majority_place(places: Sequence[str]) -> str | None:
    """Return the node or the zone of more than half of the members, given that of each, or "" if it has none."""
    counts = Counter(filter(None, places))
    return next((place for place, count in counts.items() if count > max(1, len(places) // 2)), None)
