"""Summarize the services of a ring: their hooks, and those that keep restarting, warn, do not listen, or lack a bind.

The controller writes the summary into the annotation habitat.sh/service-state of the ring's Service, where `status` and
`doctor` read it. This module does no I/O.
"""

import math
from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import asdict, dataclass, field, replace
from itertools import islice
from typing import Any

import orjson

from webhook.common.names.rings import Ring
from webhook.common.objects.raw import mapping, objects, sequence
from webhook.rings.binds.problems import BindCause, BindProblem
from webhook.rings.core.pods import RingPod
from webhook.rings.core.service import SERVICE_STATE_LENGTH
from webhook.rings.gossip.reported import FAILED_HOOKS, OPTIONAL_HOOKS
from webhook.rings.observation.crash_loops import MIN_CRASHES
from webhook.rings.observation.supervisors import LiveSupervisor
from webhook.rings.reporting.health import NameSample, pod_names, read_name
from webhook.rings.reporting.health_json import names_to_json, read_count, read_names
from webhook.rings.rounds.result import RoundResult

_MAX_BIND_PROBLEMS = 3
_MAX_MISSING_EXPORTS = 8
_MAX_REFUSED_PORTS = 8
_NEVER = "never"
"""JSON has no infinity."""


@dataclass(frozen=True, slots=True)
class CrashingPods:
    """The pods of a group whose service keeps restarting."""

    pods: NameSample
    hook: str
    """The hook that fails in most of them."""
    crashes: int
    """One of them has crashed at least this often. It is rounded down to 3, 6, 12 and so on, so that a crash loop
    causes few writes."""


@dataclass(frozen=True, slots=True)
class GroupSummary:
    """The state of one service group."""

    hooks: frozenset[str] = frozenset()
    """The `OPTIONAL_HOOKS` that all of its pods have."""
    crashing: CrashingPods | None = None
    closed: NameSample = field(default_factory=NameSample)
    """The Ready pods that refuse connections on every port, although earlier pods of their workload listened."""
    never_open: NameSample = field(default_factory=NameSample)
    """The other Ready pods that refuse connections on every port."""
    refused: Mapping[int, NameSample] = field(default_factory=dict)
    """The first few ports that refuse connections, each with one Ready pod of each template in which it does."""
    warning: NameSample = field(default_factory=NameSample)
    """The pods whose health check warns. Its output may be secret, so only their logs have it."""
    binds: Mapping[BindProblem, NameSample] = field(default_factory=dict)
    """The first few problems with binds, and the pods that have each."""
    supervisors: frozenset[int] = frozenset()
    """The major versions of its Supervisors, which decide what TOML they read."""
    needs_follower: bool = False
    """Whether all of its pods are configured to refuse writes while they lead without a follower."""
    min_fenced_after: float = 0.0
    """The longest time for which the configuration of a pod lets an isolated leader accept writes."""
    lacks_append_only_file: bool = False
    """Whether one of its pods is a Redis that saves only snapshots."""

    @property
    def has_failure(self) -> bool:
        return bool(self.crashing or self.closed or self.binds)


ServiceState = Mapping[str, GroupSummary]
"""The state of each service group, such as "redis.default", about which a Supervisor has reported."""


def summarize_services(ring: Ring, result: RoundResult) -> ServiceState:
    """Summarize what the Supervisors of a ring report about their services, and what a round has found."""
    groups: dict[str, list[LiveSupervisor]] = defaultdict(list)
    closed_ports = result.closed_ports
    for supervisor in result.supervisors:
        if supervisor.hooks is not None:
            groups[supervisor.pod.service_group].append(supervisor)
    return {
        name: GroupSummary(
            frozenset.intersection(*(s.hooks or frozenset() for s in members)),
            _crashing(ring, members),
            closed=pod_names((s.pod for s in members if closed_ports.get(s.pod.uid)), ring),
            never_open=pod_names((s.pod for s in members if closed_ports.get(s.pod.uid) is False), ring),
            warning=pod_names((s.pod for s in members if s.has_warning), ring),
            refused=_refused_ports(ring, members, result.refused_ports),
            binds=_bind_problems(ring, members, result.bind_problems),
            supervisors=frozenset(s.service.supervisor for s in members if s.service and s.service.supervisor),
            needs_follower=all(s.service and s.service.needs_follower for s in members),
            min_fenced_after=max((s.service.min_fenced_after for s in members if s.service), default=0.0),
            lacks_append_only_file=any(s.service and s.service.lacks_append_only_file for s in members),
        )
        for name, members in groups.items()
    }


def _crashing(ring: Ring, members: Sequence[LiveSupervisor]) -> CrashingPods | None:
    loops = [s.crash_loop for s in members if s.crash_loop]
    if not loops:
        return None
    [(hook, _)] = Counter(sorted(loop.hook for loop in loops)).most_common(1)
    doublings = (max(loop.crashes for loop in loops) // MIN_CRASHES).bit_length() - 1
    return CrashingPods(pod_names((s.pod for s in members if s.crash_loop), ring), hook, MIN_CRASHES << doublings)


def _refused_ports(
    ring: Ring, members: Iterable[LiveSupervisor], refused: Mapping[str, Sequence[int]]
) -> dict[int, NameSample]:
    pods: dict[int, list[RingPod]] = defaultdict(list)
    for member in members:
        for port in refused.get(member.pod.uid, ()):
            pods[port].append(member.pod)
    return {port: pod_names(pods[port], ring) for port in sorted(pods)[:_MAX_REFUSED_PORTS]}


def _bind_problems(
    ring: Ring, members: Iterable[LiveSupervisor], problems: Mapping[str, Sequence[BindProblem]]
) -> dict[BindProblem, NameSample]:
    pods: dict[BindProblem, list[RingPod]] = defaultdict(list)
    for member in members:
        for problem in problems.get(member.pod.uid, ()):
            pods[replace(problem, exports=problem.exports[:_MAX_MISSING_EXPORTS])].append(member.pod)
    return {problem: pod_names(pods[problem], ring) for problem in sorted(pods)[:_MAX_BIND_PROBLEMS]}


def to_text(state: ServiceState) -> str:
    """Return JSON of at most SERVICE_STATE_LENGTH characters, or "". If not all groups fit, failures come first."""
    groups, length = {}, len("{}")
    for name, group in sorted(state.items(), key=lambda item: (not item[1].has_failure, item[0])):
        fields: dict[str, Any] = {"hooks": sorted(group.hooks)}
        if crashing := group.crashing:
            fields["crashing"] = {
                "pods": names_to_json(crashing.pods),
                "hook": crashing.hook,
                "crashes": crashing.crashes,
            }
        for key, pods in ("closed", group.closed), ("neverOpen", group.never_open), ("warning", group.warning):
            if pods:
                fields[key] = names_to_json(pods)
        if group.supervisors:
            fields["supervisors"] = sorted(group.supervisors)
        if group.needs_follower:
            fields["needsFollower"] = True
        if group.min_fenced_after:
            fields["minFencedAfter"] = _NEVER if math.isinf(group.min_fenced_after) else int(group.min_fenced_after)
        if group.lacks_append_only_file:
            fields["lacksAppendOnlyFile"] = True
        if group.binds:
            fields["binds"] = [
                {**asdict(problem), "pods": names_to_json(pods)} for problem, pods in group.binds.items()
            ]
        length += len(orjson.dumps({name: fields}))
        if length > SERVICE_STATE_LENGTH:
            break
        groups[name] = fields
    # These ports can be optional, so they get only the room that is left.
    for name, fields in groups.items():
        if refused := [{"port": port, "pods": names_to_json(pods)} for port, pods in state[name].refused.items()]:
            length += len(orjson.dumps({"refused": refused}))
            if length <= SERVICE_STATE_LENGTH:
                fields["refused"] = refused
    return orjson.dumps(groups).decode() if groups else ""


def from_text(text: str) -> ServiceState:
    """Parse the JSON, and omit anything that the controller would not write. Anyone may change a Service."""
    try:
        groups = orjson.loads(text) if len(text) <= SERVICE_STATE_LENGTH else None
    except ValueError:
        return {}
    if not isinstance(groups, dict):
        return {}
    return {name: _read_group(mapping(groups, name)) for name in groups if read_name(name)}


def _read_group(fields: Mapping[str, Any]) -> GroupSummary:
    hooks = frozenset(hook for hook in OPTIONAL_HOOKS if hook in sequence(fields, "hooks"))
    crashing = mapping(fields, "crashing")
    pods, hook = read_names(crashing, "pods"), read_name(crashing.get("hook"))
    is_valid, fenced_after = pods and hook in FAILED_HOOKS.values(), fields.get("minFencedAfter")
    return GroupSummary(
        hooks,
        CrashingPods(pods, hook, read_count(crashing.get("crashes"))) if is_valid else None,
        closed=read_names(fields, "closed"),
        never_open=read_names(fields, "neverOpen"),
        refused={
            read_count(entry.get("port")): read_names(entry, "pods")
            for entry in islice(objects(fields, "refused"), _MAX_REFUSED_PORTS)
        },
        warning=read_names(fields, "warning"),
        binds=dict(filter(None, map(_read_bind_problem, sequence(fields, "binds")[:_MAX_BIND_PROBLEMS]))),
        supervisors=frozenset(filter(None, map(read_count, sequence(fields, "supervisors")))),
        needs_follower=fields.get("needsFollower") is True,
        min_fenced_after=math.inf if fenced_after == _NEVER else read_count(fenced_after),
        lacks_append_only_file=fields.get("lacksAppendOnlyFile") is True,
    )


def _read_bind_problem(fields: object) -> tuple[BindProblem, NameSample] | None:
    if not isinstance(fields, dict) or fields.get("cause") not in list(BindCause):
        return None
    exports = tuple(filter(None, map(read_name, sequence(fields, "exports")[:_MAX_MISSING_EXPORTS])))
    bind, target = read_name(fields.get("bind")), read_name(fields.get("target"))
    return BindProblem(bind, BindCause(fields["cause"]), target, exports), read_names(fields, "pods")
