"""The groups of a batch share each failure of the worker, whatever happens to one of them."""

from concurrent.futures import ThreadPoolExecutor

import pytest

from testbed.services.cohort import Cohort, Member


def run_all(*scripts):
    cohort = Cohort()
    members = [Member(cohort) for _ in scripts]

    def run(script, member):
        try:
            return script(member)
        finally:
            member.leave()

    with ThreadPoolExecutor(len(scripts)) as pool:
        return list(pool.map(run, scripts, members))


def test_together_runs_the_action_once_after_all_have_arrived():
    arrived, calls = [], []

    def script(member):
        arrived.append(member)
        return member.together(lambda: calls.append("off") or len(arrived))

    assert run_all(script, script, script) == [3, 3, 3]
    assert calls == ["off"]


def test_together_raises_the_error_of_the_action_in_every_member():
    def script(member):
        with pytest.raises(ZeroDivisionError):
            member.together(lambda: 1 / 0)
        return member.together(lambda: "next")

    assert run_all(script, script) == ["next", "next"]


def test_member_that_ends_a_try_early_rejoins_after_the_others_have_finished_it():
    log = []

    def complete(member):
        for number in (1, 2):
            member.together(lambda number=number: log.append(f"off {number}"))
            member.together(lambda number=number: log.append(f"on {number}"))
            member.end_try()

    def aborted(member):
        member.end_try()
        member.wait_for_others()
        log.append("new group")
        member.together(lambda: log.append("off 2"))
        member.together(lambda: log.append("on 2"))

    run_all(complete, aborted)
    assert log == ["off 1", "on 1", "new group", "off 2", "on 2"]


def test_member_that_has_left_neither_waits_nor_delays_the_others():
    cohort = Cohort()
    staying, leaving = Member(cohort), Member(cohort)
    leaving.leave()
    leaving.end_try()
    leaving.wait_for_others()
    assert staying.together(lambda: "off") == "off"
