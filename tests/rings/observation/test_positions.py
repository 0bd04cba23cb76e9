"""Test the position of a member whose health check has not printed one yet."""

from webhook.rings.gossip.reported import Position
from webhook.rings.observation.client import ProbeError
from webhook.rings.observation.positions import RETENTION_SECONDS, LastPosition

DETACHED = Position(7, synchronous=True, fencing=True, detached=True)


def test_position_outlasts_a_running_health_check_but_not_a_stopped_service():
    last = LastPosition()
    assert last.update(DETACHED, 100) == last.update(None, 101) == DETACHED
    assert last.update(None, 100.1 + RETENTION_SECONDS) is None


def test_position_is_not_kept_without_fencing():
    last = LastPosition()
    last.update(DETACHED, 100)
    assert last.update(Position(8, synchronous=True), 101).value == 8
    assert last.update(None, 101) is None


def test_asynchronous_position_outlasts_a_failed_request():
    """Otherwise, one timeout would rank the most advanced follower below one that lags."""
    last = LastPosition()
    last.update(Position(28), 100)
    assert (last.update(ProbeError.UNREACHABLE, 101), last.update(None, 101)) == (Position(28), None)
    assert last.update(ProbeError.UNREACHABLE, 100.1 + RETENTION_SECONDS) is None
    last.update(DETACHED, 200)
    assert last.update(ProbeError.UNREACHABLE, 201) is None
