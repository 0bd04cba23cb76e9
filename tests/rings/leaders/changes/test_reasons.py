"""Test that a change of the leader counts as a handover only if the former leader has stepped down."""

import pytest

from testbed.rings.model.pods import NOW
from tests.rings.leaders.groups import WITHOUT_1, after_waiting, ended, member, state
from webhook.rings.leaders.state import ChangeReason

ENDING = {"terminating_or_finished": True}


@pytest.mark.parametrize(
    ("pod", "reason"),
    [
        (ENDING | {"finished": True}, ChangeReason.CONTAINER_ENDED),
        (ENDING | {"finished": True, "deletion_deadline": NOW}, ChangeReason.POD_DELETED),
        (ENDING | {"deletion_deadline": NOW}, ChangeReason.POD_DELETED),
    ],
    ids=["evicted by the kubelet", "deleted and finished", "deleted"],
)
def test_leader_that_has_stopped_has_not_handed_over(pod, reason):
    change = after_waiting(ended(1, **pod), member(2, WITHOUT_1), member(3, WITHOUT_1), before=state()).state.change
    assert (change.reason, change.is_handover) == (reason, False)
