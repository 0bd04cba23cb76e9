"""Define the feature that watches the Services to which pods bind."""

from webhook.controller.core.controller import RingController
from webhook.controller.core.feature import Feature
from webhook.controller.rounds.feature import Rounds
from webhook.rings.binds.bound_services import BoundService, bound_service
from webhook.rings.core.service import MANAGED_BY


class Binds(Feature):
    def __init__(self, core: RingController, rounds: Rounds) -> None:
        self._index, self._rounds = core.context.index, rounds
        others = "!=".join(MANAGED_BY)
        self._services = core.watch("services", bound_service, self._on_service, name="bound services", labels=others)

    def find_service(self, namespace: str, name: str) -> BoundService | None:
        return self._services.get(f"{namespace}/{name}")

    def _on_service(self, old: BoundService | None, new: BoundService | None) -> None:
        if old != new and (current := new or old):
            self._rounds.request(*self._index.using("Service", current.namespace, current.name))

    def on_lease_moved(self, *, is_active: bool) -> None:
        """Let a standby guard the binds at once, in case no other controller takes over."""
        for ring in () if is_active else self._index.rings():
            if any(pod.service_binds for pod in self._index.pods(ring)):
                self._rounds.request(ring)
