"""Check many histories, or tell the story of one. The exit code is 1 if a rule is broken."""

import argparse
import multiprocessing
import sys
import time
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence

from testbed.rings.faults.history import History, generate
from testbed.rings.faults.runner import Outcome, Run, prepare_process, shrink
from testbed.rings.faults.story import Timeline, describe
from testbed.rings.faults.verdict import EXEMPTIONS, Rule

_PROGRESS_HISTORIES = 500


def _parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="python -m testbed.rings.faults", description=__doc__)
    parser.add_argument("--seed", type=int, default=0, help="the seed of the history, or of the first one")
    parser.add_argument("--histories", type=int, help="check this many histories, and print a summary")
    parser.add_argument("--jobs", type=int, default=1, help="the number of processes")
    parser.add_argument("--rule", type=Rule, choices=list(Rule), help="shrink for this rule, or stop only for it")
    parser.add_argument("--stop", action="store_true", help="stop at the first history that fails")
    parser.add_argument("--no-shrink", action="store_true", help="tell the history as it was generated")
    return parser.parse_args()


def tell(history: History, rule: Rule | None, *, shrinks: bool) -> bool:
    """Print the story of a history, shrunk if it fails. Return whether it passes."""
    violations = Run(history).play().violations
    rule = rule or next(iter(violations), None)
    if shrinks and rule in violations:
        history = shrink(history, rule)
    timeline = Timeline()
    outcome = Run(history, timeline).play()
    print(*timeline.lines, "", f"Seed {history.seed}: {describe(history)}", sep="\n")
    for heading, causes in EXEMPTIONS.items():
        for cause in filter(outcome.exemptions.get, causes):
            print(f"{heading}: {outcome.exemptions[cause]} ({cause.value})")
    print(*outcome.violations.values(), sep="\n")
    return not violations


def _check(history: History) -> tuple[int, Outcome, float]:
    started_at = time.process_time()
    return history.seed, Run(history).play(), time.process_time() - started_at


def _check_all(histories: Sequence[History], jobs: int) -> Iterator[tuple[int, Outcome, float]]:
    if jobs == 1:
        yield from map(_check, histories)
    else:
        with multiprocessing.get_context("fork").Pool(jobs) as pool:
            yield from pool.imap(_check, histories, chunksize=10)


def summarize(histories: Sequence[History], jobs: int, stop_for: set[Rule]) -> bool:
    """Check histories, and print each failure at once, and a summary at the end. Return whether all pass."""
    outcomes: dict[int, Outcome] = {}
    seconds = 0.0
    for seed, outcome, cpu_seconds in _check_all(histories, jobs):
        outcomes[seed], seconds = outcome, seconds + cpu_seconds
        for violation in outcome.violations.values():
            print(f"Seed {seed}: {violation}", flush=True)
        if not stop_for.isdisjoint(outcome.violations):
            break
        if len(outcomes) % _PROGRESS_HISTORIES == 0:
            print(f"{len(outcomes)} of {len(histories)} histories are checked.", file=sys.stderr)
    failed = [seed for seed, outcome in outcomes.items() if outcome.violations]
    if outcomes:
        print(*summary(outcomes), f"Each history took {seconds / len(outcomes):.3f} s of CPU time.", sep="\n")
    print(f"{len(failed)} of {len(outcomes)} histories failed.")
    if failed:
        print(f"To read the first failure, run: python -m testbed.rings.faults --seed {failed[0]}")
    return not failed


def summary(outcomes: Mapping[int, Outcome]) -> Iterator[str]:
    """Yield the lines that count what has happened in some histories, which are given by their seeds."""
    results = outcomes.values()
    yield "Histories with:"
    reached = Counter(name for outcome in results for name in outcome.reached)
    yield from (f"{count:7}  {name}" for name, count in sorted(reached.items()))
    term_raises = sum(outcome.term_raises for outcome in results) / len(results)
    yield f"The controllers raised the term of a member {term_raises:.1f} times per history."
    lost = [outcome.lost_writes for outcome in results if outcome.lost_writes]
    yield f"{sum(lost)} acknowledged writes were lost, in {len(lost)} of {len(results)} histories."
    for heading, causes in EXEMPTIONS.items():
        yield f"{heading}, and the histories that had them:"
        for cause in causes:
            counts = [outcome.exemptions[cause] for outcome in results if cause in outcome.exemptions]
            yield f"{sum(counts):7}{len(counts):6}  {cause.value}"
    yield _distribution("Longest pause of writes", {seed: o.longest_pause for seed, o in outcomes.items()})
    yield _distribution("First write after the last fault", {seed: o.recovery_seconds for seed, o in outcomes.items()})


def _distribution(heading: str, seconds: Mapping[int, float]) -> str:
    seeds = sorted(seconds, key=seconds.get)
    percentiles = ", ".join(f"p{rank} {seconds[seeds[len(seeds) * rank // 100]]:.1f} s" for rank in (50, 90, 99))
    return f"{heading}: {percentiles}, maximum {seconds[seeds[-1]]:.1f} s (seed {seeds[-1]})"


def main() -> int:
    arguments = _parse_arguments()
    prepare_process()
    seeds = range(arguments.seed, arguments.seed + (1 if arguments.histories is None else arguments.histories))
    histories = [generate(seed) for seed in seeds]
    if arguments.histories is None:
        return int(not tell(histories[0], arguments.rule, shrinks=not arguments.no_shrink))
    stop_for = set() if not arguments.stop else {arguments.rule} if arguments.rule else set(Rule)
    return int(not summarize(histories, arguments.jobs, stop_for))


if __name__ == "__main__":
    sys.exit(main())
