"""`habitat-webhook ring graph`: rings as text and DOT."""

from __future__ import annotations

import re
from collections.abc import Sequence

import pytest

from tests.cli.api import Api
from tests.cli.running import failure
from tests.support.ring_pods import a_member, injected_pod, stored
from webhook.cli.drawing import as_dot, as_text
from webhook.controller.rings.pods import Member, member
from webhook.diagnosis.rings.diagnosis import build
from webhook.diagnosis.rings.report import RingStatus, Scope

QUOTED = r'"(?:[^"\\]|\\.)*"'
ATTRIBUTES = rf"\[\w+={QUOTED}(?:, \w+={QUOTED})*\]"


def rings(*members: Member) -> Sequence[RingStatus]:
    return build(members, [], {}, Scope("shop")).rings


def islands() -> Sequence[RingStatus]:
    """Two rings; in the second there are two groups, one without any list, and an address that nobody has."""
    return rings(
        a_member("cache-0", "10.0.1.1", ring="cache"),
        a_member("web-1", "10.0.0.1", peers=["10.0.0.2", "10.0.0.9"]),
        a_member("web-2", "10.0.0.2", peers=["10.0.0.1"]),
        a_member("web-3", "10.0.0.3", peers=["10.0.0.2"]),
        a_member("other-10", "10.0.0.10", peers=["10.0.0.11"]),
        a_member("other-11", "10.0.0.11"),
        a_member("alone", "10.0.0.12"),
        a_member("starting", running=False),
        a_member("going", "10.0.0.13", peers=["10.0.0.1"], going=True),
    )


def test_control_characters_of_others_are_escaped() -> None:
    found = rings(a_member("web-1", "10.0.0.1", peers=["\x1b[2J"]))
    for text in (as_text(found), as_dot(found)):
        assert r"\x1b[2J" in text
        assert "\x1b" not in text


def test_text_has_each_ring_s_groups_and_whom_each_pod_names() -> None:
    assert (
        as_text(islands())
        == """\
ring cache in namespace shop: 1 live pod, 1 group
group 1: 1 pod
  cache-0  10.0.1.1  -> none

ring default in namespace shop: 6 live pods, 3 groups
group 1: 3 pods
  web-1     10.0.0.1   -> web-2, 10.0.0.9 (no pod)
  web-2     10.0.0.2   -> web-1
  web-3     10.0.0.3   -> web-2
group 2: 2 pods
  other-10  10.0.0.10  -> other-11
  other-11  10.0.0.11  -> none
group 3: 1 pod
  alone     10.0.0.12  -> none"""
    )


def test_text_does_not_call_an_address_nobody_s_that_may_be_in_another_namespace() -> None:
    text = as_text(rings(a_member("guest", "10.0.0.1", ring="shared.infra", peers=["10.0.0.2"])))
    assert text.splitlines() == [
        "ring shared in namespace infra: 1 live pod, 1 group",
        "group 1: 1 pod",
        "  shop/guest  10.0.0.1  -> 10.0.0.2 (not seen)",
    ]


def test_dot_has_a_cluster_for_each_ring_and_an_edge_for_each_entry() -> None:
    lines = as_dot(islands()).splitlines()
    assert lines[0] == "digraph rings {"
    assert lines[-1] == "}"
    assert [line for line in lines if "subgraph" in line] == ['  subgraph "cluster_0" {', '  subgraph "cluster_1" {']
    edges = {tuple(re.findall(QUOTED, line)) for line in lines if "->" in line}
    assert edges == {
        ('"shop/web-1"', '"shop/web-2"'),
        ('"shop/web-1"', '"default.shop/10.0.0.9"'),
        ('"shop/web-2"', '"shop/web-1"'),
        ('"shop/web-3"', '"shop/web-2"'),
        ('"shop/other-10"', '"shop/other-11"'),
    }
    assert '    "shop/web-1" [label="web-1\\n10.0.0.1", color="#2e7d32", tooltip="seeded, ready"];' in lines
    (stranger,) = [line for line in lines if line.startswith('    "default.shop/10.0.0.9" [')]
    assert stranger.endswith('tooltip="no pod", style="rounded,dashed"];')


@pytest.mark.parametrize("name", ["web-1", 'a"b', "a\\", "a\\nb", "</svg>&"])
def test_dot_is_what_the_language_allows_whatever_a_pod_is_called(name: str) -> None:
    """The grammar of https://graphviz.org/doc/info/lang.html, as far as it is used."""
    pod = injected_pod("x")
    pod["metadata"]["name"] = name
    drawn = as_dot(rings(member(stored(pod, "10.0.0.1", peers=["10.0.0.9"]))))
    statement = re.compile(
        rf"digraph rings {{|  subgraph {QUOTED} {{|  }}|}}"
        rf"|  rankdir=LR;|    label={QUOTED};|  node \[shape=box, style={QUOTED}, fillcolor=white, fontname={QUOTED}\];"
        rf"|    {QUOTED} {ATTRIBUTES};|    {QUOTED} -> {QUOTED};"
    )
    assert [line for line in drawn.splitlines() if not statement.fullmatch(line)] == []
    assert drawn.count("{") == drawn.count("}")


def test_ring_graph_draws_all_rings_or_the_named_one(api: Api) -> None:
    api["pods"] = [stored(injected_pod("a", ring="cache"), "10.0.0.1"), stored(injected_pod("b"), "10.0.0.2")]
    both = rings(*map(member, api["pods"]))
    assert api.run("ring", "graph").stdout == as_text(both) + "\n"
    assert api.run("ring", "graph", "cache").stdout == as_text(both[:1]) + "\n"
    assert api.run("ring", "graph", "-A", "cache.shop", "-o", "dot").stdout == as_dot(both[:1]) + "\n"
    assert "no ring x in namespace shop; there are: cache.shop, default.shop" in failure(api.run("ring", "graph", "x"))
