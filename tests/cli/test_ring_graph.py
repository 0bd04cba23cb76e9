"""Test `habitat-webhook ring graph`, which draws rings as text and in the DOT language."""

from collections.abc import Sequence

from testbed.processes.command_line import error_message
from testbed.samples.ring_pods import a_ring_pod, injected_pod, stored
from testbed.servers.apiserver import FakeApiServer
from webhook.cli.output.ring_graph import as_dot, as_text
from webhook.diagnosis.status.examine import build_report
from webhook.diagnosis.status.report import RingStatus, Scope
from webhook.rings.core.pod_parser import ring_pod
from webhook.rings.core.pods import RingPod


def rings(*members: RingPod) -> Sequence[RingStatus]:
    return build_report(members, [], {}, Scope("shop")).rings


def islands() -> Sequence[RingStatus]:
    """Return two rings. The second has two groups, a pod without a list, and an address of no pod."""
    return rings(
        a_ring_pod("cache-0", "10.0.1.1", ring="cache"),
        a_ring_pod("web-1", "10.0.0.1", peers=["10.0.0.2", "10.0.0.9"]),
        a_ring_pod("web-2", "10.0.0.2", peers=["10.0.0.1"]),
        a_ring_pod("web-3", "10.0.0.3", peers=["10.0.0.2"]),
        a_ring_pod("other-10", "10.0.0.10", peers=["10.0.0.11"]),
        a_ring_pod("other-11", "10.0.0.11"),
        a_ring_pod("alone", "10.0.0.12"),
        a_ring_pod("starting", running=False),
        a_ring_pod("going", "10.0.0.13", peers=["10.0.0.1"], going=True),
    )


def test_graph_text_has_the_groups_of_each_ring_and_the_peers_of_each_pod() -> None:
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


def test_graph_text_allows_for_peers_in_other_namespaces() -> None:
    text = as_text(rings(a_ring_pod("guest", "10.0.0.1", ring="shared.infra", peers=["10.0.0.2"])))
    assert text.splitlines() == [
        "ring shared in namespace infra: 1 live pod, 1 group",
        "group 1: 1 pod",
        "  shop/guest  10.0.0.1  -> 10.0.0.2 (not seen)",
    ]


DOT = r"""digraph rings {
  rankdir=LR;
  node [shape=box, style="rounded,filled", fillcolor=white, fontname="sans-serif"];
  subgraph "cluster_0" {
    label="ring cache in namespace shop: 1 live pod, 1 group";
    "shop/a\"b\\" [label="a\"b\\\n10.0.1.1", color="#2e7d32", tooltip="first of its ring, ready"];
  }
  subgraph "cluster_1" {
    label="ring default in namespace shop: 2 live pods, 1 group";
    "shop/web-1" [label="web-1\n10.0.0.1", color="#2e7d32", tooltip="seeded, ready"];
    "shop/web-2" [label="web-2\n10.0.0.2", color="#c62828", tooltip="not seeded, not ready"];
    "default.shop/\x1b[2J" [label="\x1b[2J", color="#9e9e9e", tooltip="no pod", style="rounded,dashed"];
    "shop/web-1" -> "shop/web-2";
    "shop/web-1" -> "default.shop/\x1b[2J";
  }
}"""


def test_dot_has_a_cluster_for_each_ring_an_edge_for_each_peer_and_escapes_names() -> None:
    statuses = rings(
        a_ring_pod('a"b\\', "10.0.1.1", ring="cache"),
        a_ring_pod("web-1", "10.0.0.1", peers=["10.0.0.2", "\x1b[2J"]),
        a_ring_pod("web-2", "10.0.0.2", ready=False),
    )
    assert as_dot(statuses) == DOT
    assert r"web-2, \x1b[2J (no pod)" in as_text(statuses)


def test_ring_graph_draws_all_rings_or_the_named_one(api: FakeApiServer) -> None:
    api["pods"] = [stored(injected_pod("a", ring="cache"), "10.0.0.1"), stored(injected_pod("b"), "10.0.0.2")]
    both = rings(*map(ring_pod, api["pods"]))
    assert api.run("ring", "graph").stdout == as_text(both) + "\n"
    assert api.run("ring", "graph", "cache").stdout == as_text(both[:1]) + "\n"
    assert api.run("ring", "graph", "-A", "cache.shop", "-o", "dot").stdout == as_dot(both[:1]) + "\n"
    assert "no ring x in namespace shop; available rings: cache.shop, default.shop" in error_message(
        api.run("ring", "graph", "x")
    )
