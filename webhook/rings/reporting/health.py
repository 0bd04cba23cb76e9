"""Summarize what the Supervisors of a ring report."""

import math
import re
from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from collections.abc import Set as AbstractSet
from dataclasses import dataclass, field, replace
from enum import StrEnum
from typing import Any

from webhook.common.names.rings import Ring
from webhook.common.text import join_names
from webhook.rings.core.pods import RingPod, short_name
from webhook.rings.gossip.reported import ReportedState
from webhook.rings.gossip.rumors import Health
from webhook.rings.newcomers.applied import AppliedSummary
from webhook.rings.observation.client import ProbeError
from webhook.rings.observation.links import BrokenLinks
from webhook.rings.observation.supervisors import LiveSupervisor, by_group, members_of
from webhook.rings.reporting.health_nodes import NodeHealth
from webhook.rings.rounds.result import RoundResult

JOINED_SECONDS = 10.0
"""A Supervisor needs this long to join its ring and elect a leader (testbed/supervisor.md#kubelet)."""

_STARTUP_SECONDS = 30.0
"""A Supervisor that does not answer is reported once its pod is Ready or its container has run this long."""

MAX_NAMES = 3
_SAFE_NAME = re.compile(r"[A-Za-z0-9][A-Za-z0-9._:/@ -]{0,399}")


@dataclass(frozen=True, slots=True)
class NameSample:
    """A number of names, and the first few of them."""

    count: int = 0
    first: tuple[str, ...] = ()
    created: int = field(default=0, compare=False)
    """When the newest of the named pods was created, or 0 if unknown. A later pod of that name is a successor."""

    def __bool__(self) -> bool:
        return self.count > 0


class KeyProblem(StrEnum):
    """Why the controller does not know the key in a user's Secret. The values are stored."""

    FORBIDDEN = "forbidden"
    INVALID = "invalid"
    CHANGED = "changed"


@dataclass(frozen=True, slots=True)
class UnknownKey:
    """A Secret of a user whose key the controller does not know, and the pods that have it."""

    namespace: str
    secret: str
    problem: KeyProblem
    pods: NameSample
    user: str = ""
    """The controller's user name, if it needs a permission."""


@dataclass(frozen=True, slots=True)
class AgeCause:
    """A service group that has left many former members."""

    group: str
    count: int
    in_group_bind: bool = False
    """Whether it binds to a service group, or a pod binds to it. Such a bind needs gossip."""


@dataclass(frozen=True, slots=True)
class RingHealth:
    """The state of a ring. Names of pods have a namespace only if it is not the ring's."""

    members: int = 0
    """The number of live members according to the ring itself, or 0 if no Supervisor has reported."""
    leaders: Mapping[str, str] = field(default_factory=dict)
    """The leader of each service group, or "" while its election is open."""
    lost: NameSample = NameSample()
    """The live pods that the ring considers dead."""
    never_joined: NameSample = NameSample()
    """The live pods that the ring has never heard of."""
    merged: NameSample = NameSample()
    """The addresses of members that are Supervisors of other rings."""
    external: NameSample = NameSample()
    """The addresses of all other members that are not pods of the ring, such as a Supervisor on a virtual machine."""
    unreachable: Mapping[ProbeError, NameSample] = field(default_factory=dict)
    """The pods that the controller cannot reach, although their nodes work."""
    lost_nodes: NameSample = NameSample()
    """The nodes that do not answer. Their pods are in none of the other lists."""
    hanging_nodes: NameSample = NameSample()
    """The nodes whose kubelet no longer reports, while their Supervisors run."""
    stopped: NameSample = NameSample()
    """The pods that have just stopped answering, for a reason that is not known yet."""
    keys: tuple[UnknownKey, ...] = ()
    """The first few of the users' Secrets that are the reason for ProbeError.KEY."""
    refused_token: NameSample = NameSample()
    """The pods whose gateway refuses the managed token. `unreachable` has only those with a token of the user's."""
    former_members: int = 0
    """The number of members that the ring remembers, and that are no longer alive."""
    former_groups: int = 0
    """The number of groups that they have left, mostly with their binds to Services."""
    age_causes: tuple[AgeCause, ...] = ()
    without_peers: int = 0
    """The number of Supervisors with discovery services that answer. They are not among the `members`."""
    applied: tuple[AppliedSummary, ...] = ()
    """The groups with results of `hab config apply` or `hab file upload`."""
    without_values: Mapping[str, NameSample] = field(default_factory=dict)
    """The pods of each of these groups whose service may run without the applied values."""

    @property
    def whole(self) -> bool:
        """Whether all live pods know each other."""
        is_silent = self.lost_nodes or self.stopped or ProbeError.SLOW in self.unreachable
        return self.members > 0 and not (self.lost or self.never_joined or is_silent)


MemberAddress = tuple[str, str]
"""The member id and the address of a Supervisor."""


def assess_health(
    ring: Ring,
    pods: Iterable[RingPod],
    result: RoundResult,
    in_other_rings: Callable[[AbstractSet[MemberAddress]], AbstractSet[MemberAddress]],
    now: float,
    nodes: NodeHealth,
    lost_before: Collection[str] = (),
) -> RingHealth:
    """Summarize one round. `now` is in seconds since the epoch.

    `in_other_rings` returns which of the given members are Supervisors of other rings. If the ring is split,
    `lost_before` has the names of the pods that were lost in the last round.

    Any pod can invent members, and read the result. So never look up which pod has a member's address. The result may
    depend only on the pods of this ring, and on member ids, which cannot be guessed.
    """
    pods = list(pods)
    unexplained = [pod for pod in pods if not nodes.explains(pod)]
    unreachable = _unreachable_pods(unexplained, result.unreachable, now)
    probed = _summarize_probes(ring, pods, result, nodes, unreachable)
    members = members_of(result.supervisors)
    reports = [(member, member.reported) for member in members if member.reported]
    if not reports:
        return replace(probed, members=1 if _has_single_member(pods, members, result) else 0)

    # The ring is judged as its best connected member sees it.
    links = BrokenLinks(members)
    reference, reported = min(reports, key=lambda pair: links.best_connected_first(pair[0]))
    alive = _live_members(reference, reported)
    expected = (pod for pod in unexplained if pod.gossips and pod.uid not in nodes.slow)
    missing = set(_missing_pods(alive, expected, members, unreachable, now))
    never_joined = _never_listed(missing, reported, result.supervisors)
    suspected = {s.member_id for s in result.supervisors if short_name(s.pod, ring.namespace) in lost_before}
    cut_off = _without_other_cause(links.cut_off_from(reference, suspected), nodes, now)

    unknown = _unknown_members(reported, pods, result.supervisors)
    merged = dict(in_other_rings(unknown))
    return replace(
        probed,
        members=len(alive),
        leaders=_agreed_leaders(ring, result.supervisors, [state for _, state in reports], merged, now),
        lost=pod_names(cut_off | (missing - never_joined), ring),
        never_joined=pod_names(never_joined, ring),
        merged=_sample(set(merged.values())),
        external=_sample({address for _, address in unknown} - set(merged.values())),
    )


def _summarize_probes(
    ring: Ring,
    pods: Sequence[RingPod],
    result: RoundResult,
    nodes: NodeHealth,
    unreachable: Mapping[ProbeError, Sequence[RingPod]],
) -> RingHealth:
    """Return the part of the state that needs no member's view of the ring."""
    refusing = {pod for pod in unreachable.get(ProbeError.TOKEN, ()) if pod.gateway.managed_token}
    others = {error: set(affected) - refusing for error, affected in unreachable.items()}
    return RingHealth(
        unreachable={error: pod_names(affected, ring) for error, affected in others.items() if affected},
        refused_token=pod_names(refusing, ring),
        lost_nodes=_sample(nodes.lost),
        hanging_nodes=_sample(nodes.hanging),
        stopped=pod_names((pod for pod in pods if pod.uid in nodes.stopped), ring),
        former_members=result.age.members,
        former_groups=result.age.groups,
        age_causes=_age_causes(result),
        applied=tuple(result.applied),
        without_values=_names_by_group(result.without_values, ring),
        without_peers=sum(not supervisor.pod.gossips for supervisor in result.supervisors),
    )


def _names_by_group(pods: Iterable[RingPod], ring: Ring) -> dict[str, NameSample]:
    groups: dict[str, list[RingPod]] = defaultdict(list)
    for pod in pods:
        groups[pod.service_group].append(pod)
    return {group: pod_names(members, ring) for group, members in groups.items()}


def _has_single_member(pods: Sequence[RingPod], members: Sequence[LiveSupervisor], result: RoundResult) -> bool:
    """Return whether there is no report only because the one member of a ring is not probed."""
    errors = (result.unreachable[pod.uid] for pod in pods if pod.gossips and pod.uid in result.unreachable)
    return len(members) == 1 and all(error is ProbeError.KEY for error in errors)


def _live_members(reference: LiveSupervisor, reported: ReportedState) -> dict[str, str]:
    """Return the address of each live member by its id. A Supervisor need not have itself in its list."""
    listed = {member_id: entry.address for member_id, entry in reported.members.items() if entry.is_alive}
    return {reference.member_id: reference.pod.address} | listed


def _never_listed(
    pods: Iterable[RingPod], reported: ReportedState, supervisors: Iterable[LiveSupervisor]
) -> set[RingPod]:
    """Return those of some pods that a report does not even list as dead."""
    listed_uids = {supervisor.pod.uid for supervisor in supervisors if supervisor.member_id in reported.members}
    return {pod for pod in pods if pod.uid not in listed_uids}


def _without_other_cause(cut_off: Iterable[LiveSupervisor], nodes: NodeHealth, now: float) -> set[RingPod]:
    """Return the pods that are cut off, except for those that are still joining, or whose node has failed."""
    return {s.pod for s in cut_off if _uptime(s.pod, now) > JOINED_SECONDS and not nodes.explains(s.pod)}


def _age_causes(result: RoundResult) -> tuple[AgeCause, ...]:
    in_binds = set()
    for supervisor in result.supervisors if result.age.causes else ():
        if service := supervisor.service:
            of_services = {bind.group(supervisor.pod.uid) for bind in supervisor.pod.service_binds}
            bound = {bind.group for bind in service.binds} - of_services
            in_binds |= bound and {service.group, *bound}
    causes = (AgeCause(group.partition("@")[0], count, group in in_binds) for group, count in result.age.causes)
    return tuple(cause for cause in causes if read_name(cause.group))


def _unreachable_pods(
    pods: Iterable[RingPod], errors: Mapping[str, ProbeError], now: float
) -> dict[ProbeError, list[RingPod]]:
    by_error: dict[ProbeError, list[RingPod]] = defaultdict(list)
    for pod in pods:
        if pod.uid in errors and pod.live and (pod.ready or _uptime(pod, now) > _STARTUP_SECONDS):
            by_error[errors[pod.uid]].append(pod)
    return dict(sorted(by_error.items()))


def _missing_pods(
    alive: Mapping[str, str],
    pods: Iterable[RingPod],
    supervisors: Iterable[LiveSupervisor],
    unreachable: Mapping[ProbeError, Iterable[RingPod]],
    now: float,
) -> Iterator[RingPod]:
    """Yield the pods that are not among the `alive` members, which map ids to addresses.

    The id of an unreachable pod is not known, so it is looked up by its address.
    """
    member_ids = {s.pod.uid: s.member_id for s in supervisors}
    addresses = set(alive.values())
    unidentified = {pod.uid for affected in unreachable.values() for pod in affected} - member_ids.keys()
    for pod in pods:
        if pod.live and _uptime(pod, now) > JOINED_SECONDS:
            lost = pod.uid in member_ids and member_ids[pod.uid] not in alive
            if lost or (pod.uid in unidentified and pod.address not in addresses):
                yield pod


def _unknown_members(
    reported: ReportedState, pods: Iterable[RingPod], supervisors: Iterable[LiveSupervisor]
) -> set[MemberAddress]:
    """Return the live members that are not pods of the ring."""
    member_ids, addresses = {s.member_id for s in supervisors}, {pod.address for pod in pods}
    alive = {
        (member_id, entry.address) for member_id, entry in reported.members.items() if entry.health is Health.ALIVE
    }
    return {
        (member_id, address) for member_id, address in alive if member_id not in member_ids and address not in addresses
    }


def _agreed_leaders(
    ring: Ring,
    supervisors: Sequence[LiveSupervisor],
    reports: Sequence[ReportedState],
    merged: Mapping[str, str],
    now: float,
) -> dict[str, str]:
    """Return the leader of each group, or "" where the probed Supervisors do not agree on a live one.

    Omit a group that is still starting. `merged` maps the ids of members from other rings to their addresses.
    """
    names = {s.member_id: short_name(s.pod, ring.namespace) for s in supervisors} | dict(merged)
    leaders = {}
    for group, members in sorted(by_group(supervisors).items()):
        leader_ids = {state.elections[group].leader for state in reports if group in state.elections}
        leader = names.get(leader_ids.pop() or "", "") if len(leader_ids) == 1 else ""
        if leader or any(_uptime(s.pod, now) > JOINED_SECONDS for s in members):
            leaders[group] = leader
    return leaders


def _uptime(pod: RingPod, now: float) -> float:
    """Return how long its Supervisor's container has run."""
    return 0.0 if pod.running_since is None else now - pod.running_since


def unknown_keys(ring: Ring, problems: Mapping[RingPod, KeyProblem], user: str) -> tuple[UnknownKey, ...]:
    """Return the first few Secrets of these pods, starting in the ring's own namespace."""
    by_secret: dict[tuple[str, str, KeyProblem], list[RingPod]] = defaultdict(list)
    for pod, problem in problems.items():
        by_secret[pod.namespace, pod.key.secret, problem].append(pod)
    return tuple(
        UnknownKey(*key, pod_names(by_secret[key], ring), user if key[2] is KeyProblem.FORBIDDEN else "")
        for key in sorted(by_secret, key=lambda key: (key[0] != ring.namespace, key))[:MAX_NAMES]
    )


def pod_names(pods: Iterable[RingPod], ring: Ring) -> NameSample:
    created = {short_name(pod, ring.namespace): pod.created for pod in pods}
    sample = _sample(created)
    return replace(sample, created=math.ceil(max((created[name] for name in sample.first), default=0)))


def _sample(names: Iterable[str]) -> NameSample:
    ordered = sorted(names)
    return NameSample(len(ordered), tuple(ordered[:MAX_NAMES]))


def read_name(value: Any) -> str:
    """Return a stored name, or "" if the value has characters that could control a terminal."""
    return value if isinstance(value, str) and _SAFE_NAME.fullmatch(value) else ""


def format_names(names: NameSample) -> str:
    """Return a sample of names for a message, such as "a, b, c and 4 more"."""
    omitted = names.count - len(names.first)
    if not omitted:
        return join_names(names.first)
    return f"{', '.join(names.first)} and {omitted} more" if names.first else f"{omitted}"
