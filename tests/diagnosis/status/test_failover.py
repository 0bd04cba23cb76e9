"""Test the time without a leader that `status` shows for a dead node."""

import math
from dataclasses import replace
from typing import Any

import pytest

from testbed.samples.ring_pods import with_fields
from tests.diagnosis.status.test_leaders import HEALTH, LATER, LEADER, LEADING, B, C, report
from webhook.cli.output.ring_tree import Style
from webhook.cli.output.status_json import as_json
from webhook.cli.output.status_text import render
from webhook.diagnosis.status.nodes import NodeLabels
from webhook.rings.core.pods import RingPod
from webhook.rings.leaders.record import Copy, Record
from webhook.rings.observation.client import ProbeError
from webhook.rings.reporting.health import NameSample
from webhook.rings.reporting.service_state import GroupSummary

OTHERS = [with_fields(C, name=n, uid=n, service_group="api.default", has_leader_topology=False) for n in "defghi"]
FENCING = replace(LEADING, synchronous=True, in_sync=tuple(replace(copy, fencing=True) for copy in LEADING.in_sync))


@pytest.mark.parametrize(
    ("pods", "stored", "seconds", "advice"),
    [
        ([LEADER, B, C], LEADING, 16, "\n"),
        ([LEADER, B, C, *OTHERS], LEADING, 46, "; 16 s in a ring of its own"),
        ([LEADER, B, C, *OTHERS], FENCING, 10, "\n"),
        ([LEADER, B], LEADING, 60, "; a third pod shortens that"),
    ],
)
def test_time_after_a_dead_node_is_shown_with_the_way_to_shorten_it(pods, stored, seconds, advice):
    result = report(*pods, stored=stored)
    assert f"writes stop for about {seconds} s{advice}" in render(result, Style(LATER))
    assert as_json(result, LATER)["rings"][0]["groups"][0]["failoverSeconds"] == seconds


@pytest.mark.parametrize(("configured", "seconds"), [(12, 15), (32, 35), (math.inf, 46)])
def test_declared_time_is_shown_only_as_far_as_the_settings_keep_it(configured, seconds):
    members = [with_fields(member, fenced_after=12) for member in (LEADER, B, C)]
    result = report(*members, *OTHERS, stored=LEADING, summary=GroupSummary(min_fenced_after=configured))
    assert f"writes stop for about {seconds} s" in render(result, Style(LATER))


@pytest.mark.parametrize(
    ("pods", "health"),
    [
        ([LEADER], HEALTH),
        ([LEADER, B, with_fields(C, controller_picks_leader=False)], HEALTH),
        ([LEADER, B, C], replace(HEALTH, unreachable={ProbeError.KEY: NameSample(3, ("a", "b", "c"))})),
        ([LEADER, B, C], None),
    ],
)
def test_no_time_is_promised_unless_the_controller_can_appoint_a_follower(pods, health):
    result = report(*pods, stored=LEADING, health=health)
    assert "failover of" not in render(result, Style(LATER))
    assert as_json(result, LATER)["rings"][0]["groups"][0]["failoverSeconds"] is None


def placed(nodes: str, *, synchronous: bool = False, **fields: object) -> tuple[list[RingPod], Record]:
    """Return a pod on each of these nodes, of which the first one leads, and a record in which all are in sync."""
    pods = [with_fields(B, name=f"p{n}", uid=f"p{n}", node=node, **fields) for n, node in enumerate(nodes)]
    copies = tuple(replace(Copy.of(pod, "", 0, 0), fencing=synchronous) for pod in pods)
    return pods, replace(LEADING, leader=copies[0], in_sync=copies, behind=(), synchronous=synchronous)


@pytest.mark.parametrize(
    ("nodes", "kind", "seconds", "text"),
    [
        ("xyyzz", {"synchronous": True}, 10, "about 10 s"),
        ("xxyyz", {"synchronous": True}, None, "only the leader and p1 may have the last write"),
        ("xyyzz", {"fenced_after": 12}, 15, "about 15 s"),
        ("xxyyz", {"fenced_after": 12}, 32, "about 32 s"),
        ("xxyz", {}, 60, "a majority on other nodes shortens that"),
        ("xxy", {}, None, "only 1 of 3 members would remain"),
        ("xx", {}, None, "only 0 of 2 members would remain"),
        ("xy", {"synchronous": True}, None, "would need a follower"),
        ("xy", {"fenced_after": 12}, None, "would need a follower"),
    ],
)
def test_time_follows_from_the_members_on_the_leaders_node(
    nodes: str, kind: dict[str, Any], seconds: int | None, text: str
) -> None:
    pods, stored = placed(nodes, **kind)
    result = report(*pods, stored=stored)
    assert text in render(result, Style(LATER))
    assert as_json(result, LATER)["rings"][0]["groups"][0]["failoverSeconds"] == seconds


@pytest.mark.parametrize(
    ("nodes", "zones", "synchronous", "shared"),
    [
        ("xyyz", "", True, "p1 and p2 are on node y"),
        ("xyz", "112", True, "p0 and p1 are in zone 1"),
        ("xyz", "123", True, ""),
        ("xyz", "111", True, ""),
        ("xyyz", "", False, ""),
    ],
)
def test_synchronous_pods_in_one_place_are_noted(nodes: str, zones: str, shared: str, *, synchronous: bool) -> None:
    pods, stored = placed(nodes, synchronous=synchronous)
    findings = report(*pods, stored=stored, node_labels=NodeLabels(dict(zip(nodes, zones, strict=False)))).all_findings
    notes = [finding.message for finding in findings if finding.kind.code == "SynchronousPodsTogether"]
    assert "".join(notes).rpartition(": ")[2] == shared
