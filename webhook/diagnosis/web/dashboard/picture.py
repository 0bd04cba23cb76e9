"""Turn a report on rings into what the dashboard shows. This module does no I/O.

The picture has a part for each ring, and an overview for everything else. Its cost is linear in the number
of pods.
"""

from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import asdict, dataclass, replace
from datetime import datetime
from typing import Any

import orjson

from webhook.common.commands import Quoted, command
from webhook.common.findings.model import Finding, Severity, Trait
from webhook.common.objects.raw import mapping
from webhook.common.text import pluralize
from webhook.diagnosis.formatting import finding_json
from webhook.diagnosis.status.binds import describe_service_binds
from webhook.diagnosis.status.failover import describe_failovers
from webhook.diagnosis.status.leaders import describe_copies
from webhook.diagnosis.status.report import KeyStatus, PodState, PodStatus, Presence, RingReport, RingStatus
from webhook.diagnosis.status.startup import UnreadyContainer
from webhook.diagnosis.status.workloads import workload_table
from webhook.diagnosis.unchecked import remarks
from webhook.rings.core import service
from webhook.rings.core.pods import RingPod, full_name, short_name
from webhook.rings.leaders.record import Phase

OVERVIEW = "overview"
OUTSIDE = "outside"
"""The part for pods that are in no ring."""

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


_DESCRIPTIONS = {
    PodState.RUNNING: "The pod is Ready.",
    PodState.RESTARTING: "Its Supervisor has exited, and is being restarted.",
    PodState.STARTING: "Its Supervisor has not started yet.",
    PodState.WAITS_FOR_KEY: "The pod is waiting for the Secret with the ring key.",
    PodState.TERMINATING: "The pod is terminating, or has finished.",
    PodState.NOT_INJECTED: "The pod has the label of the ring, but was not injected.",
    PodState.NODE_LOST: "The pod's node does not answer.",
}
_UNREADY_DESCRIPTION = "Its Supervisor is running, but the pod is not Ready."
_NO_KNOWN_PROBLEM = "No problem is known. A new pod needs a few seconds."

_UNREADY = "not ready"
"""The state of a pod that is not Ready although its Supervisor runs."""

_MAX_LABEL_LENGTH = 9


CONTROLLERS = tuple(f"habitat.sh/{part}-controller" for part in ("ring", "follow", "injection", "certificate"))
"""The reportingComponent of the Events that the page shows, as in webhook/controller/."""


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
        command = _next_command(pod, findings, context.containers.get(member.uid), context.program) + context.connection
        members.append(
            _member_json(pod, findings) | {"command": command, "label": label, "peers": peers.get(member.uid, ())}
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
    states = Counter(_state_of(pod) for pod in status.pods)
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


def _member_json(status: PodStatus, findings: Sequence[Finding]) -> dict[str, Any]:
    """Return what the page shows of a pod, given the findings that name it."""
    pod = status.pod
    errors = [finding for finding in findings if finding.kind.severity is Severity.ERROR]
    unready = _state_of(status) == _UNREADY
    waits = unready or status.state in (PodState.RESTARTING, PodState.STARTING, PodState.WAITS_FOR_KEY)
    sentences = [
        _UNREADY_DESCRIPTION if unready else _DESCRIPTIONS[status.state],
        *([_NO_KNOWN_PROBLEM] if waits and not findings else []),
    ]
    return {
        "id": full_name(pod),
        "look": "going"
        if status.state is PodState.TERMINATING
        else "error"
        if errors
        else "waiting"
        if waits
        else "ready",
        "state": _state_of(status),
        "follows": status.role == "follower",
        "said": " ".join(sentences),
        "findings": [finding.kind.code for finding in findings],
        "since": pod.created,
        "address": pod.address,
        "node": pod.node,
    }


def _state_of(status: PodStatus) -> str:
    """Return the state in one or two words."""
    return _UNREADY if status.state is PodState.RUNNING and not status.pod.ready else status.state.value


def _next_command(
    status: PodStatus, findings: Sequence[Finding], container: UnreadyContainer | None, program: str
) -> str:
    """Return the command that shows more about a pod. `container` is None if the pod is Ready."""
    pod = status.pod
    if status.state is PodState.NODE_LOST:
        return command("kubectl describe node {}", pod.node)
    if any(Trait.REPAIRED in finding.kind.traits for finding in findings):
        return f"{program} check"
    if status.state is PodState.NOT_INJECTED:
        return command("{} explain {} -n {}", Quoted(program), f"pod/{pod.name}", pod.namespace)
    if status.state is PodState.WAITS_FOR_KEY and pod.ring:
        return command("kubectl describe service {} -n {}", pod.ring.service, pod.ring.namespace)
    started = pod.running_since is not None or pod.has_started
    if status.state is PodState.TERMINATING or not started or (container and container.blocked):
        return command("kubectl describe pod {} -n {}", pod.name, pod.namespace)
    logs = command("kubectl logs {} -n {}", pod.name, pod.namespace)
    if container is None:
        return f"{logs} --tail=50"
    previous = " --previous" if status.state is PodState.RESTARTING and container.restarts else ""
    return command("{} -c {} --tail=50", logs, container.name) + previous


def _short_labels(pods: Sequence[RingPod]) -> list[str]:
    """Return a short name for each pod of a group: its last part, if that is unique."""
    suffixes = [pod.name.rpartition("-")[2] for pod in pods]
    count = Counter(suffixes)
    return [
        pod.name if len(pod.name) <= _MAX_LABEL_LENGTH or count[suffix] > 1 else f"…{suffix}"
        for pod, suffix in zip(pods, suffixes, strict=True)
    ]


@dataclass(frozen=True, slots=True)
class ControllerEvent:
    """One Event, with the field names of the page's JSON.

    `at` is in seconds since the epoch. `ring` is "namespace/name", or "" if the Event is not about a ring's Service.
    """

    at: float
    reason: str
    note: str
    warning: bool
    about: str
    ring: str


def parse_event(raw: Mapping[str, Any]) -> ControllerEvent:
    """Parse an Event of the core API group."""
    regarding = mapping(raw, "involvedObject")
    kind, name, namespace = (str(regarding.get(key) or "") for key in ("kind", "name", "namespace"))
    ring = service.ring_of({"metadata": {"name": name, "namespace": namespace}}) if kind == "Service" else None
    observed_at = mapping(raw, "series").get("lastObservedTime") or raw.get("eventTime") or raw.get("lastTimestamp")
    return ControllerEvent(
        at=datetime.fromisoformat(observed_at).timestamp() if observed_at else 0.0,
        reason=str(raw.get("reason") or ""),
        note=str(raw.get("message") or ""),
        warning=raw.get("type") == "Warning",
        about=f"{kind} {namespace}/{name}",
        ring=f"{ring.namespace}/{ring.name}" if ring else "",
    )


def newest_first(events: Iterable[ControllerEvent]) -> list[ControllerEvent]:
    """Return each event once. The controller reports some both on the ring's Service and on the owners of its pods."""
    unique: dict[tuple[str, str], ControllerEvent] = {}
    for event in sorted(events, key=lambda event: (bool(event.ring), event.at)):
        unique[event.reason, event.note] = event
    return sorted(unique.values(), key=lambda event: (-event.at, event.reason, event.note))
