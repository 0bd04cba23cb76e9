"""Decide which scenarios run side by side."""

import threading
from collections.abc import Callable, Iterable, Sequence

from testbed.services.cohort import Cohort, Member
from testbed.services.scenario import Run


def execute(runs: Sequence[Run], jobs: int) -> None:
    """Run `jobs` ordinary scenarios at a time, then each exclusive one, and then each batch.

    An interrupt does not wait for the scenarios that run in threads.
    """
    waiting = iter([run for run in runs if not (run.scenario.exclusive or run.scenario.batch)])

    def work() -> None:
        for run in waiting:
            run.execute()

    _side_by_side([work] * jobs)
    for run in runs:
        if run.scenario.exclusive:
            run.execute()
    for batch in dict.fromkeys(run.scenario.batch for run in runs if run.scenario.batch):
        members, cohort = [run for run in runs if run.scenario.batch == batch], Cohort()
        for run in members:
            run.member = Member(cohort)
        with batch.stage(members[0].product):
            _side_by_side(run.execute for run in members)


def _side_by_side(functions: Iterable[Callable[[], None]]) -> None:
    threads = [threading.Thread(target=function, daemon=True) for function in functions]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
