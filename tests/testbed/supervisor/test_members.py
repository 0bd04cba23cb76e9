"""Compare the simulated Supervisor with real ones: how members join, leave, and fail to find each other.

The cases come from testbed/supervisor.md.
"""

import pytest

from testbed.supervisor.lab import DEAD, A, B, C, D, Lab, health, joined, labs, strangers
from testbed.supervisor.running.gossip import (
    CONFIRM_SECONDS,
    CONFIRMED,
    DEPARTED,
    EXPIRE_SECONDS,
    ROUND_SECONDS,
    SUSPECT,
)

MAX_JOIN_SECONDS = 5.2
"""The sum of the file poll (1 s), the main loop (1 s), a gossip round (3.1 s), and the test's own polling."""

KEY, OTHER_KEY = b"1" * 32, b"2" * 32


def test_member_has_departed_within_two_seconds_after_sigterm() -> None:
    for lab in labs():
        a, b, c = lab.ring(A, B, C, leads=False)
        a.terminate()
        lab.when(lambda a=a, b=b, c=c: health(a, b) == health(a, c) == DEPARTED, 2)


def test_member_is_suspect_about_4_and_confirmed_13_seconds_after_sigkill() -> None:
    """Members are probed in turn, 3.1 s each, so the delay depends on the member's position in the round."""
    suspected, confirmed = [], []
    for lab in labs(40):
        a, b, c = lab.ring(A, B, C, leads=False)
        a.kill()
        suspected.append(lab.when(lambda a=a, b=b: health(a, b) == SUSPECT, 4 * ROUND_SECONDS))
        later = lab.when(lambda a=a, b=b: health(a, b) == CONFIRMED, CONFIRM_SECONDS + EXPIRE_SECONDS)
        confirmed.append(suspected[-1] + later)
        assert b.sees(c)
    assert ROUND_SECONDS <= min(suspected) < 4 < max(suspected)
    assert min(confirmed) < 13 < max(confirmed)


def test_member_that_crashed_and_is_back_at_once_is_found_at_its_old_address() -> None:
    """It needs no peer list, because the others keep pinging its address until they confirm the old member dead."""
    for lab in labs():
        _, b, c = lab.ring(A, B, C, leads=False)
        lab.listening[A].kill()
        a = lab.start(A, "")
        lab.when(lambda ring=(a, b, c): joined(*ring), 12)


def test_member_with_an_empty_list_is_stranded_when_its_container_restarts_after_sigterm() -> None:
    for lab in labs():
        a, b, c = lab.start(A, ""), lab.start(B, A), lab.start(C, f"{A}\n{B}")
        lab.when(lambda ring=(a, b, c): joined(*ring), 10)
        a.terminate()
        lab.wait(3)
        restarted = lab.start(A, "")
        lab.wait(60)
        assert strangers(restarted, b)
        assert strangers(restarted, c)


@pytest.mark.parametrize(("key", "other_key"), [(KEY, OTHER_KEY), (KEY, None), (None, KEY)])
def test_members_with_different_keys_never_join_and_nothing_shows_it(
    key: bytes | None, other_key: bytes | None
) -> None:
    for lab in labs():
        a, b = lab.start(A, B, key=key), lab.start(B, A, key=other_key)
        lab.wait(60)
        assert strangers(a, b)
        assert a.healthy
        assert b.healthy


@pytest.mark.parametrize("text", [None, "", DEAD])
def test_peers_file_without_peers_is_read_again_when_it_changes(text: str | None) -> None:
    for lab in labs():
        a, b = lab.start(A), lab.start(B, text)
        lab.wait(30)
        assert b.running
        assert not b.members
        lab.files[B] = A
        lab.when(lambda a=a, b=b: joined(a, b), MAX_JOIN_SECONDS)


def test_peers_file_at_the_start_leads_to_a_ping_in_the_second_round() -> None:
    for lab in labs():
        a = lab.start(A)
        lab.wait(10)
        b = lab.start(B, A)
        seen = lab.when(lambda a=a, b=b: b.sees(a), 10)
        assert 4.05 <= seen <= 4.2
        lab.when(lambda a=a, b=b: joined(a, b), 1)


@pytest.mark.parametrize("text", [A, f"{A}\n{DEAD}"])
def test_peers_file_with_only_its_own_live_address_isolates_the_member_permanently(text: str) -> None:
    for lab in labs():
        a, b = lab.start(A, text), lab.start(B)
        lab.wait(15)
        assert set(a.members) == {a.identity}
        lab.files[A] = B
        lab.wait(60)
        assert strangers(a, b)
        c = lab.start(C, f"{A}\n{B}")  # Only a later member that lists both can connect them.
        lab.when(lambda ring=(a, b, c): joined(*ring), 10)


def test_peers_file_is_ignored_once_a_member_is_known() -> None:
    for lab in labs():
        a, b, c = lab.start(A), lab.start(B, A), lab.start(C)
        lab.wait(10)
        lab.files[B] = C
        lab.files[A] = C
        lab.wait(60)
        assert joined(a, b)
        assert strangers(a, c)


def test_peers_file_is_abandoned_after_one_peer_has_responded() -> None:
    """Two pods with the same list can therefore form two rings, if each reached only a peer that later died."""
    for lab in labs():
        a = lab.start(A, f"{B}\n{C}\n{D}")
        b = lab.start(B)
        lab.when(lambda a=a, b=b: joined(a, b), 10)
        lab.wait(10)
        assert a.seeding_over
        c = lab.start(C)
        lab.wait(60)
        assert strangers(a, c)


@pytest.mark.parametrize("text", [f"{B}\n\n", "\n", f"# peers\n{B}", f" {B}", f"{B},{C}", f"{B}:99999", "fd00::1"])
def test_invalid_peers_file_line_makes_the_supervisor_exit_with_86(text: str) -> None:
    lab = Lab(0)
    lab.start(A, text)
    lab.when(lambda: lab.exits == {A: 86}, 1.2)
