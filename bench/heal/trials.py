"""Measure how long rings take to become whole again, with gossip and with peer lists alone (part f)."""

import contextlib
import math
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from statistics import median_low

from bench.errors import BenchError
from bench.report import Section, at_most
from testbed.controlplane.progress import Progress
from testbed.rings import trials
from testbed.rings.installation import Installation
from testbed.rings.observing import leading
from testbed.rings.simulated import simulated
from testbed.rings.trials import TIMEOUT, Outcome, Ring
from testbed.simulation.nodes import SupervisorNodes

CONCURRENCY = 5
"""The number of rings that go through a trial in parallel."""

DESIGNS = ("managed", "none")
"""The values of --gossip that are compared."""


@dataclass(frozen=True, slots=True)
class Trial:
    """One disruption of a ring."""

    name: str
    """The label of its row, which says what is done and which interval is measured."""
    size: int
    """The initial number of pods."""
    run: Callable[[Ring], Outcome]
    limit: float
    """The target for the slowest ring, in seconds."""


TRIALS = (
    Trial("six pods, cut in halves for 60 s: from the end of the cut to one ring", 6, trials.partition, 20),
    Trial(
        "leader group scaled from 3 to 6 after a re-election: all ready",
        3,
        partial(trials.scale_after_reelection, replicas=6),
        15,
    ),
    Trial("rolling restart of a leader group of six: all ready", 6, trials.rolling_restart, 60),
    Trial("leader of six killed (−9): the others follow the next one", 6, trials.leader_killed, 4),
    Trial("fourth pod of a leader group: from its address to ready in its ring", 3, trials.arrival, 4),
)

_COLUMNS = ("trial", "median s", "worst s", "lists alone: median s", "worst s")
_NOTES = (
    "The API server, the webhook, and the controller with its permissions are real. Probes and messages use sockets.",
    "Kubelets and Supervisors are simulated. The Supervisor model is tested against observations of real ones.",
    "A kubelet takes 0.5 s to assign an address, 0.3 s to report a change, and 1 s to restart a container.",
    f"The columns for lists alone use --gossip=none. A ring that did not heal within {TIMEOUT:.0f} s counts as never.",
)


def measure(rounds: int, directory: Path, former_members: int = 0) -> Section:
    """Run each trial `rounds` times on several rings. `directory` must be empty."""
    with contextlib.ExitStack() as stack:
        rings, nodes = stack.enter_context(simulated(directory))
        progress = stack.enter_context(Progress("rings that heal"))
        outcomes = {design: _run_trials(design, rounds, rings, nodes, progress, former_members) for design in DESIGNS}
    return section(outcomes)


def _run_trials(
    design: str, rounds: int, rings: Installation, nodes: SupervisorNodes, progress: Progress, former_members: int
) -> dict[str, list[Outcome]]:
    """Run all trials with one value of --gossip, and return the outcomes by the name of the trial."""
    outcomes = {}
    with leading(rings, f"--gossip={design}"):
        for trial in TRIALS:
            progress.label = f"--gossip={design}, {trial.name}"
            progress.tick()
            outcomes[trial.name] = [
                outcome for _ in range(rounds) for outcome in _run_trial(trial, rings, nodes, former_members)
            ]
    return outcomes


def _run_trial(trial: Trial, rings: Installation, nodes: SupervisorNodes, former_members: int) -> Sequence[Outcome]:
    with _groups(trial.size, rings, nodes) as groups:
        for group in groups:
            group.make_old(former_members)
        return trials.at_once(trial.run, groups)


@contextlib.contextmanager
def _groups(size: int, rings: Installation, nodes: SupervisorNodes) -> Iterator[list[Ring]]:
    """Start leader groups in a new namespace, and yield them once they are whole."""
    with rings.namespace() as namespace:
        groups = [Ring(rings, nodes, namespace, f"redis-{n}") for n in range(CONCURRENCY)]
        for outcome in trials.at_once(partial(Ring.start, replicas=size, topology="leader"), groups):
            if not outcome.healed:
                raise BenchError(f"a ring did not come up before the trial: {'; '.join(outcome.problems)}")
        yield groups


def section(outcomes: dict[str, dict[str, list[Outcome]]]) -> Section:
    """Return the table for the outcomes, which are keyed by design and then by trial."""
    rings = len(outcomes[DESIGNS[0]][TRIALS[0].name])
    result = Section("f", f"how fast rings heal: {rings} rings in each trial", _COLUMNS, text_columns=1)
    result.notes = list(_NOTES)
    for trial in TRIALS:
        seconds = {design: [_seconds(outcome) for outcome in outcomes[design][trial.name]] for design in DESIGNS}
        cells = [cell for design in DESIGNS for cell in _cells(seconds[design])]
        verdict = at_most(trial.name, max(seconds["managed"]), trial.limit, " s")
        data = {
            design: [outcome.seconds if outcome.healed else None for outcome in outcomes[design][trial.name]]
            for design in DESIGNS
        }
        result.add([trial.name, *cells], [verdict], {"trial": trial.name} | data)
    return result


def _seconds(outcome: Outcome) -> float:
    return outcome.seconds if outcome.healed else math.inf


def _cells(seconds: Sequence[float]) -> tuple[str, str]:
    """Return the cells for the median and the worst time. The latter says how many rings never healed."""
    never = seconds.count(math.inf)
    median, worst = (f"{value:.1f}" if value < math.inf else "never" for value in (median_low(seconds), max(seconds)))
    return median, worst + (f" ({never} of {len(seconds)})" if never else "")
