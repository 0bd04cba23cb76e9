"""Summarize the services of a ring: which hooks they have, and which of them keep restarting, warn, or do not listen.

The controller writes the summary into the annotation habitat.sh/service-state of the ring's Service, where `status` and
`doctor` read it. This module does no I/O.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

import orjson

from webhook.annotations.rings import Ring
from webhook.objects.raw import mapping, sequence
from webhook.rings.gossip.reported import FAILED_HOOKS, OPTIONAL_HOOKS
from webhook.rings.healing.health import NameSample, names_to_json, pod_names, read_count, read_name, read_names
from webhook.rings.observation.crash_loops import MIN_CRASHES
from webhook.rings.observation.supervisors import LiveSupervisor
from webhook.rings.service import SERVICE_STATE_LENGTH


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
class GroupState:
    """The state of one service group."""

    hooks: frozenset[str] = frozenset()
    """The `OPTIONAL_HOOKS` that all of its pods have."""
    crashing: CrashingPods | None = None
    closed: NameSample = field(default_factory=NameSample)
    """The Ready pods that refuse connections on every port, although earlier pods of their workload listened."""
    never_open: NameSample = field(default_factory=NameSample)
    """The other Ready pods that refuse connections on every port."""
    warning: NameSample = field(default_factory=NameSample)
    """The pods whose health check warns. Its output may be secret, so only their logs have it."""


ServiceState = Mapping[str, GroupState]
"""The state of each service group, such as "redis.default", about which a Supervisor has reported."""


def summarize_services(
    ring: Ring, supervisors: Iterable[LiveSupervisor], closed_ports: Mapping[str, bool]
) -> ServiceState:
    """Summarize what the Supervisors of a ring report about their services, and `HealResult.closed_ports`."""
    groups: dict[str, list[LiveSupervisor]] = defaultdict(list)
    for supervisor in supervisors:
        if supervisor.hooks is not None:
            groups[supervisor.pod.service_group].append(supervisor)
    return {
        name: GroupState(
            frozenset.intersection(*(s.hooks or frozenset() for s in members)),
            _crashing(ring, members),
            closed=pod_names((s.pod for s in members if closed_ports.get(s.pod.uid)), ring),
            never_open=pod_names((s.pod for s in members if closed_ports.get(s.pod.uid) is False), ring),
            warning=pod_names((s.pod for s in members if s.has_warning), ring),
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


def to_text(state: ServiceState) -> str:
    """Return JSON of at most SERVICE_STATE_LENGTH characters, or "". If not all groups fit, failures come first."""
    groups, length = {}, len("{}")
    for name, group in sorted(state.items(), key=lambda item: (not (item[1].crashing or item[1].closed), item[0])):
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
        length += len(orjson.dumps({name: fields}))
        if length > SERVICE_STATE_LENGTH:
            break
        groups[name] = fields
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


def _read_group(fields: Mapping[str, Any]) -> GroupState:
    hooks = frozenset(hook for hook in OPTIONAL_HOOKS if hook in sequence(fields, "hooks"))
    crashing = mapping(fields, "crashing")
    pods, hook = read_names(crashing, "pods"), read_name(crashing.get("hook"))
    is_valid = pods and hook in FAILED_HOOKS.values()
    return GroupState(
        hooks,
        CrashingPods(pods, hook, read_count(crashing.get("crashes"))) if is_valid else None,
        closed=read_names(fields, "closed"),
        never_open=read_names(fields, "neverOpen"),
        warning=read_names(fields, "warning"),
    )
