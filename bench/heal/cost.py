"""Measure what idle rings cost the controller, with and without probing their Supervisors (part g)."""

import contextlib
import itertools
import math
from collections.abc import Iterator, Sequence
from dataclasses import asdict, dataclass, replace
from pathlib import Path

from bench import targets
from bench.errors import BenchError
from bench.heal.idle import IdleRings, Variant, idle_rings
from bench.process import CpuClock, memory, peak_memory
from bench.report import Section, at_most
from bench.rings.scale import Scale
from testbed import ROOT
from testbed.controlplane.cluster import ControlPlane
from testbed.installation import audit
from testbed.installation.manifests import as_text
from testbed.installation.rights import PLAIN, shipped, with_loopback
from testbed.kubelet.api import KubeletClient
from testbed.kubelet.registration import Registration
from testbed.rings.installation import USER
from testbed.services.product import tree_of

STEADY_SECONDS = 100.0
"""The measurement covers one whole sweep of 1,000 rings, because rings that start together are probed together."""

_SETTLE_SECONDS = 30.0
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
        cluster = stack.enter_context(ControlPlane(nodes=0, apiserver_flags=audit.flags(directory, USER)))
        # The nodes run no pods. `pods.run` writes the status that a kubelet would report.
        stack.enter_context(Registration(KubeletClient.of(cluster.access), scale.nodes))
        cluster.apply(as_text(with_loopback(shipped(*PLAIN))))
        rings = stack.enter_context(idle_rings(cluster, scale, variant, directory, nodes=scale.nodes))
        rings.prepare(ROOT)
        with measured(rings, ROOT, "managed") as cost:
            if variant.discovery:
                return [replace(cost, gossip=f"managed, discovery {variant.discovery}")]
        tree, gossip = (tree_of(variant.commit), "managed") if variant.commit else (ROOT, "none")
        with measured(rings, tree, gossip) as other:
            return [cost, replace(other, gossip=f"{gossip}, {variant.commit}" if variant.commit else gossip)]


@contextlib.contextmanager
def measured(rings: IdleRings, tree: Path, gossip: str) -> Iterator[Cost]:
    """Start the controller of a source tree, wait until it knows all rings, measure it, and leave it running."""
    gateway, scale = rings.gateway, rings.scale
    rings.progress.label = f"pods: {scale}, --gossip={gossip}"
    gateway.requests_by_path.clear()
    gateway.late = 0
    expected, before = scale.pods if gossip == "managed" else 0, rings.count_requests()
    with rings.controller(tree, gossip) as process:
        rings.wait("every Supervisor to be probed", lambda: gateway.requests_by_path["/services"] >= expected)
        # A controller checks the key of each ring when it starts.
        rings.wait("every ring to be reconciled", lambda: rings.count_requests() - before >= scale.rings)
        rings.wait_until_idle()
        rings.sleep(_SETTLE_SECONDS)
        requests, probes, clock = rings.count_requests(), gateway.requests_by_path.total(), CpuClock(process.pid)
        rings.sleep(STEADY_SECONDS)
        cpu_seconds, usage = clock.seconds(), memory(process.pid)
        if messages := process.metric("gossip_messages_total"):
            raise BenchError(f"the controller sent {messages:.0f} gossip messages, although no ring needed a repair")
        yield Cost(
            scale=scale,
            gossip=gossip,
            cpu_percent=100 * cpu_seconds / STEADY_SECONDS,
            proportional=usage.proportional or math.nan,
            resident=usage.resident,
            most=peak_memory(process.pid),
            questions=(gateway.requests_by_path.total() - probes) / STEADY_SECONDS,
            requests=rings.count_requests() - requests,
            start_seconds=clock.start_seconds,
            late=gateway.late,
        )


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
