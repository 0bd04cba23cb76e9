"""What `status` makes of the state that the controller has noted on a ring's Service."""

from __future__ import annotations

import pytest

from tests.controller.rings.reporting import DEFAULT, A, B, C, D, codes, couple, finding, only, report
from tests.support.ring_pods import a_member
from webhook.controller.rings import service
from webhook.controller.rings.findings import Code
from webhook.controller.rings.gossip.roster import ProbeError
from webhook.controller.rings.gossip.view import Names, View, to_text
from webhook.diagnosis.rings.report import RingReport


def noted(seen: View, *members: object) -> RingReport:
    state = service.with_ring_state(service.desired(DEFAULT), to_text(seen))
    return report(*(members or couple()), services=[state])  # type: ignore[arg-type]


def test_ring_that_is_whole_has_no_findings() -> None:
    seen = View(2, {"web.default": "a"})
    found = noted(seen)
    assert codes(found) == []
    assert only(found).seen == seen


@pytest.mark.parametrize(
    ("seen", "code", "pods"),
    [
        (View(1, lost=Names(1, ("b",))), Code.SPLIT, ("shop/b",)),
        (View(3, merged=Names(1, ("tight/redis-0 of default.tight",))), Code.MERGED, ()),
        (View(2, {"web.default": ""}), Code.ELECTION_OPEN, ()),
        (View(silent={ProbeError.UNREACHABLE: Names(1, ("a",))}), Code.CONTROLLER_BLOCKED, ("shop/a",)),
        (View(silent={ProbeError.CLOSED: Names(1, ("a",))}), Code.GATEWAY_CLOSED, ("shop/a",)),
        (View(silent={ProbeError.INVALID_RESPONSE: Names(1, ("a",))}), Code.GATEWAY_CLOSED, ("shop/a",)),
        (View(silent={ProbeError.TOKEN: Names(1, ("a",))}), Code.GATEWAY_GUARDED, ("shop/a",)),
        (View(2, silent={ProbeError.KEY: Names(1, ("a",))}), Code.KEY_UNKNOWN, ("shop/a",)),
    ],
)
def test_state_is_turned_into_a_finding(seen: View, code: Code, pods: tuple[str, ...]) -> None:
    assert finding(noted(seen), code).pods == pods


def test_finding_about_pods_that_have_gone_since_is_left_out() -> None:
    assert codes(noted(View(2, lost=Names(1, ("gone",))))) == []


def test_lists_that_make_islands_are_no_trouble_in_a_ring_that_is_whole() -> None:
    islands = [*couple(), a_member("c", C, peers=[D]), a_member("d", D, peers=[C])]
    assert codes(noted(View(4), *islands)) == []
    assert codes(noted(View(3, lost=Names(1, ("d",))), *islands)) == [Code.ISLANDS.code, Code.SPLIT.code]
    assert codes(noted(View(2), *islands)) == [Code.ISLANDS.code], "two pods have come since"


def test_pod_without_a_live_peer_is_no_trouble_in_a_ring_that_is_whole() -> None:
    pods = [a_member("a", A), a_member("b", B, peers=[A]), a_member("c", C)]
    assert codes(noted(View(3), *pods)) == []
    assert codes(report(*pods)) == [Code.NO_PEER.code]


@pytest.mark.parametrize("text", ["{", "[]", '{"members": true, "lost": 3}'])
def test_text_that_somebody_else_wrote_does_no_harm(text: str) -> None:
    found = report(*couple(), services=[service.with_ring_state(service.desired(DEFAULT), text)])
    assert codes(found) == []
