"""A Supervisor is asked for its report only if the last one may be outdated."""

from dataclasses import replace

import pytest

from testbed.rings.model.pods import NOW
from tests.rings.binds.conditions.members import (
    WEB,
    entry,
    group_consumer,
    member,
    rumor,
    service_consumer,
    unprobed,
    view_of,
    views_of,
    with_digest,
    with_report,
)
from webhook.rings.gossip.reported import Election
from webhook.rings.gossip.reported_services import ReportedGroup
from webhook.rings.gossip.rumors import ElectionRumor, Health, MemberRumor, StandInDeparture
from webhook.rings.messages import SETTLE_SECONDS

ONE = member(1)


def due(first, *later):
    """Return the seconds after which a report is due. Each later state of the Supervisor is seen a second later."""
    views, now = views_of(first), NOW
    for supervisor in later:
        now += 1
        views.update([unprobed(supervisor)], now)
    return [time - NOW for time in views.due_times([(first, *later)[-1]], now).values()]


def test_view_has_only_the_elections_that_exist_and_the_members_that_live():
    election, members = Election(WEB, 1, "id1", finished=True), entry(1) | entry(2, Health.DEPARTED)
    view = view_of(group_consumer(knows=[rumor(1), rumor(2)], members=members, elections=[election]))
    assert (view.elections, view.alive) == ({WEB: election}, {"id1"})


def test_group_without_a_rumor_has_no_first():
    assert view_of(with_report(ONE, services={WEB: ReportedGroup()})).group(WEB).first is None


def test_rumors_that_were_sent_count_without_another_report():
    view = view_of(group_consumer(2))
    for number in (3, 1, 2, 4):
        view.record(rumor(number))
    view.record(ElectionRumor("id2", WEB, 5))
    view.record(StandInDeparture())
    assert (view.group(WEB).first, view.group(WEB).own, view.elections[WEB].leader) == (rumor(1), rumor(2), "id2")


@pytest.mark.parametrize(("member_id", "lists_itself"), [("id1", True), ("id2", False)])
def test_supervisor_lists_itself_once_it_is_told_of_itself(member_id, lists_itself):
    view = view_of(ONE)
    view.record(MemberRumor(member_id, "10.0.0.1", 0, Health.ALIVE))
    assert view.lists_itself is lists_itself


def test_supervisor_without_a_service_announces_nothing():
    assert views_of(ONE).announcement(replace(ONE, service=None)) is None


def test_truncated_report_is_ignored():
    assert views_of(with_report(ONE, truncated=True)).of(ONE) is None


@pytest.mark.parametrize(("seconds", "shows_message"), [(1, True), (SETTLE_SECONDS, False)])
def test_report_replaces_what_was_sent_only_when_it_can_show_that(seconds, shows_message):
    views = views_of(ONE)
    views.record_sent(ONE, [rumor(2)], NOW)
    views.update([ONE], NOW + seconds)
    assert ("id2" in views.of(ONE).group(WEB).incarnations) is shows_message


def test_message_to_a_supervisor_whose_view_is_forgotten_creates_none():
    views = views_of()
    views.record_sent(ONE, [rumor(2)], NOW)
    assert views.of(ONE) is None


@pytest.mark.parametrize("supervisor", [unprobed(ONE), replace(ONE, service=None)], ids=["new", "no service"])
def test_unknown_supervisor_is_asked_at_once(supervisor):
    assert due(supervisor) == [0]


def test_next_container_is_asked_at_once_although_it_has_the_same_member_id():
    assert due(ONE, member(1, running_since=NOW)) == [1]


@pytest.mark.parametrize("changed", [with_digest(ONE, 1), member(1, unready_since=NOW)], ids=["config", "not Ready"])
def test_changed_supervisor_is_asked_once_when_its_report_can_show_the_change(changed):
    assert due(ONE, changed, changed) == [1 + SETTLE_SECONDS]


def test_supervisor_that_becomes_ready_is_not_asked_again():
    assert not due(member(1, unready_since=NOW), ONE)


@pytest.mark.parametrize(("running_since", "seconds"), [(NOW, 1), (NOW - 40, 10), (None, 60)])
def test_supervisor_that_has_not_announced_its_service_is_asked_less_and_less_often(running_since, seconds):
    assert due(with_report(member(1, running_since=running_since), services={})) == [seconds]


def test_only_a_consumer_in_a_leader_group_is_asked_until_it_lists_itself():
    assert due(service_consumer(has_leader_topology=True))
    assert not due(service_consumer(has_leader_topology=True, members=entry(9)))
    assert not due(service_consumer())
    assert not due(member(1, has_leader_topology=True))
