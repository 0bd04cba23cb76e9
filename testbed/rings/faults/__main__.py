"""Check many histories, or tell the story of one. The exit code is 1 if a rule is broken."""

from __future__ import annotations

import argparse
import multiprocessing
import sys
import time
from collections import Counter
from collections.abc import Iterator

from testbed.rings.faults.history import generate
from testbed.rings.faults.judge.verdict import Excuse, Rule
from testbed.rings.faults.runner import Outcome, Run, prepare_process, shrink
from testbed.rings.faults.story import Timeline, describe

_SEEDS_SHOWN = 8
_PROGRESS_HISTORIES = 1000


def _parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="python -m testbed.rings.faults", description=__doc__)
    parser.add_argument("--seed", type=int, default=0, help="the seed of the history, or of the first one")
    parser.add_argument("--histories", type=int, help="check this many histories, and print a summary")
    parser.add_argument("--jobs", type=int, default=1, help="the number of processes")
    parser.add_argument("--rule", type=Rule, choices=list(Rule), help="shrink for this rule, or stop only for it")
    parser.add_argument("--stop", action="store_true", help="stop at the first history that fails")
    parser.add_argument("--no-shrink", action="store_true", help="tell the history as it was generated")
    return parser.parse_args()


def tell(seed: int, rule: Rule | None, *, shrinks: bool) -> bool:
    """Print the story of a history, shrunk if it fails. Return whether it passes."""
    history = generate(seed)
    violations = Run(history).play().violations
    rule = rule or next(iter(violations), None)
    if shrinks and rule in violations:
        history = shrink(history, rule)
    timeline = Timeline()
    outcome = Run(history, timeline).play()
    print(*timeline.lines, "", f"Seed {seed}: {describe(history)}", sep="\n")
    for violation in outcome.violations.values():
        print(f"At {violation.time:.2f} s, {violation.rule} is broken: {violation.text}")
    return not violations


def _check(seed: int) -> tuple[int, Outcome, float]:
    started_at = time.process_time()
    return seed, Run(generate(seed)).play(), time.process_time() - started_at


def _check_all(seeds: range, jobs: int) -> Iterator[tuple[int, Outcome, float]]:
    if jobs == 1:
        yield from map(_check, seeds)
    else:
        with multiprocessing.get_context("fork").Pool(jobs) as pool:
            yield from pool.imap(_check, seeds, chunksize=10)


def summarize(seeds: range, jobs: int, stop_for: set[Rule]) -> bool:
    """Check histories, and print how many broke each rule. Return whether all pass."""
    failures: dict[Rule, list[int]] = {rule: [] for rule in Rule}
    excuses: Counter[Excuse] = Counter()
    reached: Counter[str] = Counter()
    failed, checked, seconds, excused, term_raises = [], 0, 0.0, 0, 0
    for seed, outcome, cpu_seconds in _check_all(seeds, jobs):
        checked, seconds = checked + 1, seconds + cpu_seconds
        excuses.update(outcome.excuses)
        reached.update(outcome.reached)
        excused, term_raises = excused + bool(outcome.excuses), term_raises + outcome.term_raises
        failed += [seed] if outcome.violations else []
        for rule in outcome.violations:
            failures[rule].append(seed)
        if not stop_for.isdisjoint(outcome.violations):
            break
        if checked % _PROGRESS_HISTORIES == 0:
            print(f"{checked} histories, {len(failed)} failed: {failed[-_SEEDS_SHOWN:]}", file=sys.stderr)
    print(f"{len(failed)} of {checked} histories failed. Each took {seconds / max(1, checked):.3f} s of CPU time.")
    for rule, its_seeds in failures.items():
        first = f"seeds {' '.join(map(str, its_seeds[:_SEEDS_SHOWN]))}" if its_seeds else ""
        print(f"{len(its_seeds):7}  {rule:<36}{first}".rstrip())
    print(f"The controllers raised the term of a member {term_raises / max(1, checked):.1f} times per history.")
    print("Histories with:", *(f"{count:7}  {name}" for name, count in sorted(reached.items())), sep="\n")
    print(f"{excused} histories had a case that is not protected:")
    for excuse in Excuse:
        print(f"{excuses[excuse]:7}  {excuse}")
    if failed:
        print(f"To read the first failure, run: python -m testbed.rings.faults --seed {failed[0]}")
    return not failed


def main() -> int:
    arguments = _parse_arguments()
    prepare_process()
    if arguments.histories is None:
        return int(not tell(arguments.seed, arguments.rule, shrinks=not arguments.no_shrink))
    stop_for = set() if not arguments.stop else {arguments.rule} if arguments.rule else set(Rule)
    return int(not summarize(range(arguments.seed, arguments.seed + arguments.histories), arguments.jobs, stop_for))


if __name__ == "__main__":
    sys.exit(main())
