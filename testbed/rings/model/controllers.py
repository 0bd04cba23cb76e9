"""Run the real ring controller and its election as a process on a simulated node, with the settings of the chart."""

from collections.abc import Callable, Collection, Mapping
from dataclasses import replace
from functools import cache, partial
from typing import Any

from testbed.installation.manifests import install, named
from testbed.rings.model.apiserver import NAMESPACE, SHARED, ApiClient, Event
from testbed.rings.model.client import ModelClient, read_state
from testbed.rings.model.connections import CONNECT_SECONDS, IdleConnections, Link
from testbed.rings.model.runtime import VirtualInformer, VirtualQueue, VirtualTime
from testbed.supervisor.running.service import VolumeFault
from testbed.supervisor.running.supervisor import Supervisor
from webhook.cli.commands.controller import controller as command
from webhook.common.findings.model import FindingKind
from webhook.common.kube.election import LeaseElection
from webhook.common.names.rings import Ring
from webhook.controller.features import Rings, Runtime
from webhook.controller.manager import ControllerContext
from webhook.controller.metrics import ControllerMetrics
from webhook.controller.rounds.client import PING_SECONDS, RESPONSE_SECONDS
from webhook.controller.settings import ControllerSettings
from webhook.rings.core.pods import RingPod
from webhook.rings.gossip.reported import NO_FOCUS, Focus, ReportedState
from webhook.rings.gossip.rumors import Rumor
from webhook.rings.observation.client import ProbeError
from webhook.rings.rounds.observer import SILENCE_SECONDS

MAX_RECONCILE_SECONDS = 0.1
MAX_ROUND_SECONDS = 0.2
"""These stand for the time that requests take if none of them stalls or times out."""
MAX_SKEW_SECONDS = 2.0
"""The maximum difference between the clocks of a controller and of the API server."""

_metrics = cache(ControllerMetrics)
"""All controllers share their metrics, which are slow to create, and which the model does not read."""


@cache
def chart_settings() -> ControllerSettings:
    """Return the times with which the chart's default values run the controller."""
    pod = named(install(), "Deployment", "habitat-webhook-controller")["spec"]["template"]["spec"]
    values = command.make_context("controller", pod["containers"][0]["args"][1:]).params
    return ControllerSettings(**{name: value for name, value in values.items() if isinstance(value, float)})


class LinkClient(ModelClient):
    """A client whose probes and messages take a controller's link, where they may time out."""

    def __init__(self, link: Link, log: Callable[..., None], key_of: Callable[[RingPod], bytes | None]) -> None:
        super().__init__(link.nodes.supervisor_at, key_of)
        self.link = link
        self._log, self._sending = log, False
        self._parsed: dict[Supervisor, tuple[object, ReportedState]] = {}

    def connect(self, target: RingPod) -> Supervisor | ProbeError:
        is_message, self._sending = self._sending, False
        if not self.link.connect(target.address, is_message=is_message):
            return ProbeError.UNREACHABLE
        process = ProbeError.CLOSED if self.link.is_rejected(target.address) else super().connect(target)
        if isinstance(process, ProbeError) or not (process.hangs if is_message else process.is_stalled):
            return process
        self.link.time_out(
            CONNECT_SECONDS if is_message else RESPONSE_SECONDS
        )  # Its kernel has accepted the connection.
        return ProbeError.UNREACHABLE if is_message else ProbeError.SLOW

    def fetch_state(self, target: RingPod, focus: Focus = NO_FOCUS) -> ReportedState | ProbeError:
        """Parse a response only when it has changed, which saves a sixth of the time of a run."""
        process = self.connect(target)
        if isinstance(process, ProbeError):
            return process
        if self._parsed.get(process, (None,))[0] is not process.shown:
            self._parsed[process] = process.shown, read_state(process, focus)
        return self._parsed[process][1]

    def refuses_ports(self, target: RingPod, ports: Collection[int]) -> bool:
        """Return whether the service refuses connections, with or without its Supervisor. A timeout is no refusal."""
        if not self.link.connect(target.address, is_message=False):
            return False
        if self.link.losses.rejects_service_ports or self.link.is_rejected(target.address):
            return True
        pod = self.link.nodes.by_address.get(target.address)
        return not (pod and pod.process and pod.process.service.listens)

    def ping_redis(self, target: RingPod, port: int) -> ProbeError | None:
        link, address = self.link, target.address
        is_rejected = link.losses.rejects_service_ports or link.is_rejected(address)
        if not link.connect(address, is_message=False) or is_rejected:
            return ProbeError.UNREACHABLE
        pod = link.nodes.by_address.get(address)
        if not (pod and pod.running and pod.running.service.listens):
            return ProbeError.UNREACHABLE
        if pod.node not in link.nodes.stalled and pod.running.service.storage.fault is not VolumeFault.FROZEN:
            return None
        link.time_out(PING_SECONDS)
        return ProbeError.SLOW

    def can_send(self, target: RingPod) -> bool:
        return not target.key.present or self.key_of(target) is not None

    def send(self, target: RingPod, *rumors: Rumor) -> ProbeError | None:
        if not self.can_send(target):
            return ProbeError.KEY
        self._sending = True
        error = super().send(target, *rumors)
        self._log("debug", "not sent" if error else "sent", to=target.name, rumor=rumors[-1])
        return error


class _RoundWorkers:
    """Stands in for the threads and the sockets on which the real controller runs rounds."""

    def __init__(self, owner: Controller, process: Callable[[Ring], None], on_closed: Callable[[Ring], None]) -> None:
        self.queue = owner.new_queue(MAX_ROUND_SECONDS, process, connects=True)
        self.connections = IdleConnections(owner.link, SILENCE_SECONDS, on_closed)
        self.map_in_parallel = owner.link.in_parallel


class _Recorder:
    """Keeps Events until the API server can be reached. One that is about several objects is written once."""

    def __init__(self, link: Link) -> None:
        self._link = link
        self._pending: dict[tuple[str, str, str], None] = {}

    def event(self, regarding: Mapping[str, str], kind: FindingKind, note: str, **_: str) -> None:
        self._pending[kind.event_type, kind.code, note] = None

    def flush(self) -> None:
        if self._pending and self._link.reaches_api():
            server = self._link.nodes.server
            server.events += [Event(server.clock.now, *fields) for fields in self._pending]
            self._pending = {}


class Controller:
    """One controller process. `log` takes a level, a message, and fields, as the real logger does.

    The real controller logs an exception and continues. Here, it ends the run.
    """

    def __init__(self, link: Link, time: VirtualTime, log: Callable[..., None], *, gossip: bool) -> None:
        self.link, self.clock, self.random = link, link.nodes.clock, link.nodes.random
        self._time, self._log = time, log
        self.skew = self.random.uniform(-1, 1) * MAX_SKEW_SECONDS
        self.leading = self.connected = False
        self.watch_hangs = False
        """Whether its watches deliver nothing, although its other requests succeed."""
        self.lists_behind = 0.0
        """The age of the list of pods with which it begins to lead."""
        self.informers: dict[str, VirtualInformer] = {}
        self._queues: list[VirtualQueue] = []
        self._events = _Recorder(link)
        # With one writer, the writes to pods need no threads.
        self.settings = settings = replace(
            chart_settings(), shared_rings=",".join(SHARED), gossip="managed" if gossip else "none", workers=1
        )
        self.election = election = LeaseElection(
            ApiClient(link.nodes.server, link.reaches_api),
            NAMESPACE,
            settings.lease,
            f"{link.node}_{self.clock.now}",
            duration=settings.lease_duration,
            renew_deadline=settings.lease_renew,
            retry_period=settings.lease_retry,
            on_started_leading=self._on_started_leading,
            on_stopped_leading=self._on_stopped_leading,
            log=self.log,
        )
        api, metrics = ApiClient(link.nodes.server, link.reaches_api, link.wait_for_write), _metrics()
        context = ControllerContext(
            api,
            settings,
            NAMESPACE,
            lambda: link.is_up and election.leading,
            election.identity,
            metrics.exposition,
            self.log,
            lambda: election.vacant,
        )
        runtime = Runtime(
            informer=self._new_informer,
            queue=partial(self.new_queue, MAX_RECONCILE_SECONDS, self._reconcile),
            recorder=lambda _context, _name: self._events,
            gossip_client=lambda key_of, *_: LinkClient(link, self.log, key_of),
            round_workers=partial(_RoundWorkers, self),
        )
        self.rings = Rings(context, metrics, runtime)
        self._tick()

    def log(self, level: str, message: str, **fields: Any) -> None:
        if "exception" in fields:
            raise RuntimeError(message)
        self._log(level, message, **fields)

    def stop(self, *, releases_lease: bool = False) -> None:
        """End the process. It releases its Lease only if it has got SIGTERM."""
        if releases_lease:
            self.election._release()
        self.leading = self.link.is_up = False
        self.disconnect()
        for queue in self._queues:
            queue.shutdown()

    def connect(self, behind: float = 0.0) -> None:
        """Start the watches again. The list of pods is `behind` seconds stale."""
        self.connected = True
        for name, informer in self.informers.items():
            informer.connect(behind if name == "pods" else 0.0)

    def disconnect(self) -> None:
        self.connected = False
        for informer in self.informers.values():
            informer.disconnect()

    def knows_address(self, address: str, ring: Ring) -> bool:
        """Return whether the cache has a live pod of the ring at this address, whose container runs if it is stale."""
        pods = (pod for pod in self.informers["pods"].store.values() if pod.running_since or not self.watch_hangs)
        return any(pod.live and (pod.address, pod.ring) == (address, ring) for pod in pods)

    def new_queue(self, max_delay: float, process: Callable[[Ring], None], *, connects: bool = False) -> VirtualQueue:
        """Return a queue whose rings are processed in this controller's time. `connects` is that of `Link.run`."""

        def work(ring: Ring) -> None:
            self._time.skew.set(self.skew)
            process(ring)
            self._events.flush()

        queue = VirtualQueue(
            self.clock, self.random, max_delay, lambda ring: self.link.run(partial(work, ring), connects=connects)
        )
        self._queues.append(queue)
        return queue

    def _new_informer(self, *arguments: Any, name: str, **options: Any) -> VirtualInformer:
        self.informers[name] = VirtualInformer(self.link.nodes.server, self.random, *arguments, name=name, **options)
        return self.informers[name]

    def _reconcile(self, ring: Ring) -> None:
        self.rings.core.process(ring)

    def _tick(self) -> None:
        """Stall or restart the watches, and take one turn of `LeaseElection.run`."""
        if not self.link.is_up:
            return
        if self.connected != (self.link.reaches_api() and not self.watch_hangs):
            (self.disconnect if self.connected else self.connect)()
        self._events.flush()
        self.election._try_acquire_or_renew()
        self.election._notify()
        self.clock.after(self.random.uniform(0.8, 1.0) * self.settings.lease_retry, self._tick)

    def _on_started_leading(self) -> None:
        self.leading = True
        if self.lists_behind:
            self.connect(self.lists_behind)
            self.lists_behind = 0.0
        self.rings.core.on_started_leading()

    def _on_stopped_leading(self) -> None:
        self.leading = False
        self.rings.core.on_stopped_leading()
