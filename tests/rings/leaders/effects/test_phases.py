"""Test the term in which the members hear of a new leader."""

from tests.rings.leaders.groups import TERM, group, member, silent, state, view
from webhook.rings.leaders.machine import decide


def test_new_leader_gets_a_higher_term_than_the_result_that_unreachable_members_still_spread():
    """Within one term, their result for the former leader would replace its own."""
    before = view(1, 2, 3, 4, 5, leader=1)
    members = member(1, view(1, 2, 3, 4, 5, leader=2, term=2 * TERM)), member(2, before), member(3, before)
    decision = decide(group(*members, silent(4, 5), silent(5, 5)), state(2, 3, 4, 5, leader=2))
    terms = {message.recipient.pod.name: message.rumor.term for message in decision.messages}
    assert terms["web-2"] > TERM
