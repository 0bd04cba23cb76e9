"""Publish what the rounds find on each ring's Service, or remove that if no rounds run."""

from webhook.common.names.rings import Ring
from webhook.controller.core.controller import RingController
from webhook.controller.core.feature import Feature, Steps
from webhook.controller.core.reconciliation import Reconciliation
from webhook.controller.healing.states import StateReconciler
from webhook.controller.metrics import ControllerMetrics
from webhook.controller.rounds.feature import Rounds
from webhook.rings.core import service
from webhook.rings.core.pods import RingPod


class Healing(Feature):
    def __init__(self, core: RingController, rounds: Rounds, metrics: ControllerMetrics) -> None:
        self.states = StateReconciler(core.reconciler.services, rounds.keys, metrics, rounds.request)
        self.crash_looping, self.not_listening = self.states.crash_looping, self.states.not_listening
        self.steps = Steps(last=[self.states.reconcile, lambda run: self._list_applied(run.ring)])
        self._core = core

    def clear(self) -> None:
        self.states.clear()

    def on_lease_moved(self, *, is_active: bool) -> None:
        """Restore the list before its first write, because a drain replaces pods while the controller moves."""
        for ring in self._core.reconciler.services.rings() if is_active else ():
            self._list_applied(ring)

    def _list_applied(self, ring: Ring) -> None:
        self._core.keyless.put_applied(ring, [summary.group for summary in self.states.health(ring).applied])


class HealingOff(Feature):
    """Removes the state that an earlier controller has published, because `status` would take it for current."""

    def __init__(self, core: RingController) -> None:
        self._services = core.reconciler.services
        self.steps = Steps(last=[self._remove_state])

    def crash_looping(self) -> list[RingPod]:
        return []

    not_listening = crash_looping

    def _remove_state(self, run: Reconciliation) -> None:
        def remove() -> None:
            self._services.annotate(run.ring, dict.fromkeys((service.RING_STATE, service.SERVICE_STATE), ""))

        if run.active:
            run.attempt("state", remove)
