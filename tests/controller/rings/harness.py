"""Run the real ring controller against an API server in memory. Tests call it directly instead of starting threads."""

import time
from typing import Any, NamedTuple

from testbed.rings.model.pods import RING
from testbed.servers.apiserver import Call, FakeApiServer
from tests.common.kube.conftest import CapturedLog
from webhook.common.kube.queue import WorkQueue
from webhook.common.names.rings import Ring
from webhook.controller.core.reconciliation import Reconciliation
from webhook.controller.features import Rings, Runtime
from webhook.controller.manager import ControllerContext
from webhook.controller.metrics import ControllerMetrics
from webhook.controller.settings import ControllerSettings
from webhook.rings.core import service
from webhook.rings.core.pods import RingPod

Object = dict[str, Any]


class Api(FakeApiServer):
    """Adds shortcuts for the Services of rings."""

    def serve(self, call: Call) -> Any:
        """Accept patches of pods and workloads that are not stored, because tests describe them only as RingPods."""
        if call.verb == "patch" and call.key not in self.objects[call.resource]:
            return {} if call.resource == "pods" else {"metadata": {"uid": "1"}}
        assert (call.verb, call.resource) != ("delete", "services") or call.body["preconditions"]["uid"]
        return super().serve(call)

    def add_service(self, ring: Ring, annotations: dict[str, str] | None = None) -> Object:
        created = self.objects["services"][f"{ring.namespace}/{ring.service}"] = service.desired_service(ring)
        created["metadata"] |= {"uid": "1", "annotations": annotations or {}}
        return created

    def annotation(self, ring: Ring, name: str) -> str | None:
        return self.objects["services"][f"{ring.namespace}/{ring.service}"]["metadata"]["annotations"].get(name)


class Event(NamedTuple):
    """An Event that the controller has emitted. `regarding` is the kind of its object."""

    regarding: str
    kind: str
    reason: str
    note: str
    action: str = ""


class Harness:
    """A controller that leads.

    Pass the `api` of an earlier harness to simulate a restart, or a real client. Keywords are ControllerSettings.
    """

    def __init__(self, api: Any = None, **settings: Any) -> None:
        self.api, self.leading = Api() if api is None else api, True
        self.client = self.api.client() if isinstance(self.api, Api) else self.api
        self.events: list[Event] = []
        self.metrics, self.log = ControllerMetrics(), CapturedLog()
        controller_settings = ControllerSettings(shared_rings="shared.infra", **settings)
        context = ControllerContext(
            self.client,
            controller_settings,
            "habitat-webhook",
            lambda: self.leading,
            "one",
            self.metrics.exposition,
            self.log,
        )
        self.queue = WorkQueue(lambda ring: ring.namespace, clock=time.monotonic)
        self.rings = Rings(context, self.metrics, Runtime(queue=lambda: self.queue))
        self.controller = self.rings.core
        self.controller.context.events.event = lambda regarding, kind, note, action="": self.events.append(
            Event(regarding["kind"], kind.event_type, kind.code, note, action)
        )
        self.controller._leading.set()
        self.reconciler = self.controller.reconciler

    def watch(self, *pods: RingPod, ring: Ring = RING) -> None:
        """Make the watches report exactly these pods for a ring, and the current Services."""
        for old in self.controller._index.pods(ring):
            if old.uid not in {pod.uid for pod in pods}:
                self.controller._on_pod(old, None)
        for pod in pods:
            self.controller._on_pod(None, pod)
        self.reconciler.services.store = {k: v for k, v in self.api.objects["services"].items() if service.is_ours(v)}

    def reconcile(self, *pods: RingPod, ring: Ring = RING) -> Reconciliation:
        """Report these pods, and reconcile their ring once."""
        ring = self.controller._index.ring_of(pods[0]) if pods else ring
        self.watch(*pods, ring=ring)
        return self.reconciler.reconcile(ring)

    def metric(self, name: str, **labels: str) -> float | None:
        return self.metrics.exposition.registry.get_sample_value(f"habitat_webhook_{name}", labels)

    def service_events(self) -> list[Event]:
        """Return the Events on Services, except those about their creation."""
        return [event for event in self.events if event.regarding == "Service" and event.reason != "RingFormed"]
