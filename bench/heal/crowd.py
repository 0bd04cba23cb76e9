"""Compare many workloads that each have a ring with as many pods that share rings of three (part j)."""

import contextlib
from dataclasses import asdict, dataclass
from pathlib import Path
from statistics import median

from bench.heal.cost import STEADY_SECONDS, Cost, measured
from bench.heal.failover import leader_group, replace_leader, settle
from bench.heal.idle import Variant, idle_rings
from bench.report import Section, at_most
from bench.rings.scale import Scale
from testbed import ROOT
from testbed.rings.simulated import simulated
from testbed.services.product import tree_of

_MAX_COST_RATIO = 1.25
_NOISE_SECONDS = 0.1
"""The leader's label is polled this often."""

_COLUMNS = ("controller", "pods", "CPU %", "Pss MiB", "peak RSS", "start: CPU s", "new leader: median s", "worst s")
_NOTES = (
    "The API server, the webhook, and the controller are real. The kubelets and Supervisors are simulated.",
    f"CPU % is the share of one core over {STEADY_SECONDS:.0f} s in which nothing changes.",
    "Afterwards, a leader group of three starts beside these pods, and its leader is deleted in each round.",
)


@dataclass(frozen=True, slots=True)
class _Result:
    cost: Cost
    failover_seconds: list[float]


def measure(pods: int, rounds: int, commit: str, directory: Path) -> Section:
    """Measure today's controller, and that of a commit, each on its own control plane. `directory` must be empty."""
    today = _measure(ROOT, Scale(pods, pods), Variant(implicit=True), rounds, directory / "today")
    earlier = _measure(tree_of(commit), Scale(pods, pods // 3), Variant(), rounds, directory / "earlier")
    return _section(today, earlier, commit)


def _measure(tree: Path, scale: Scale, variant: Variant, rounds: int, directory: Path) -> _Result:
    directory.mkdir()
    with contextlib.ExitStack() as stack:
        installation, nodes = stack.enter_context(simulated(directory))
        rings = stack.enter_context(idle_rings(installation.cluster, scale, variant, directory, nodes=0))
        rings.prepare(tree)
        result = _Result(stack.enter_context(measured(rings, tree, "managed")), [])
        group = stack.enter_context(leader_group(installation, nodes))
        for _ in range(rounds):
            settle(group)
            result.failover_seconds.append(replace_leader(group))
        return result


def _section(today: _Result, earlier: _Result, commit: str) -> Section:
    section = Section("j", "what a ring for each workload costs", _COLUMNS, text_columns=2, notes=list(_NOTES))
    source, failover = f"{_MAX_COST_RATIO} times {commit}", median(earlier.failover_seconds) + _NOISE_SECONDS
    verdicts = [
        at_most("CPU", today.cost.cpu_percent, _MAX_COST_RATIO * earlier.cost.cpu_percent, " %", source),
        at_most("Pss", today.cost.proportional, _MAX_COST_RATIO * earlier.cost.proportional, " MiB", source),
        at_most("new leader", median(today.failover_seconds), failover, " s", commit),
    ]
    for name, result in (("working tree", today), (commit, earlier)):
        cost, seconds = result.cost, result.failover_seconds
        figures = (cost.cpu_percent, cost.proportional, cost.most, cost.start_seconds, median(seconds), max(seconds))
        cells = [name, str(cost.scale), *(f"{figure:.1f}" for figure in figures)]
        section.add(cells, verdicts if result is today else (), asdict(result))
    return section
