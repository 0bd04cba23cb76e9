"""A quiet group costs one check in each interval, and a change is followed up at once."""

from dataclasses import replace

from testbed.rings.model.pods import NOW
from tests.rings.binds.conditions.members import member, with_digest
from webhook.rings.binds.changes import ChangeWatch
from webhook.rings.messages import SETTLE_SECONDS
from webhook.rings.observation.container_state import ROUTINE_CHECK_SECONDS

ONE, TWO = member(1), member(2)


def watching(*members):
    watch = ChangeWatch()
    watch.update([members], NOW)
    return watch


def checked(watch, seconds, *members):
    watch.update([members], NOW + seconds)
    return [pod.name for pod in watch.take_due(NOW + seconds)]


def test_quiet_group_has_one_member_checked_in_each_interval_in_turn():
    watch = watching(ONE, TWO)
    intervals = [checked(watch, count * ROUTINE_CHECK_SECONDS, ONE, TWO) for count in (0.5, 1, 1.5, 2)]
    assert (intervals, watch.due_times()) == ([[], ["web-1"], [], ["web-2"]], [])


def test_change_of_one_member_has_the_others_checked():
    assert checked(watching(ONE, TWO), 1, with_digest(ONE, 1), TWO) == ["web-2"]


def test_member_that_is_told_of_a_new_configuration_is_checked_when_it_has_had_time_to_apply_it():
    watch, told = watching(ONE, TWO), member(2, config_generation="new")
    assert not checked(watch, 1, with_digest(ONE, 1), told)
    assert watch.due_times() == [NOW + 1 + SETTLE_SECONDS]


def test_supervisor_without_a_service_is_no_change():
    assert not checked(watching(ONE, TWO), 1, replace(ONE, service=None), TWO)
