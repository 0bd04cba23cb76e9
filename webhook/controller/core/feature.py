"""Define what the core tells the features that build on it."""

from webhook.common.names.rings import Ring
from webhook.rings.core.pods import RingPod


class Feature:
    """A feature adds its steps to the reconciler when it is created, and overrides the methods that it needs."""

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
