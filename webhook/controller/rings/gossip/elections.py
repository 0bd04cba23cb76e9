"""Decide who leads each group, if its members do not agree by themselves (docs/notes/supervisor.md#gossip).

A member that hangs in an election, or has another result than the others, gets their result in its own term. If no
member has a result, the live member with the most votes leads. If the container of a leader has ended, or its pod is
being deleted, a ready member leads without an election, also where one has begun. A leader that is being deleted still
works, so the group is never without one. Nodes are not watched: to know of a drain a moment earlier would take the
right to read all nodes. A leader whose pod stays hands over in two cases:

1. **Rollout.** The first ready pod of the new template leads. Those of the old one go next, so that a rollout costs one
   hand-over.
2. **Ill health.** A leader that has not been Ready for the time in `habitat.sh/leader-unhealthy-after` hands over to a
   member that is.

If a `suitability` hook of the package chooses, or habitat.sh/leader-appointment is none, the members elect.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence

from webhook.controller.rings.gossip.containers import PodSnapshot
from webhook.controller.rings.gossip.message import ElectionRumor, Health
from webhook.controller.rings.gossip.repairs import (
    CHOICE_SECONDS,
    SETTLE_SECONDS,
    Kind,
    LiveSupervisor,
    Repair,
    age,
    by_group,
)
from webhook.controller.rings.gossip.reported import Election, ReportedState
from webhook.controller.rings.pods import Member


def elections(
    supervisors: Sequence[LiveSupervisor],
    gone: set[str],
    terminating: set[str],
    places: PodSnapshot,
    relieved: Collection[str],
    led: Mapping[str, str],
    now: float,
) -> Iterator[Repair]:
    """Yield results for members that follow a lost leader, hang in an election or have another result than most.

    relieved: see `planned_successor`. led: by group, the member that led last.
    """
    lost = gone | terminating
    for group, of_group in sorted(by_group(supervisors).items()):
        members = {s.identity: s for s in of_group}
        said = [(s, e) for s in members.values() if (e := s.election)]
        leader = _chosen(members, (e for _, e in said if e.finished))
        # A leader without a quorum steps down. Those that it cannot reach follow it until they take it for dead.
        cut_off = {s.identity for s, e in said if not e.finished and not _quorum(s, gone, places)}
        if leader and leader.identity in cut_off:
            lost, leader = lost | cut_off, None
        if any(_leader_is_unreachable(e.leader, s.reported, members, lost) for s, e in said):
            continue
        kind, before = Kind.RESULT, ""
        # A `suitability` hook compares what only the members know, so its election gets the time to end.
        elects = any(s.chooses or not s.pod.appointed for s in members.values())
        # Of an open election, the leader whose end has caused it, unless the members are to elect the next one.
        opened = "" if elects else led.get(group, "")
        followed = {s.identity: e.leader or opened for s, e in said}
        deciding = leader is None and elects
        if leader is None and not deciding and any(followed[s.identity] in lost for s, _ in said):
            leader = _successor([s for s in members.values() if s.identity not in cut_off])
        elif leader and not elects and (found := planned_successor(leader, members.values(), relieved, now)):
            before, (leader, kind) = leader.identity, found
        leader = leader or _chosen(members, (e for _, e in said)) or min(members.values(), key=age)
        for supervisor, election in said:
            orphan = followed[supervisor.identity] in lost
            if election.leader == leader.identity or (orphan and deciding) or not _quorum(supervisor, gone, places):
                continue
            grace_period = CHOICE_SECONDS if deciding else 0.0 if orphan or kind is not Kind.RESULT else SETTLE_SECONDS
            rumor = ElectionRumor(leader.identity, election.group, election.term, tuple(sorted(members)))
            reason = Kind.FAILOVER if orphan else kind
            replaces = followed[supervisor.identity] if orphan else before
            yield Repair(reason, supervisor, rumor, leader, grace_period=grace_period, replaces=replaces)


def _leader_is_unreachable(
    leader: str | None, reported: ReportedState | None, members: Collection[str], lost: Collection[str]
) -> bool:
    """Return whether a live member leads that does not answer the controller."""
    return bool(leader and reported and reported.lives(leader)) and leader not in members and leader not in lost


def _successor(members: Collection[LiveSupervisor]) -> LiveSupervisor | None:
    """Return the oldest ready member, if possible of the newest owner: a rollout deletes the other pods next."""
    newest = max((s.pod for s in members), key=lambda pod: pod.created, default=None)
    ready = (s for s in members if s.pod.ready)
    return min(ready, key=lambda s: (newest is None or s.pod.owner != newest.owner, age(s)), default=None)


def _chosen(members: Mapping[str, LiveSupervisor], elections: Iterable[Election]) -> LiveSupervisor | None:
    """Return the living member that most of these elections are for."""
    votes = Counter(e.candidate for e in elections if e.candidate in members)
    return members[min(votes, key=lambda identity: (-votes[identity], identity))] if votes else None


def _quorum(supervisor: LiveSupervisor, gone: set[str], places: PodSnapshot) -> bool:
    """Return whether it sees most of its ring, as a Supervisor counts, and of its group, as Kubernetes lists it.

    Half of a split ring gets no leader from us. The same round introduces a lone Supervisor to itself.
    """
    members = supervisor.reported.members if supervisor.reported else {}
    staying = {identity for identity, known in members.items() if known.health != Health.DEPARTED}
    alive = [members[identity].address for identity in staying - gone if members[identity].health == Health.ALIVE]
    listed = places.groups.get(supervisor.pod.service, frozenset())
    if listed and 2 * len(listed & {supervisor.pod.address, *alive}) <= len(listed):
        return False
    return 2 * len(alive) > len(staying) or (places.one_pod and not staying)


def planned_successor(
    leader: LiveSupervisor, members: Collection[LiveSupervisor], relieved: Collection[str], now: float
) -> tuple[LiveSupervisor, Kind] | None:
    """Return who should lead, and why; None while the leader should stay.

    members: of the group. relieved: members that were replaced lately because they were not healthy. They do not lead
    again soon, so that leadership does not go round where leading itself makes a service ill.
    """
    ready = [s for s in members if s.pod.ready and s.identity != leader.identity and s.identity not in relieved]
    newer = _newer(leader.pod, [s.pod for s in members])
    if new := [s for s in ready if s.pod.workload == leader.pod.workload and s.pod.template in newer]:
        return min(new, key=age), Kind.HANDOVER
    if ready and _is_unhealthy(leader.pod, now):
        return min(ready, key=age), Kind.REPLACE_UNHEALTHY
    return None


def _newer(leader: Member, pods: Collection[Member]) -> set[str]:
    """Return the templates of the leader's workload whose pods have all been created after the last one of its own.

    An old template that gets another pod, since one was evicted during the rollout, is neither older nor newer.
    """
    created: dict[str, list[float]] = {}
    for pod in pods:
        if pod.workload == leader.workload:
            created.setdefault(pod.template, []).append(pod.created)
    last = max(created.get(leader.template, [leader.created]))
    return {template for template, times in created.items() if min(times) > last}


def _is_unhealthy(pod: Member, now: float) -> bool:
    after, since = pod.unhealthy_after, pod.unready_since
    return after is not None and since is not None and not pod.ready and now - since >= after
