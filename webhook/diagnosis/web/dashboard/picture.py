"""Turn a report on rings into what the dashboard shows. This module does no I/O.

The picture has a part for each ring, and an overview for everything else. Its cost is linear in the number
of pods.
"""

from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import asdict, dataclass, replace
from typing import Any

import orjson

from webhook.common.findings.model import Finding, Severity
from webhook.common.text import pluralize
from webhook.diagnosis.formatting import finding_json
from webhook.diagnosis.status.binds import describe_service_binds
from webhook.diagnosis.status.failover import describe_failovers
from webhook.diagnosis.status.leaders import describe_copies
from webhook.diagnosis.status.report import KeyStatus, PodState, PodStatus, Presence, RingReport, RingStatus
from webhook.diagnosis.status.startup import UnreadyContainer
from webhook.diagnosis.status.workload_table import workload_table
from webhook.diagnosis.unchecked import remarks
from webhook.diagnosis.web.dashboard.events import ControllerEvent, newest_first
from webhook.diagnosis.web.dashboard.members import member_json, state_of
from webhook.diagnosis.web.dashboard.next_command import next_command
from webhook.rings.core.pods import RingPod, full_name, short_name
from webhook.rings.leaders.record import Phase

OVERVIEW = "overview"
OUTSIDE = "outside"
"""The part for pods that are in no ring."""
_MAX_LABEL_LENGTH = 9

EMPTY = "empty"
"""The rating of a ring that has no pods, and so is neither healthy nor broken."""

NO_SERVICE = "not injected"
"""The group of pods that carry a ring's label, but were not injected."""

_ELECTION_IN_PROGRESS = "no leader, election in progress"
_WAITING = "no leader, waiting for members"
_LEADER_UNKNOWN = "leader unknown"
"""No Supervisor has reported a leader to the controller."""

_MAX_EVENTS = 12
_MAX_EVENTS_PER_RING = 8


@dataclass(frozen=True, slots=True)
class Outage:
    """Why the picture is out of date. `since` is in seconds since the epoch."""

    text: str
    since: float


@dataclass(frozen=True, slots=True, kw_only=True)
class PageContext:
    """What the page shows beside the rings."""

    cluster: str
    """The name by which the user knows the cluster."""
    program: str
    """The name by which the command line was called."""
    connection: str = ""
    """The options that direct a command to the cluster, such as " --context prod"."""
    events: Sequence[ControllerEvent] | None = ()
    """The controller's Events, or None if the user may not list them."""
    installation: Sequence[Finding] = ()
    """The findings about the installation."""
    containers: Mapping[str, UnreadyContainer]
    """The containers of pods that are not Ready, by the pod's uid."""


def build_picture(report: RingReport, context: PageContext, outage: Outage | None) -> dict[str, bytes]:
    """Return the parts of the picture in JSON, by name."""
    events = newest_first(context.events or ())
    by_ring = defaultdict(list)
    for event in events if len(events) > _MAX_EVENTS else ():  # Otherwise, the overview has all of them.
        by_ring[event.ring].append(event)
    rings = {_ring_id(status): _ring_part(status, context, by_ring[_ring_id(status)]) for status in report.rings}
    if report.outside:
        rings[OUTSIDE] = _outside_part(report, context)
    members = [pod for pod in report.pods if pod.state is not PodState.TERMINATING]
    about_workloads = [replace(finding, message=finding.sentence) for finding in report.general_findings]
    overview = {
        "cluster": context.cluster,
        "namespace": report.scope.namespace,
        "program": context.program,
        "connection": context.connection,
        "workloads": [list(map(tuple, row)) for row in workload_table(report)],
        "rings": list(rings),
        "pods": len(members),
        "ready": sum(member.serves for member in members),
        "findings": list(map(finding_json, (*context.installation, *about_workloads))),
        "unchecked": remarks(report.unchecked),
        "notServing": sum(status.lacks_ready_pod for status in report.workloads),
        "actions": None if context.events is None else list(map(asdict, events[:_MAX_EVENTS])),
        "outage": asdict(outage) if outage else None,
    }
    return {name: orjson.dumps(part) for name, part in {OVERVIEW: overview, **rings}.items()}


def _ring_id(status: RingStatus) -> str:
    return f"{status.ring.namespace}/{status.ring.name}"


def _ring_part(status: RingStatus, context: PageContext, events: Sequence[ControllerEvent]) -> dict[str, Any]:
    present = [p for p in status.pods if p.state not in (PodState.TERMINATING, PodState.NOT_INJECTED)]
    findings_by_pod = _findings_by_pod(status.findings)
    worst = _worst_severity(status.findings)
    peers = {uid: [full_name(other) for other in others] for uid, others in status.graph.peers.items()}
    return {
        "name": status.ring.name,
        "namespace": status.ring.namespace,
        "summary": _readiness_summary(present),
        "worst": EMPTY if not present and worst != Severity.ERROR.value else worst,
        "groups": [
            _group_json(name, pods, findings_by_pod, context, peers) | _leadership(status, name, pods)
            for name, pods in _pods_by_group(status.pods)
        ],
        "findings": list(map(finding_json, status.findings)),
        "facts": _facts(status),
        "actions": list(map(asdict, events[:_MAX_EVENTS_PER_RING])),
    }


def _outside_part(report: RingReport, context: PageContext) -> dict[str, Any]:
    findings_by_pod = _findings_by_pod(report.findings)
    return {
        "name": "Pods in no ring",
        "namespace": report.scope.namespace,
        "summary": pluralize(len(report.outside), "pod"),
        "worst": _worst_severity(report.findings),
        "groups": [
            _group_json(name, pods, findings_by_pod, context, {}) for name, pods in _pods_by_group(report.outside)
        ],
        "findings": list(map(finding_json, report.findings)),
        "facts": [],
        "actions": [],
    }


def _readiness_summary(members: Sequence[PodStatus]) -> str:
    ready = sum(member.serves for member in members)
    pods = pluralize(len(members), "pod")
    if not members:
        return "no pods"
    return pods if ready == len(members) else f"{ready} of {pods} ready"


def _worst_severity(findings: Iterable[Finding]) -> str:
    severities = {finding.kind.severity for finding in findings}
    return next((s.value for s in (Severity.ERROR, Severity.NOTE) if s in severities), Severity.OK.value)


def _pods_by_group(pods: Iterable[PodStatus]) -> list[tuple[str, list[PodStatus]]]:
    """Return the pods of each service group, the oldest first, so that a new pod moves no other."""
    groups: dict[str, list[PodStatus]] = defaultdict(list)
    for pod in sorted(pods, key=lambda p: (p.pod.created, p.pod.name)):
        member = pod.pod
        groups[
            member.service_group if member.injected and not member.service_group.startswith(".") else NO_SERVICE
        ].append(pod)
    return sorted(groups.items())


def _group_json(
    name: str,
    pods: Sequence[PodStatus],
    findings_by_pod: Mapping[str, Sequence[Finding]],
    context: PageContext,
    peers: Mapping[str, Sequence[str]],
) -> dict[str, Any]:
    members = []
    for pod, label in zip(pods, _short_labels([p.pod for p in pods]), strict=True):
        member = pod.pod
        findings = findings_by_pod.get(full_name(member), ())
        command = next_command(pod, findings, context.containers.get(member.uid), context.program) + context.connection
        members.append(
            member_json(pod, findings) | {"command": command, "label": label, "peers": peers.get(member.uid, ())}
        )
    return {"name": name, "leader": None, "election": "", "members": members}


def _findings_by_pod(findings: Iterable[Finding]) -> Mapping[str, Sequence[Finding]]:
    findings_by_pod: dict[str, list[Finding]] = defaultdict(list)
    for finding in findings:
        for name in finding.pods:
            findings_by_pod[name].append(finding)
    return findings_by_pod


def _leadership(status: RingStatus, group: str, pods: Sequence[PodStatus]) -> dict[str, str | None]:
    """Return the leader of a group: the pod with the label, or else the one that the Supervisors name."""
    if not any(p.pod.has_leader_topology for p in pods if p.state is not PodState.TERMINATING):
        return {}
    present = [p.pod for p in pods if p.state not in (PodState.TERMINATING, PodState.NODE_LOST)]
    reported_leader = status.health.leaders.get(group) if status.health else None
    labeled = (p.pod for p in pods if p.role == "leader")
    reported = (pod for pod in present if reported_leader and short_name(pod, status.ring.namespace) == reported_leader)
    if leader := next(labeled, None) or next(reported, None):
        return {"leader": full_name(leader)}
    if group in status.groups and status.groups[group].phase is Phase.WAITING:
        return {"election": _WAITING}
    return {"election": _LEADER_UNKNOWN if reported_leader is None else _ELECTION_IN_PROGRESS}


def _facts(status: RingStatus) -> list[tuple[str, str]]:
    """Return the facts about a ring, as pairs of a name and a text."""
    states = Counter(state_of(pod) for pod in status.pods)
    facts = [("Members", ", ".join(f"{count} {state}" for state, count in states.most_common()) or "none")]
    facts += [("Service", f"{status.ring.service}: {status.service.presence.value}")]
    facts += [("Ring key", _describe_key(key)) for key in status.keys] or [("Ring key", "none")]
    if status.health and status.health.members:
        agreement = ", which all know each other" if status.is_whole else ""
        facts.append(("Supervisors see", pluralize(status.health.members, "member") + agreement))
    elif any(pod.pod.has_leader_topology for pod in status.pods):
        facts.append(("Supervisors see", "unknown, because none has responded to the controller"))
    if status.health and status.health.without_peers:
        facts.append(("Without peers", pluralize(status.health.without_peers, "Supervisor")))
    if status.health and status.health.former_members:
        facts.append(("Former members", str(status.health.former_members)))
    facts += [(f"Binds of {group}", binds) for group, binds in describe_service_binds(status)]
    facts += [(f"Data of {group}", copies) for group, copies in describe_copies(status)]
    return facts + [(f"Failover of {group}", failover) for group, failover in describe_failovers(status)]


def _describe_key(key: KeyStatus) -> str:
    if not key.managed:
        return f"your own, Secret {key.secret}"
    return "managed" if key.presence in (Presence.PRESENT, Presence.UNCHECKED) else f"managed, {key.presence.value}"


def _short_labels(pods: Sequence[RingPod]) -> list[str]:
    """Return a short name for each pod of a group: its last part, if that is unique."""
    suffixes = [pod.name.rpartition("-")[2] for pod in pods]
    count = Counter(suffixes)
    return [
        pod.name if len(pod.name) <= _MAX_LABEL_LENGTH or count[suffix] > 1 else f"…{suffix}"
        for pod, suffix in zip(pods, suffixes, strict=True)
    ]
