"""Measure what idle rings cost the controller, with and without probing their Supervisors (part g)."""

import contextlib
import itertools
import math
import time
from collections.abc import Callable, Collection, Iterator, Sequence
from dataclasses import asdict, dataclass, replace
from pathlib import Path

from bench import targets
from bench.errors import BenchError
from bench.heal import pods
from bench.heal.gateway import BIND, BOUND_HOST, BOUND_PORT, Gateway
from bench.heal.gossip_port import GossipPort
from bench.process import CpuClock, memory, peak_memory
from bench.report import Section, at_most
from bench.rings.scale import NAMESPACE as POD_NAMESPACE
from bench.rings.scale import Scale, injected
from testbed.controlplane.cluster import ControlPlane
from testbed.controlplane.progress import Progress
from testbed.installation import audit
from testbed.installation.manifests import as_text
from testbed.installation.rights import PLAIN, shipped, with_loopback
from testbed.kubelet.api import KubeletClient
from testbed.kubelet.registration import Registration
from testbed.processes.controller import ControllerProcess, controller
from testbed.processes.inpod import InPod
from testbed.rings.installation import ACCOUNT, NAMESPACE, USER
from testbed.services.product import tree_of
from webhook.common.kube.client import Client
from webhook.rings.core.pod_parser import ring_pod

STEADY_SECONDS = 100.0
"""The measurement covers one whole sweep of 1,000 rings, because rings that start together are probed together."""

_SETTLE_SECONDS = 30.0
_QUIET_SECONDS = 10.0
"""The controller counts as idle after this long without a request to the API server."""

_TIMEOUT_SECONDS = 900.0
_POLL_SECONDS = 0.5
_MB_PER_MIB = 1.048576
"""The number of megabytes in a mebibyte."""

_COLUMNS = ("pods", "--gossip", "CPU %", "Pss MiB", "RSS", "peak RSS", "probes/s", "API requests", "start: CPU s")
_NOTES = (
    f"CPU % is the share of one core over {STEADY_SECONDS:.0f} s in which nothing changes. RSS is in MiB.",
    "One listener responds to the probes of all Supervisors, with responses of realistic size (1.4 KB per member).",
    "API requests are the controller's entries in the audit log for that period, without its watches and its Lease.",
    "start is the CPU time that a new controller needs to list all pods and identify every Supervisor.",
)


@dataclass(frozen=True, slots=True)
class Cost:
    """The cost of one controller. The names of the fields are keys of the JSON output."""

    scale: Scale
    gossip: str
    cpu_percent: float
    proportional: float
    """The proportional set size (Pss) in MiB."""
    resident: float
    """The resident set size (RSS) in MiB."""
    most: float
    """The peak RSS in MiB."""
    questions: float
    """The number of probes per second."""
    requests: int
    """The number of API requests, without watches and those for the Lease."""
    start_seconds: float
    """The CPU time that the controller used before the measured period."""
    late: int
    """The number of responses that came after the controller had timed out."""


@dataclass(frozen=True, slots=True)
class Variant:
    """How the rings differ from young ones without binds, and what the controller is compared with."""

    former_members: int = 0
    """The first ring has this many."""
    consumers: bool = False
    """Whether each pod binds to a Service."""
    commit: str = ""
    """The commit whose controller is measured instead of one with --gossip=none."""
    discovery: str = ""
    """If this is set, the pods are standalone and have this discovery, and only one controller is measured."""

    @property
    def annotations(self) -> dict[str, str]:
        standalone = {"discovery": self.discovery, "topology": "standalone"} if self.discovery else {}
        return standalone | ({"bind": str(BIND)} if self.consumers else {})


WITH_AND_WITHOUT_PEERS = tuple(Variant(consumers=True, discovery=discovery) for discovery in ("services", "managed"))


def measure(scales: Sequence[Scale], directory: Path, variants: Sequence[Variant]) -> Section:
    """Measure each scale and variant on its own control plane. `directory` must be empty."""
    costs = []
    for number, (scale, variant) in enumerate(itertools.product(scales, variants)):
        scale_directory = directory / str(number)
        scale_directory.mkdir()
        costs += _measure_scale(scale, scale_directory, variant)
    return section(costs)


def _measure_scale(scale: Scale, directory: Path, variant: Variant) -> list[Cost]:
    with contextlib.ExitStack() as stack:
        gossip_port = stack.enter_context(GossipPort())
        gateway = stack.enter_context(Gateway(gossip_port.port, gossip_port.recipients))
        cluster = stack.enter_context(ControlPlane(nodes=0, apiserver_flags=audit.flags(directory, USER)))
        # The nodes run no pods. `pods.run` writes the status that a kubelet would report.
        stack.enter_context(Registration(KubeletClient.of(cluster.access), scale.nodes))
        cluster.apply(as_text(with_loopback(shipped(*PLAIN))))
        progress = stack.enter_context(Progress(f"pods: {scale}"))
        client = stack.enter_context(
            contextlib.closing(Client.connect(cluster.kubeconfig, user_agent="bench", connections=pods.CONCURRENCY))
        )
        binds: dict[str, str] = {}
        created = pods.run(client, scale, port=gateway.port, gossip_port=gossip_port.port, **variant.annotations)
        for count, (address, uid) in enumerate(created, 1):
            binds |= {address: BIND.group(uid)} if variant.consumers else {}
            progress.label = f"pods: {count:,} of {scale}"
            progress.tick()
        spec = {"type": "ExternalName", "externalName": BOUND_HOST, "ports": [{"port": BOUND_PORT}]}
        client.create(
            f"/api/v1/namespaces/{POD_NAMESPACE}/services", {"metadata": {"name": BIND.service}, "spec": spec}
        )
        group, (first, *others) = ring_pod(injected("any", "any")).service_group, pods.rings(scale).values()
        if variant.discovery == "services":
            first, *others = ([address] for addresses in (first, *others) for address in addresses)
        gateway.add_rings(group, [first], variant.former_members, binds)
        gateway.add_rings(group, others, binds=binds)
        environment = _Environment(
            scale, gateway, directory, InPod(directory / "serviceaccount", cluster, NAMESPACE, ACCOUNT), progress
        )
        _prepare(environment)
        cost = _measure_controller("managed", environment)
        if variant.discovery:
            return [replace(cost, gossip=f"managed, discovery {variant.discovery}")]
        if not variant.commit:
            return [cost, _measure_controller("none", environment)]
        earlier = InPod(directory / variant.commit, cluster, NAMESPACE, ACCOUNT, tree_of(variant.commit))
        environment = replace(environment, pod=earlier)
        return [
            cost,
            replace(_measure_controller("managed", environment, "earlier"), gossip=f"managed, {variant.commit}"),
        ]


@dataclass(frozen=True, slots=True)
class _Environment:
    """The cluster of one scale."""

    scale: Scale
    gateway: Gateway
    directory: Path
    """The directory that contains the audit log."""
    pod: InPod
    """The environment in which the controller runs."""
    progress: Progress


@contextlib.contextmanager
def _leading(environment: _Environment, name: str, gossip: str) -> Iterator[ControllerProcess]:
    with controller(environment.directory / name, environment.pod, f"--gossip={gossip}") as process:
        _wait("the controller to lead", lambda: process.leads, environment.progress)
        yield process


def _prepare(environment: _Environment) -> None:
    """Let a controller write the Service, the key, and the state of each ring, so that this work is not measured."""
    environment.progress.label = f"pods: {environment.scale}, their Services and keys"
    with _leading(environment, "prepare", "managed"):
        _wait_until_idle(environment)


def _wait_until_idle(environment: _Environment) -> None:
    """Wait until the controller has stopped writing pods and Services. Leases, Events, and key checks never stop."""
    requests = -1
    while requests != (requests := _count_requests(environment, excluding=("leases", "events", "secrets"))):
        _sleep(_QUIET_SECONDS, environment.progress)


def _measure_controller(gossip: str, environment: _Environment, name: str = "") -> Cost:
    """Start a controller, wait until it knows all rings, and measure it."""
    environment.progress.label = f"pods: {environment.scale}, --gossip={gossip}"
    environment.gateway.requests_by_path.clear()
    environment.gateway.late = 0
    expected = environment.scale.pods if gossip == "managed" else 0
    before = _count_requests(environment)
    with _leading(environment, name or gossip, gossip) as process:
        _wait(
            "every Supervisor to be probed",
            lambda: environment.gateway.requests_by_path["/services"] >= expected,
            environment.progress,
        )
        # A controller checks the key of each ring when it starts.
        _wait(
            "every ring to be reconciled",
            lambda: _count_requests(environment) - before >= environment.scale.rings,
            environment.progress,
        )
        _wait_until_idle(environment)
        _sleep(_SETTLE_SECONDS, environment.progress)
        requests, probes, clock = (
            _count_requests(environment),
            environment.gateway.requests_by_path.total(),
            CpuClock(process.pid),
        )
        _sleep(STEADY_SECONDS, environment.progress)
        cpu_seconds, usage = clock.seconds(), memory(process.pid)
        if messages := process.metric("gossip_messages_total"):
            raise BenchError(f"the controller sent {messages:.0f} gossip messages, although no ring needed a repair")
        return Cost(
            scale=environment.scale,
            gossip=gossip,
            cpu_percent=100 * cpu_seconds / STEADY_SECONDS,
            proportional=usage.proportional or math.nan,
            resident=usage.resident,
            most=peak_memory(process.pid),
            questions=(environment.gateway.requests_by_path.total() - probes) / STEADY_SECONDS,
            requests=_count_requests(environment) - requests,
            start_seconds=clock.start_seconds,
            late=environment.gateway.late,
        )


def _count_requests(environment: _Environment, *, excluding: Collection[str] = ("leases",)) -> int:
    """Return the number of API requests that controllers have made, without watches and some resources."""
    calls = audit.calls(environment.directory, USER)
    return sum(call.verb != "watch" and call.resource not in excluding for call in calls)


def _wait(description: str, done: Callable[[], bool], progress: Progress) -> None:
    deadline = time.monotonic() + _TIMEOUT_SECONDS
    while not done():
        if time.monotonic() > deadline:
            raise BenchError(f"timed out after {_TIMEOUT_SECONDS:.0f} s waiting for {description}")
        progress.tick()
        time.sleep(_POLL_SECONDS)


def _sleep(seconds: float, progress: Progress) -> None:
    deadline = time.monotonic() + seconds
    while (remaining := deadline - time.monotonic()) > 0:
        progress.tick()
        time.sleep(min(_POLL_SECONDS, remaining))


def section(costs: Sequence[Cost]) -> Section:
    """Return the table. For each scale, `costs` has the result with gossip and then the one to compare with."""
    result = Section("g", "what idle rings cost", _COLUMNS, text_columns=2)
    result.notes = list(_NOTES)
    if late := sum(cost.late for cost in costs):
        result.notes.append(f"This machine was so busy that {late} probes timed out and were repeated.")
    for cost in costs:
        figures = (
            f"{cost.cpu_percent:.1f}",
            f"{cost.proportional:.0f}",
            f"{cost.resident:.0f}",
            f"{cost.most:.0f}",
            f"{cost.questions:.1f}",
            str(cost.requests),
            f"{cost.start_seconds:.1f}",
        )
        label = f"pods: {cost.scale}"
        verdicts = [
            at_most(f"{label}: CPU in steady state", cost.cpu_percent, targets.STEADY_CPU_PERCENT, " %"),
            at_most(f"{label}: peak RSS", cost.most * _MB_PER_MIB, targets.CONTROLLER_MB, " MB"),
        ]
        if cost.scale.pods == targets.CONTROLLER_PODS:
            verdicts.append(at_most(f"{label}: Pss", cost.proportional, targets.CONTROLLER_MIB, " MiB"))
        result.add([str(cost.scale), cost.gossip, *figures], verdicts if cost.gossip == "managed" else (), asdict(cost))
    return result
