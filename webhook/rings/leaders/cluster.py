"""Declare what the decisions about leaders need from the controller."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass

from webhook.common.names.rings import Ring
from webhook.rings.core.pods import RingPod
from webhook.rings.leaders.data import edits, restores
from webhook.rings.leaders.record import Record


def _no_log(*_: object, **__: object) -> None:
    """Discard a line of the log."""


@dataclass(frozen=True, slots=True)
class Cluster:
    """What the state machine needs from the controller, apart from the pods."""

    is_current: Callable[[Sequence[RingPod]], bool] = lambda _: True
    """This confirms that the API server has the pods of a group as they are given. A watch can be stale."""
    read_claim: Callable[[str, str], restores.Claim] = lambda _namespace, _name: restores.Claim()
    service_created: Callable[[Ring], float] = lambda _ring: 0.0
    """This returns when the Service with the records of a ring was created, or 0 if there is none."""
    log: Callable[..., None] = _no_log
    store_record: Callable[[Ring, str, Record], bool] = lambda _ring, _group, _record: True
    """This writes the record of a group at once. It returns False to try again, and True even after a refusal."""
    related: Callable[[Sequence[RingPod]], tuple[Sequence[RingPod], edits.Records]] = lambda _: ((), {})
    """This returns the other pods of the same workloads, and the records of the groups that may have their data."""
    is_shared: Callable[[Ring], bool] = lambda _: False
