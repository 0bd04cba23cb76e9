"""Without simulated Supervisors, the demo calls a ring complete when its peer lists are."""

import pytest

from testbed.demo.peers import Member, problems


def ring(*lists: str) -> list[Member]:
    """Return pods with the addresses 1, 2, …; each text holds the peers of one."""
    return [Member(f"pod-{n}", "r", str(n), tuple(text)) for n, text in enumerate(lists, 1)]


@pytest.mark.parametrize("lists", [("",), ("2", "1"), ("23", "13", "12"), ("234", "134", "124", "123", "123")])
def test_ring_is_complete_when_its_pods_have_as_many_live_peers_as_they_can(lists: tuple[str, ...]) -> None:
    assert problems(ring(*lists), {"r": len(lists)}) == []


@pytest.mark.parametrize(
    ("lists", "size", "message"),
    [
        (("2", "1"), 3, "ring r has 2 pods with an address instead of 3"),
        (("23", "13", ""), 3, "pod-3 has 0 peers in ring r instead of 2"),
        (("123", "13", "13"), 3, "pod-3 has 1 peers in ring r instead of 2"),
        (("239", "13", "12"), 3, "pod-1 has the peer 9, which is no pod of ring r"),
    ],
)
def test_ring_that_is_not_complete_fails_the_run(lists: tuple[str, ...], size: int, message: str) -> None:
    assert problems(ring(*lists), {"r": size}) == [message]
