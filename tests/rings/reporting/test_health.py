"""Test that the health of a ring is stored as a short text that can be parsed again."""

import json

import pytest
from hypothesis import given
from hypothesis import strategies as st

from webhook.rings.core.service import STATE_LENGTH
from webhook.rings.observation.client import ProbeError
from webhook.rings.reporting.health import NameSample, RingHealth
from webhook.rings.reporting.health_json import from_text, to_text

WORDS = st.text("abc-./:0", min_size=1, max_size=90).map(lambda word: "x" + word)
NAME_SAMPLES = st.lists(WORDS, max_size=3).flatmap(
    lambda first: st.integers(len(first), 5000 if first else 0).map(lambda count: NameSample(count, tuple(first)))
)
RING_HEALTHS = st.builds(
    RingHealth,
    members=st.integers(0, 5000),
    leaders=st.dictionaries(WORDS, WORDS | st.just(""), max_size=9),
    lost=NAME_SAMPLES,
    merged=NAME_SAMPLES,
    external=NAME_SAMPLES,
    unreachable=st.dictionaries(st.sampled_from(ProbeError), NAME_SAMPLES.filter(bool)),
)


def counts(health: RingHealth) -> tuple[object, ...]:
    return (
        health.members,
        health.lost.count,
        health.merged.count,
        {error: names.count for error, names in health.unreachable.items()},
    )


@given(RING_HEALTHS)
def test_text_is_short_and_keeps_every_number(health: RingHealth) -> None:
    assert len(to_text(health)) <= STATE_LENGTH
    assert counts(from_text(to_text(health))) == counts(health)


def test_text_of_a_typical_ring_round_trips() -> None:
    health = RingHealth(
        6,
        {"web.default": "web-0"},
        lost=NameSample(4, ("a", "b", "c")),
        unreachable={ProbeError.TOKEN: NameSample(1, ("web-1",))},
    )
    assert from_text(to_text(health)) == health


TEXT = st.text("a0 /\x1b\n\x00é", max_size=9)
JSON = st.recursive(
    st.none() | st.booleans() | st.integers() | TEXT,
    lambda inner: st.lists(inner, max_size=4) | st.dictionaries(TEXT, inner, max_size=4),
    max_leaves=8,
)
KEYS = st.sampled_from(["members", "leaders", "lost", "unmet", "merged", "outside", "silent"])


@given(st.dictionaries(KEYS, JSON | st.fixed_dictionaries({"count": JSON, "first": JSON})))
def test_text_from_another_writer_yields_only_printable_names(document: dict[str, object]) -> None:
    health = from_text(json.dumps(document))
    if health is not None:
        words = [
            *health.leaders,
            *health.leaders.values(),
            *health.lost.first,
            *health.merged.first,
            *health.external.first,
        ]
        assert all(word.isascii() and word.isprintable() for word in words)


@pytest.mark.parametrize("text", ["", "{", "[]", "1", "x" * 2000, '{"members": "\x1b[2J"}'])
def test_invalid_text_is_ignored(text: str) -> None:
    assert from_text(text) is None
