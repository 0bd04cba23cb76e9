"""Tell whether a change of the leader is under way, for which the controller delays its shutdown."""

from collections.abc import Callable, Iterable

from webhook.rings.core.pods import RingPod, leader_groups
from webhook.rings.leaders.evidence.status import can_lead
from webhook.rings.leaders.record import Phase, from_text


def awaits_label(pods: Iterable[RingPod], read_records: Callable[[], str]) -> bool:
    """Return whether a group among the pods of a ring lacks a labeled leader, and is about to get one."""
    groups = leader_groups(filter(can_lead, pods))
    unlabeled = {name for name, members in groups.items() if not any(pod.leader_label for pod in members)}
    stored = from_text(read_records()) if unlabeled else {}
    return any(stored[name].phase not in (Phase.STARTING, Phase.WAITING) for name in unlabeled & stored.keys())
