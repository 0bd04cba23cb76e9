"""Test the findings of `status` about the pods, Services and keys of rings."""

from typing import Any

import pytest

from testbed.rings.model.pods import RING, SHARED
from testbed.samples.clusters import with_ring_state
from testbed.samples.ring_pods import a_ring_pod, injected_pod, labeled_pod, stored, with_fields
from tests.support.notes import other_notes
from webhook.common.findings.model import Severity
from webhook.common.findings.ring_codes import RingCode
from webhook.common.text import join_names
from webhook.diagnosis.status.examine import build_report, managed_keys, rings_with_unknown_peers
from webhook.diagnosis.status.report import PeerListState, PodState, Presence, RingReport, RingStatus, Scope
from webhook.diagnosis.status.services import Evidence
from webhook.rings.core import service
from webhook.rings.core.pod_parser import ring_pod
from webhook.rings.core.pods import RingPod
from webhook.rings.newcomers.applied import AppliedSummary
from webhook.rings.observation.client import ProbeError
from webhook.rings.reporting.health import NameSample, RingHealth
from webhook.rings.reporting.health_json import to_text

HERE, EVERYWHERE = Scope("shop"), Scope()
KEY = ("shop", "habitat-ring-default-key")


def address(name: str) -> str:
    return f"10.0.0.{ord(name) - ord('a') + 1}"


def pod(name: str, lists: str = "", namespace: str = "shop", **facts: Any) -> RingPod:
    """Return a pod. Pod "a" has the address 10.0.0.1, and so on. `lists` has the names of its peers."""
    return a_ring_pod(name, address(name), namespace, **({"peers": [*map(address, lists)] or None} | facts))


def couple(**facts: Any) -> tuple[RingPod, RingPod]:
    return pod("a", "b", **facts), pod("b", "a", **facts)


def report(*pods: RingPod, secrets: Any = None, scope: Scope = HERE, **given: Any) -> RingReport:
    """Build a report. Each ring has its Service, unless `services` is given."""
    services = given.get(
        "services", [service.desired_service(ring) for ring in {member.ring for member in pods if member.ring}]
    )
    return build_report(pods, services, secrets or {}, scope)


NOTES = ("StoredOnlyInRing", "GatewayGuarded", "RingKeyUnknown", "NoRingKey", "RingChanging", "SeenInPart", "RingEmpty")


def assert_findings(result: RingReport, *expected: str, note: str = "") -> RingStatus | None:
    """Assert how each finding begins, in the form "Code [pods] message". Return the first ring.

    Of the notes, only NOTES and `note` count.
    """
    ignored = other_notes(*NOTES, note)
    actual = [
        f"{f.kind.code} [{' '.join(f.pods)}] {f.message}" for f in result.all_findings if f.kind.code not in ignored
    ]
    assert [text[: len(start)] for text, start in zip(actual, expected, strict=False)] + actual[len(expected) :] == [
        *expected
    ]
    return next(iter(result.rings), None)


A, B = COUPLE = couple()
MANUALLY_LABELED = ring_pod(stored(labeled_pod("c"), address("c")))
GUESTS = pod("a", "b", ring="shared.infra"), pod("c", "ab", ring="shared.infra")
"""Pods of shop in the ring shared.infra, whose member b is in another namespace."""


def test_report_of_a_healthy_ring_has_its_pods_and_no_findings() -> None:
    ring = assert_findings(report(*couple(ring_key="none")))
    assert (ring.ring, ring.partial, ring.keys, ring.service.presence) == (RING, False, (), Presence.PRESENT)
    assert [(p.pod.name, p.state, p.peer_list_state) for p in ring.pods] == [
        (name, PodState.RUNNING, PeerListState.YES) for name in "ab"
    ]
    assert [(peer.address, peer.pod.name) for p in ring.pods for peer in p.peers] == [(address(n), n) for n in "ba"]


def test_report_has_rings_in_order_and_other_pods_last() -> None:
    in_rings = pod("a", ring="b"), pod("b", ring="a"), pod("c", "", "cart")
    result = report(*in_rings, pod("d", discovery="none"), pod("e", peer="192.0.2.1"), scope=EVERYWHERE)
    assert_findings(result)
    assert [str(status.ring) for status in result.rings] == ["default.cart", "a.shop", "b.shop"]
    assert [p.pod.name for p in result.outside] == ["d", "e"]


@pytest.mark.parametrize(
    ("pods", "state", "seeded"),
    [
        ([pod("a")], PodState.RUNNING, PeerListState.FIRST),
        ([pod("a", running=False, started=True)], PodState.RESTARTING, PeerListState.FIRST),
        ([*COUPLE, a_ring_pod("c", running=False)], PodState.STARTING, PeerListState.NONE),
        ([*COUPLE, pod("c", "d", going=True)], PodState.TERMINATING, PeerListState.NONE),
        ([*COUPLE, pod("c", discovery="dns")], PodState.RUNNING, PeerListState.NONE),
        ([*COUPLE, pod("c", "a")], PodState.RUNNING, PeerListState.YES),  # no list names it, but its peer learns of it
    ],
)
def test_report_has_no_finding_for_a_pod_that_has_what_it_needs(
    pods: list[RingPod], state: PodState, seeded: PeerListState
) -> None:
    last = assert_findings(report(*pods)).pods[-1]
    assert (last.state, last.peer_list_state) == (state, seeded)


def test_report_finds_pods_without_a_live_peer() -> None:
    """This includes the oldest pod, which would be stranded by a restart (testbed/supervisor.md#peers)."""
    no_peer = "NoPeer [shop/c] c: no live peer in the list, though the ring has 3 live pods"
    for age in (10, 900):
        seeded = {
            p.pod.name: p.peer_list_state for p in assert_findings(report(*COUPLE, pod("c", age=age)), no_peer).pods
        }
        assert seeded == {"a": PeerListState.YES, "b": PeerListState.YES, "c": PeerListState.NO}
    ring = assert_findings(report(pod("a", age=900), B, pod("c", "a")), "NoPeer [shop/a]")
    assert [p.peer_list_state for p in ring.pods] == [PeerListState.FIRST, PeerListState.YES, PeerListState.YES]
    shared = pod("a", ring="shared.infra"), pod("b", ring="shared.infra"), pod("c", "", "infra", ring="shared")
    assert_findings(report(*shared, scope=EVERYWHERE), "NoPeer [infra/c shop/a shop/b] c, shop/a and shop/b: ")


def test_report_finds_groups_that_do_not_name_each_other() -> None:
    result = report(*COUPLE, pod("c", "d"), pod("d", "c"), pod("e", "d"))
    assert_findings(result, "Islands [shop/a shop/b] 2 groups that do not name each other: c, d and e | a and b")


@pytest.mark.parametrize(
    ("other", "expected"),
    [
        (pod("c", going=True), ["RingChanging [shop/a] 10.0.0.3 (c, which is terminating) is listed by a"]),
        (MANUALLY_LABELED, ["NotInjected", "DeadPeer [shop/a] 10.0.0.3 (c, which is not a member) is listed by a"]),
        (pod("c", ring="x"), ["ForeignPeer [shop/a] 10.0.0.3 (shop/c of the ring x.shop) is listed by a"]),
    ],
)
def test_report_says_whose_address_a_wrong_peer_is(other: RingPod, expected: list[str]) -> None:
    assert_findings(report(pod("a", "bc"), B, other), *expected)


def test_report_has_one_finding_for_many_dead_addresses() -> None:
    result = report(pod("a", "bcdefg"), pod("b", "ac"))
    assert_findings(result, "DeadPeer [shop/a shop/b] 10.0.0.3 (no live pod of the ring) is listed by a and b; ")
    assert result.all_findings[0].message.endswith("; 10.0.0.5 (no live pod of the ring) is listed by a; and 2 more")


@pytest.mark.parametrize("restart", [{"running_since": 100.0}, {"running_since": None, "unready_since": 100.0}])
@pytest.mark.parametrize(("now", "codes"), [(101.0, set()), (110.0, {"DeadPeer", "OwnAddress"})])
def test_lists_may_have_old_addresses_for_a_moment_after_a_restart(restart: Any, now: float, codes: set[str]) -> None:
    pods = [pod("a", "bc"), with_fields(pod("b", "ab"), has_started=True, **restart)]
    findings = build_report(pods, [service.desired_service(pods[0].ring)], {}, HERE, Evidence(now=now)).all_findings
    assert {finding.kind.code for finding in findings if finding.kind.severity is Severity.ERROR} == codes


def test_report_finds_wrong_addresses() -> None:
    assert_findings(report(pod("a", "ab"), B), "OwnAddress [shop/a]")
    assert_findings(report(pod("a", "a")), "OwnAddress")
    assert_findings(report(*COUPLE, a_ring_pod("c", "fd00::3")), "NoIPv4 [shop/c]")
    assert_findings(report(pod("a", peers=["10.0.0.2:9639"]), pod("b", "a", gossip_port="9639")))
    assert_findings(report(A, pod("b", "a", gossip_port="9639")), "NoPeer", "DeadPeer")


def test_report_finds_pods_with_discovery_dns_until_a_managed_one_is_ready() -> None:
    stranded, unready = pod("c", discovery="dns", running=False, started=True), pod("a", ready=False)
    assert_findings(report(unready, stranded), "NothingToJoin [shop/c]")
    assert_findings(report(stranded, pod("b", "", "other", ring="default.shop"), scope=EVERYWHERE), "NothingToJoin")
    assert_findings(report(pod("a"), stranded))
    assert_findings(report(unready, pod("c", discovery="dns")))  # it runs, so it has found a peer


def test_report_finds_wrong_labels() -> None:
    last = assert_findings(report(*COUPLE, MANUALLY_LABELED), "NotInjected [shop/c]").pods[-1]
    assert (last.state, last.peer_list_state) == (PodState.NOT_INJECTED, PeerListState.NONE)
    assert_findings(report(MANUALLY_LABELED, services=[]), "NotInjected")
    for label in ("habitat.sh/ring", "habitat.sh/service"):
        result = report(*COUPLE, pod("c", labels={label: None}))
        assert_findings(result, "LabelRemoved [shop/c]")
        assert label in result.all_findings[0].message
    for raw in (injected_pod("c"), labeled_pod("c")):
        result = report(ring_pod(stored(raw, address("c"), labels={"habitat.sh/ring": "A_Ring"})))
        assert assert_findings(result, "NotARing [shop/c] invalid ring name: shop/c has habitat.sh/ring=A_Ring") is None


def test_report_notes_different_generations_of_the_same_configuration_only() -> None:
    a, b = couple(config_map="web", config_update="live", generation="aaaa")
    result = report(a, with_fields(b, config_generation="bbbb"))
    assert [(f.kind, f.message) for f in result.all_findings] == [
        (RingCode.ROLLOUT, "2 versions of the ConfigMap web (aaaa: a, bbbb: b)")
    ]
    assert_findings(report(a, with_fields(b, config_map="other", config_generation="bbbb")))
    assert_findings(report(a, with_fields(b, config_generation=None)))


def test_informational_codes_are_notes() -> None:
    assert {code.severity for code in (RingCode.ROLLOUT, RingCode.NO_KEY, RingCode.RING_EMPTY)} == {Severity.NOTE}


def test_join_names_lists_three_and_counts_the_rest() -> None:
    expected = ["a", "a and b", "a, b and c", "a, b, c and 1 more", "a, b, c and 2 more"]
    assert [join_names(list("abcde")[:n]) for n in range(1, 6)] == expected


# -- rings of several namespaces --------------------------------------------------------------------------------------


def test_report_refuses_a_ring_that_is_known_not_to_be_shared() -> None:
    result = report(*GUESTS, services=[], scope=Scope("shop", shared_rings=frozenset({"logs.platform"})))
    message = "not shared: shop/a names the ring shared.infra; shop/c names the ring shared.infra"
    assert assert_findings(result, f"RingNotShared [shop/a shop/c] {message}") is None


@pytest.mark.parametrize("shared", [None, frozenset({"shared.infra"})], ids=["unknown", "listed"])
def test_report_does_not_judge_the_addresses_of_a_ring_that_it_sees_in_part(shared: frozenset[str] | None) -> None:
    ring = assert_findings(report(*GUESTS, services=[], scope=Scope("shop", shared_rings=shared)), "SeenInPart")
    assert (ring.ring, ring.partial, ring.service.presence) == (SHARED, True, Presence.UNCHECKED)
    assert [p.peer_list_state for p in ring.pods] == [PeerListState.UNKNOWN, PeerListState.YES]
    assert (
        assert_findings(report(pod("d", ring="shared.infra"), services=[]), "SeenInPart").pods[0].peer_list_state
        is PeerListState.UNKNOWN
    )
    assert_findings(report(*GUESTS, pod("d", ring="shared.infra"), services=[]), "NoPeer [shop/d]", "SeenInPart")


def test_report_of_all_namespaces_judges_a_shared_ring() -> None:
    ring = assert_findings(
        report(pod("b", "a", "infra", ring="shared"), *GUESTS, scope=Scope(shared_rings=frozenset({"shared.infra"})))
    )
    assert (ring.partial, [p.pod.namespace for p in ring.pods]) == (False, ["infra", "shop", "shop"])
    assert_findings(report(*GUESTS, scope=EVERYWHERE), "NoPeer", "DeadPeer")


def test_ring_may_have_pods_elsewhere_only_while_a_list_names_an_unknown_address() -> None:
    pods = [*COUPLE, pod("c", "az")]
    assert [rings_with_unknown_peers(pods, s) for s in (HERE, EVERYWHERE, Scope("shop", shared_rings=frozenset()))] == [
        {RING},
        set(),
        set(),
    ]
    assert rings_with_unknown_peers(COUPLE, HERE) == rings_with_unknown_peers(GUESTS, HERE) == set()
    assert_findings(report(*pods, scope=Scope("shop", rings_with_pods_elsewhere=frozenset({RING}))), "SeenInPart")


# -- Services and keys ------------------------------------------------------------------------------------------------


def test_report_finds_a_missing_service_only_if_it_is_needed_and_can_be_listed() -> None:
    missing = assert_findings(
        report(*COUPLE, services=[]), "ServiceMissing [] there is no Service shop/habitat-ring-default"
    )
    assert missing.service.presence is Presence.MISSING
    assert assert_findings(report(pod("a", going=True), services=[])).service.presence is Presence.UNNEEDED
    assert assert_findings(report(*COUPLE, services=None)).service.presence is Presence.UNCHECKED


def test_report_finds_a_service_that_is_unused_has_drifted_or_is_foreign() -> None:
    result = service.desired_service(RING)
    assert_findings(report(services=[result]), "RingEmpty [] no pod of this namespace is in this ring")
    result["spec"]["selector"] = {"app": "web"}
    drifted = 'ServiceDrifted [] the Service shop/habitat-ring-default: spec.selector is "app=web"'
    assert [*assert_findings(report(*COUPLE, services=[result]), drifted).service.drift] == service.drift(result)
    del result["metadata"]["labels"]
    assert assert_findings(report(*COUPLE, services=[result]), "ForeignService").service.presence is Presence.FOREIGN
    other = {"metadata": {"name": "web", "namespace": "shop", "labels": service.managed_labels("web")}, "spec": {}}
    assert report(services=[result, other]).rings == ()


@pytest.mark.parametrize(
    ("key", "exists", "presence"),
    [("managed", True, Presence.PRESENT), ("managed", None, Presence.UNCHECKED), ("my-key", False, Presence.UNCHECKED)],
)
def test_report_judges_only_managed_keys_that_it_may_check(key: str, exists: bool | None, presence: Presence) -> None:
    secret = KEY[1] if key == "managed" else key
    ring = assert_findings(report(*couple(ring_key=key, running=False), secrets={("shop", secret): exists}))
    assert [(k.namespace, k.secret, k.managed, k.presence) for k in ring.keys] == [
        ("shop", secret, key != secret, presence)
    ]
    assert ring.pods[0].state is PodState.STARTING


def test_report_finds_missing_keys() -> None:
    ring = assert_findings(
        report(*couple(running=False), secrets={KEY: False}), "RingKeyNotMade", "WaitsForKey [shop/a shop/b]"
    )
    assert {p.state for p in ring.pods} == {PodState.WAITS_FOR_KEY}
    differ = "KeysDiffer [shop/b] b: without a ring key, though other pods of the ring have one"
    assert_findings(report(A, pod("b", "a", ring_key="none"), secrets={KEY: True}), differ)
    assert_findings(
        report(*(with_fields(member, key_declined=False) for member in couple(ring_key="none"))), "NoRingKey"
    )


def test_secrets_to_check_are_the_managed_keys_of_present_pods() -> None:
    others = pod("c", ring_key="my-key"), pod("d", ring="late", going=True), pod("e", "", "web", ring="shared.infra")
    assert managed_keys([*COUPLE, *others]) == {KEY, ("web", "habitat-ring-shared.infra-key")}


# -- the state that the controller has published on the Service -------------------------------------------------------

ONE = NameSample(1, ("a",))


def report_with_health(health: RingHealth | str, *pods: RingPod) -> RingReport:
    text = health if isinstance(health, str) else to_text(health)
    return report(*(pods or COUPLE), services=[with_ring_state(service.desired_service(RING), text)])


@pytest.mark.parametrize(
    ("health", "expected"),
    [
        (RingHealth(1, lost=ONE), "RingSplit [shop/a]"),
        (RingHealth(3, merged=NameSample(1, ("10.0.0.9",))), "RingsMerged []"),
        (RingHealth(2, {"web.default": ""}), "ElectionOpen []"),
        (RingHealth(unreachable={ProbeError.UNREACHABLE: ONE}), "ControllerBlocked [shop/a]"),
        (RingHealth(unreachable={ProbeError.CLOSED: ONE}), "GatewayClosed [shop/a]"),
        (RingHealth(unreachable={ProbeError.INVALID_RESPONSE: ONE}), "GatewayClosed [shop/a]"),
        (RingHealth(unreachable={ProbeError.TOKEN: ONE}), "GatewayGuarded [shop/a]"),
        (RingHealth(2, unreachable={ProbeError.KEY: ONE}), "RingKeyUnknown [shop/a]"),
    ],
)
def test_state_is_turned_into_a_finding(health: RingHealth, expected: str) -> None:
    assert assert_findings(report_with_health(health), expected).health == health


@pytest.mark.parametrize(
    "health", [RingHealth(2, {"web.default": "a"}), RingHealth(2, lost=NameSample(1, ("gone",))), "{", '{"lost": 3}']
)
def test_state_that_is_healthy_stale_or_foreign_causes_no_finding(health: RingHealth | str) -> None:
    assert_findings(report_with_health(health))


def test_wrong_lists_are_no_finding_in_a_ring_that_is_whole() -> None:
    islands = [*COUPLE, pod("c", "d"), pod("d", "c")]
    assert_findings(report_with_health(RingHealth(4), *islands))
    assert_findings(report_with_health(RingHealth(3, lost=ONE), *islands), "Islands", "RingSplit")
    assert_findings(report_with_health(RingHealth(2), *islands), "Islands")  # two pods have started since the report
    assert_findings(report_with_health(RingHealth(3), pod("a"), B, pod("c")))


def test_applied_values_are_a_note() -> None:
    others = (AppliedSummary(f"{'x' * 60}.{n}", True, 0) for n in range(30))
    text = to_text(RingHealth(members=2, applied=(AppliedSummary(A.service_group, True, 2), *others)))
    [note] = report(*COUPLE, services=[with_ring_state(service.desired_service(RING), text)]).all_findings
    assert (note.kind.code, note.kind.severity) == ("StoredOnlyInRing", Severity.NOTE)
    assert "values from hab config apply and 2 files from hab file upload" in note.message


@pytest.mark.parametrize(
    ("reported", "named"),
    [(NameSample(1, ("b",)), "b"), (NameSample(5, ("a", "b", "c")), "abcde"), (NameSample(1, ("gone",)), "")],
)
def test_report_names_the_pods_that_may_lack_applied_values(reported, named) -> None:
    group = A.service_group
    health = RingHealth(members=5, applied=(AppliedSummary(group, True, 0),), without_values={group: reported})
    pods = [pod(name, "b" if name == "a" else "a") for name in "abcde"]
    findings = report(*pods, services=[with_ring_state(service.desired_service(RING), to_text(health))]).all_findings
    notes = [finding for finding in findings if finding.kind.code == "MayLackAppliedValues"]
    assert [name for note in notes for name in note.pods] == [f"{RING.namespace}/{name}" for name in named]
    assert sum("wait-for-ring" in finding.advice for finding in findings) == bool(named)

    waiting = [with_fields(member, waits_for_ring=True) for member in pods]
    for members, state in (waiting, health), (pods, RingHealth(members=5)):  # These are the two cures.
        after = report(*members, services=[with_ring_state(service.desired_service(RING), to_text(state))])
        assert "MayLackAppliedValues" not in [finding.kind.code for finding in after.all_findings]
