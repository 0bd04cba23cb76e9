"""Rings of this namespace and of others: their names, who may join, and what becomes of the pod."""

from __future__ import annotations

import re

import pytest
from hypothesis import assume, given
from hypothesis import strategies as st

from tests.unit.making import a_pod, env, injected, with_redis
from webhook.annotations.kinds import RING
from webhook.annotations.rings import Ring, shared_rings
from webhook.annotations.situation import Layer, Rules
from webhook.inject import EngineSettings, Situation, apply, inject

LABEL_VALUE = re.compile(r"[A-Za-z0-9](?:[A-Za-z0-9_.-]{0,61}[A-Za-z0-9])?")
"""apimachinery's IsValidLabelValue."""
OBJECT_NAME = re.compile(r"(?=.{1,253}$)[a-z0-9](?:[-a-z0-9]*[a-z0-9])?(?:\.[a-z0-9](?:[-a-z0-9]*[a-z0-9])?)*")
"""A DNS subdomain, as the names of Secrets are."""


def dns_labels(longest: int) -> st.SearchStrategy[str]:
    return st.from_regex(rf"[a-z0-9](?:[-a-z0-9]{{0,{longest - 2}}}[a-z0-9])?", fullmatch=True)


NAMES, NAMESPACES = dns_labels(50), dns_labels(63)


def joining(*rings: str, namespace: str = "shop") -> Situation:
    """A pod's namespace, in an installation that shares these rings."""
    return Situation(namespace=namespace, settings=EngineSettings(shared_rings=frozenset(rings)))


# names ----------------------------------------------------------------------------------------------------------------


@given(NAMES, NAMESPACES, NAMESPACES)
def test_ring_round_trips_through_a_pod(name: str, home: str, elsewhere: str) -> None:
    assume(len(f"{name}.{home}") <= 63)
    ring = Ring(home, name)
    for namespace in (home, elsewhere):
        label = ring.label_in(namespace)
        assert Ring.of(label, namespace) == ring
        assert RING.parse(label) == label
        assert LABEL_VALUE.fullmatch(label)
        assert OBJECT_NAME.fullmatch(ring.key_secret_in(namespace))
    assert len(ring.service) <= 63


@pytest.mark.parametrize(
    "label", ["", ".", "shared.", ".infra", "a.b.c", "Shared", "a_b", "a.B", "-a", "a" * 51, "a" * 50 + "." + "b" * 13]
)
def test_label_set_by_hand_may_be_no_ring(label: str) -> None:
    with pytest.raises(ValueError, match="is not the name of a ring"):
        Ring.of(label, "shop")


@given(NAMES, NAMES, NAMESPACES, NAMESPACES, NAMESPACES)
def test_two_rings_have_no_name_in_common(one: str, other: str, home: str, away: str, namespace: str) -> None:
    first, second = Ring(home, one), Ring(away, other)
    assume(first != second)
    assert first.label_in(namespace) != second.label_in(namespace)
    assert first.key_secret_in(namespace) != second.key_secret_in(namespace)
    assert first.service_dns("cluster.local") != second.service_dns("cluster.local")


# the setting ----------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("text", "rings"),
    [
        ("", set()),
        (" , ", set()),
        ("shared.infra", {"shared.infra"}),
        ("shared.infra,logs.platform", {"shared.infra", "logs.platform"}),
        ("shared.infra, logs.platform,\nshared.infra", {"shared.infra", "logs.platform"}),
    ],
)
def test_shared_rings_are_a_list(text: str, rings: set[str]) -> None:
    assert shared_rings(text) == rings


@pytest.mark.parametrize("word", ["shared", "a.b.c", "Shared.infra", ".infra", "shared.", "*", "a" * 51 + ".b"])
def test_shared_ring_without_its_namespace_is_refused_by_name(word: str) -> None:
    with pytest.raises(ValueError, match=r"allowed: name\.namespace") as refused:
        shared_rings(f"logs.platform,{word}")
    assert f'"{word}"' in str(refused.value)


# pods -----------------------------------------------------------------------------------------------------------------


def test_rings_own_namespace_needs_no_list_and_may_use_either_name() -> None:
    here = Situation(namespace="infra")
    results = []
    for name in ("shared.infra", "shared"):
        pod = a_pod(with_redis(ring=name, ring_key="managed"))
        after = apply(pod, injected(pod, here)[1].operations)
        assert after["metadata"]["labels"]["habitat.sh/ring"] == "shared"
        del after["metadata"]["annotations"]["habitat.sh/ring"]
        results.append(after)
    assert results[0] == results[1]  # the record's digest, too: changing the name restarts nothing twice


def test_without_shared_rings_the_refusal_names_none() -> None:
    [problem] = inject(a_pod(with_redis(ring="shared.infra"))).problems
    assert problem.allowed.startswith("allowed: a ring in this namespace, such as shared; to share it, ask")


def test_refusal_shows_a_few_of_many_shared_rings() -> None:
    many = [f"r{i}.infra" for i in range(9)]
    [problem] = inject(a_pod(with_redis(ring="shared.infra")), joining(*many)).problems
    assert "a shared one: r0.infra, r1.infra, r2.infra, r3.infra, r4.infra, …; to share it" in problem.allowed


def test_refusal_comes_together_with_all_other_problems_and_in_every_mode() -> None:
    for more in ({"discovery": "none"}, {"peer": "10.0.0.1"}, {"discovery": "dns"}):
        outcome = inject(a_pod(with_redis(ring="shared.infra", group="a b") | more))
        assert [p.where for p in outcome.problems] == ["habitat.sh/group", "habitat.sh/ring"]


def test_ring_that_a_namespace_or_a_policy_says_is_held_to_the_same_list() -> None:
    layer = Layer("namespace shop", {"ring": "shared.infra"})
    default, forced = Rules(defaults=(layer,)), Rules(forced=(layer,))
    [problem] = inject(a_pod(), Situation(rules=forced)).problems
    assert problem.what.endswith("that is not shared (from namespace shop)")
    container, outcome = injected(a_pod(), Situation(rules=default))
    assert env(container)["HABITAT_RING"] == "default"
    said = (
        'the default ring of namespace shop is ignored: "shared.infra" is a ring in namespace infra that is not shared'
    )
    assert outcome.warnings[0].startswith(said)
    for rules in (default, forced):
        listed = EngineSettings(shared_rings=frozenset({"shared.infra"}))
        container, _ = injected(a_pod(), Situation(rules=rules, settings=listed))
        assert env(container)["HABITAT_RING"] == "shared.infra"


def test_where_it_is_not_known_what_is_shared_a_ring_is_taken_with_a_warning() -> None:
    anywhere = EngineSettings(shared_rings=None)
    container, outcome = injected(a_pod(with_redis(ring="shared.infra")), Situation(settings=anywhere))
    assert env(container)["HABITAT_RING"] == "shared.infra"
    assert outcome.warnings == ("habitat.sh/ring: the webhook refuses shared.infra unless its --shared-rings lists it",)
    assert injected(a_pod(with_redis(ring="shared")), Situation(settings=anywhere))[1].warnings == ()


def test_pod_that_was_injected_is_refused_once_its_ring_is_no_longer_shared() -> None:
    pod = a_pod(with_redis(ring="shared.infra"))
    after = apply(pod, inject(pod, joining("shared.infra")).operations)
    assert inject(after, joining("shared.infra")).reason.code == "AlreadyCurrent"
    assert inject(after, joining()).reason.code == "Invalid"
