"""Define what the core tells the features that build on it."""

from collections.abc import Sequence
from dataclasses import dataclass

from webhook.common.names.rings import Ring
from webhook.controller.core.reconciliation import Step
from webhook.rings.core.pods import RingPod


@dataclass(frozen=True, slots=True, kw_only=True)
class Steps:
    """The steps of a feature, by their place among those of the core. `reconciler.py` has the whole order."""

    first: Sequence[Step] = ()
    """For writes on which the clients of a service wait."""
    before_peers: Sequence[Step] = ()
    after_peers: Sequence[Step] = ()
    last: Sequence[Step] = ()
    without_ring: Sequence[Step] = ()
    """For the pods of a namespace that are in no ring."""
    standby: Sequence[Step] = ()
    """For a controller without the Lease, which runs no other step."""

    def __add__(self, other: Steps) -> Steps:
        """Return the steps of both, with those of `other` last in each place."""
        return Steps(**{place: (*getattr(self, place), *getattr(other, place)) for place in self.__slots__})


class Feature:
    """A feature declares its `steps`, and overrides the methods that it needs. `features.py` connects it."""

    steps = Steps()

    def start(self) -> None:
        """Start the feature's threads."""

    def stop(self) -> None:
        """Stop the feature's threads."""

    def clear(self) -> None:
        """Forget what only the active controller may know. This is repeated in a standby, after late results."""

    def on_lease_moved(self, *, is_active: bool) -> None:
        """React to this process having got or lost the Lease."""

    def on_pod(self, old: RingPod | None, new: RingPod | None, rings: set[Ring]) -> None:
        """React to a change of a pod, which affects these rings."""

    def on_ring(self, ring: Ring) -> None:
        """React to a ring that this process has taken over, or whose tokens have changed."""

    def tick(self) -> None:
        """Do periodic work in the active controller."""
