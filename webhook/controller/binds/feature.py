"""Define the feature that watches the Services to which pods bind."""

from functools import partial

from webhook.common.names.rings import Ring, is_shared
from webhook.controller.core.controller import RingController
from webhook.controller.core.feature import Feature
from webhook.controller.rounds.feature import Rounds
from webhook.rings.binds.bound_services import BoundService, bound_service
from webhook.rings.binds.neighbors import Neighbors
from webhook.rings.core.pods import RingPod
from webhook.rings.core.service import MANAGED_BY


class Binds(Feature):
    def __init__(self, core: RingController, rounds: Rounds) -> None:
        self._index, self._rounds = core.context.index, rounds
        others = "!=".join(MANAGED_BY)
        self._services = core.watch("services", bound_service, self._on_service, name="bound services", labels=others)
        shared = partial(is_shared, core.context.settings.shared())
        self.neighbors = Neighbors(
            self.find_service, self._index.pods_in, self._index.consumers_in, shared, rounds.request
        )

    def find_service(self, namespace: str, name: str) -> BoundService | None:
        return self._services.get(f"{namespace}/{name}")

    def _on_service(self, old: BoundService | None, new: BoundService | None) -> None:
        if old != new and (current := new or old):
            consumers = self._index.using("Service", current.namespace, current.name)
            self._rounds.request(*consumers, *(self._rings_behind(new) if consumers else ()))

    def on_pod(self, old: RingPod | None, new: RingPod | None, rings: set[Ring]) -> None:
        """Read the exports of a new consumer's providers, and those of a pod that a Service may now select."""
        if new and old is None:
            for bind in (bind for bind in new.service_binds if bind.namespace == new.namespace):
                self._rounds.request(*self._rings_behind(self.find_service(bind.namespace, bind.service)))
        elif new and old and new.selectable != old.selectable and self._index.consumers_in(new.namespace):
            self._rounds.request(*rings)

    def _rings_behind(self, service: BoundService | None) -> set[Ring]:
        pods = self._index.pods_in(service.namespace) if service else ()
        return {pod.ring for pod in pods if pod.ring and service and service.may_lead_to(pod.namespace, pod.selectable)}

    def on_lease_moved(self, *, is_active: bool) -> None:
        """Let a standby guard the binds at once, in case no other controller takes over."""
        for ring in () if is_active else self._index.rings():
            pods = self._index.pods(ring)
            if any(pod.service_binds for pod in pods) or self.neighbors.consumers(pods):
                self._rounds.request(ring)
