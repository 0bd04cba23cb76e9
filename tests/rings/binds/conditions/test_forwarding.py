"""An old ring gets each missing rumor at once, and a young one only if gossip has failed."""

from dataclasses import replace

import pytest

from tests.rings.binds.conditions.members import (
    WEB,
    entry,
    group_consumer,
    member,
    rumor,
    unprobed,
    view_of,
    views_of,
    with_report,
)
from webhook.rings.binds.forwarding import plan_copies
from webhook.rings.binds.providers import providers_by_group
from webhook.rings.messages import SETTLE_SECONDS

PROVIDER = member(1)


def delays(recipient, *, ring_is_old, view=None, providers=(PROVIDER,)):
    """Return the grace period of each copy."""
    by_group = providers_by_group(providers, views_of(*providers))
    copies = plan_copies(recipient, view or view_of(recipient), by_group, ring_is_old=ring_is_old)
    return [copy.grace_period for copy in copies]


def test_old_ring_gets_a_copy_at_once_and_without_a_probe():
    assert delays(unprobed(member(2)), view=view_of(member(2)), ring_is_old=True) == [0]


def test_members_of_a_new_leader_group_meet_only_after_their_election_is_held():
    assert delays(member(2, has_leader_topology=True), ring_is_old=True) == [SETTLE_SECONDS]
    assert delays(group_consumer(has_leader_topology=True), ring_is_old=True) == [0]


def test_young_ring_gets_a_copy_only_after_gossip_has_had_its_time():
    assert delays(member(2, members=entry(1)), ring_is_old=False) == [2 * SETTLE_SECONDS]


def test_young_ring_gets_no_copy_on_the_evidence_of_an_earlier_round():
    assert not delays(unprobed(group_consumer()), view=view_of(group_consumer()), ring_is_old=False)


def test_young_ring_leaves_it_to_the_healer_to_introduce_the_members_of_one_group():
    assert not delays(member(2), ring_is_old=False)


def test_consumer_that_has_lost_its_provider_in_a_restart_gets_a_copy_although_it_does_not_list_it():
    assert delays(group_consumer(), ring_is_old=False) == [2 * SETTLE_SECONDS]


def test_supervisor_gets_no_rumor_that_it_has():
    assert not delays(member(2, knows=[rumor(1)]), ring_is_old=True)


def test_supervisor_that_does_not_list_itself_is_not_sent_its_own_rumor():
    alone = member(1)
    alone = with_report(alone, services={WEB: replace(alone.reported.services[WEB], incarnations={})})
    assert not delays(alone, providers=[alone], ring_is_old=True)


@pytest.mark.parametrize("recipient", [member(2, gossips=False), replace(member(2), service=None)])
def test_pod_without_peers_or_without_a_service_gets_no_copy(recipient):
    assert not delays(recipient, ring_is_old=True)


@pytest.mark.parametrize("provider", [unprobed(member(1)), member(1, knows=[replace(rumor(1), exports=b"")])])
def test_rumor_is_copied_only_if_all_of_it_is_known(provider):
    assert not delays(member(2), providers=[provider], ring_is_old=True)
