"""Find the groups that cannot serve their clients, whatever the cause. `status` and the controller share this rule.

The rule needs only the pods, so it also works while the controller is down or cannot reach the Supervisors. A leader
group is judged as a whole. Other pods are judged by workload, because each usually has a Service of its own.

A group has an outage if it shows a symptom, and has used up its time. That time runs from `_outage_start`, which new
pods and new symptoms do not move. `_deadline` can end it sooner, if the present pods are overdue by themselves.
"""

import math
from collections import defaultdict
from collections.abc import Callable, Collection, Container, Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from enum import Enum
from functools import cache

from webhook.common.commands import command
from webhook.common.findings.model import Finding
from webhook.common.findings.ring_codes import RingCode
from webhook.common.names.rings import Ring
from webhook.common.objects.owners import Workload
from webhook.common.plans.self_fencing import FOLLOWERS_SETTING
from webhook.common.text import join_names, pluralize
from webhook.rings.core.pods import RingPod, full_name, short_name
from webhook.rings.leaders.effects.outage_start import OUTAGE_SECONDS, may_be_changing_its_role
from webhook.rings.leaders.evidence.status import is_ready_copy, serves_writes, shows_container_of
from webhook.rings.leaders.record import NO_RECORD, Followers, Obstacle, Phase, Record
from webhook.rings.reporting.service_state import GroupSummary, ServiceState
from webhook.rings.reporting.unready import last_ready, replaced_pods, unready_since, without_future_time

RECOVERY_SECONDS = 40.0
"""Pods that have been Ready get this long for a restart of their service, or for a failover."""

REPLACEMENT_SECONDS = OUTAGE_SECONDS
"""New pods of a leader group that has served before get this long."""

FIRST_START_SECONDS = 300.0
"""Other new pods get this long to be scheduled, to pull their image, and to start."""

_OUTLAST_SECONDS = 20.0
"""A follower of Redis gives up a silent leader after 60 seconds (`repl-timeout`), and one that restarts at once."""


class Symptom(Enum):
    """What keeps a group from serving, as the value of a metric's label and as a clause."""

    NO_READY_POD = "NoReadyPod", "no pod is Ready"
    LEADER_NOT_READY = "LeaderNotReady", "its leader is not Ready"
    NO_FOLLOWER = "NoFollower", "its writes wait for a follower, and none replicates"

    def __init__(self, code: str, clause: str) -> None:
        self.code, self.clause = code, clause


@dataclass(frozen=True, slots=True)
class Outage:
    """A group that cannot serve. `pods` are those that it waits for, beginning with the most telling one.

    If the group waits for a follower that has no pod, `pods` has its leader.
    """

    symptom: Symptom
    pods: Sequence[RingPod]
    synchronous: bool = True
    """If the group waits for a follower, whether the cause is synchronous replication, and not a setting of Redis."""
    replaced: Sequence[RingPod] = ()
    """The pods that the kubelet has evicted or rejected just before these, the newest first."""
    successor: RingPod | None = None
    """A follower to which a switchover can move a leader that runs, but is not Ready."""

    def describe(self, namespace: str | None) -> Finding:
        """Return the finding, which names the pods of `namespace` without it."""
        names = join_names(sorted(short_name(pod, namespace) for pod in self.pods))
        cause = f"{self.symptom.clause}: {names}"
        if self.symptom is Symptom.LEADER_NOT_READY and self.pods[0].ready:
            state = "has only just been appointed" if self.pods[0].leader_label else "does not have its label"
            cause = f"its leader {state}: {names}"
        if self.symptom is Symptom.NO_FOLLOWER and self.pods[0].leader_label:
            setting = "synchronous replication" if self.synchronous else f"{FOLLOWERS_SETTING} in its configuration"
            cause = f"its writes wait for a follower, and {names} is its only pod. Add pods, or turn off {setting}"
        if failure := next((pod.failure for pod in self.replaced if pod.failure), ""):
            cause += f". The kubelet has ended {pluralize(len(self.replaced), 'earlier pod')} ({failure})"
        message = f"{self.pods[0].service_group} cannot serve, because {cause}"
        pods, can_move = tuple(sorted(map(full_name, self.pods))), self.successor is not None
        return Finding(RingCode.NOT_SERVING, message, pods, advice=self._advice(), needs_controller=can_move)

    def _advice(self) -> str:
        if (pod := self.successor) is None:
            return ""
        move = command("habitat-webhook switchover {} -n {} --to {}", pod.workload.argument, pod.namespace, pod.name)
        cure = f"hand over to a follower that is in sync: {move}"
        if not pod.ready:
            cure = f"repair it, or let a follower lead without the writes that it lacks: {move} --force"
        return (
            f"{RingCode.NOT_SERVING.advice} If the fault is that of the leader alone, such as a volume that refuses "
            f"writes, {cure}"
        )


def find_outages(
    pods: Sequence[RingPod],
    read_records: Callable[[Ring], Mapping[str, Record]],
    read_services: Callable[[Ring], ServiceState],
    now: float,
    remembered: Callable[[RingPod], float] = lambda _: math.inf,
    *,
    is_prompt: bool = False,
    single: Container[Workload] = (),
) -> Iterator[Outage]:
    """Yield the outages among the pods of any number of rings. `now` is in seconds since the epoch.

    `remembered` returns since when the controller has seen no Ready pod in the workload of a pod. `is_prompt` is for a
    person who asks now: a leader that has failed alone then gets no time, although it is too early for an alert. Nor
    does a leader that waits for a follower, if its workload is among those with a `single` replica.
    """
    if all(pod.ready and not pod.leader_label for pod in pods):
        return
    ready_workloads = {pod.workload for pod in pods if pod.ready}
    records_of, services_of = cache(read_records), cache(read_services)
    for present, finished in _groups(pods):
        if not present or _serves(present, ready_workloads):
            continue
        since = remembered(present[0])
        members = [without_future_time(pod, now, since) for pod in present]
        first, record, summary = members[0], NO_RECORD, GroupSummary()
        if first.has_leader_topology and first.ring:
            record = records_of(first.ring).get(first.service_group, record)
            summary = services_of(first.ring).get(first.service_group, summary)
        active = list(filter(_is_wanted, members))
        replaced = replaced_pods(active, finished) if active and not any(pod.ready for pod in members) else []
        start = _outage_start(members, replaced, record, since)
        if outage := _find_outage(members, record, summary, start, now):
            yield replace(outage, replaced=replaced)
        elif is_prompt and (leader := _failed_alone(members, record)):
            successor = _successor(Symptom.LEADER_NOT_READY, members, record)
            yield Outage(Symptom.LEADER_NOT_READY, [leader], successor=successor)
        elif len(active) == 1 and active[0].workload in single and _waits_for_follower(active[0], record, summary):
            yield Outage(Symptom.NO_FOLLOWER, active, record.synchronous)


def _waits_for_follower(pod: RingPod, record: Record, summary: GroupSummary) -> bool:
    return serves_writes(pod) and (record.synchronous or summary.needs_follower)


def _failed_alone(members: Sequence[RingPod], record: Record) -> RingPod | None:
    """Return a leader that is no longer Ready, although no failover, rollout, or restart of a container explains it."""
    leader, *others = sorted(members, key=lambda pod: not pod.leader_label)
    has_settled = (leader.unready_since or 0.0) > record.led_since + RECOVERY_SECONDS
    is_alone = all(pod.live and pod.ready for pod in others)
    return leader if _is_kept_unready(leader, record) and leader.has_been_ready and has_settled and is_alone else None


def _is_kept_unready(pod: RingPod, record: Record) -> bool:
    """Return whether the controller keeps this pod as the leader, although it runs and is not Ready."""
    if not (pod.leader_label and record.leader and record.phase is Phase.LEADING):
        return False
    return shows_container_of(pod, record.leader) and pod.live and not (pod.ready or pod.node_lost)


def _groups(pods: Sequence[RingPod]) -> Iterable[tuple[list[RingPod], list[RingPod]]]:
    """Return the present and the finished pods of each group."""
    groups: dict[Hashable, tuple[list[RingPod], list[RingPod]]] = defaultdict(lambda: ([], []))
    for pod in pods:
        if pod.injected and pod.owner.kind != "Job":
            present, finished = groups[_group_key(pod)]
            (finished if pod.finished else present).append(pod)
    return groups.values()


def _serves(members: Sequence[RingPod], ready_workloads: Collection[Workload]) -> bool:
    """Return whether the pods alone show that clients are served."""
    ready = sum(pod.ready for pod in members)
    if ready == len(members):
        return ready > 1 or not members[0].leader_label
    # While a rollout changes the ring or the group, the workload's other pods serve.
    return not ready and any(pod.workload in ready_workloads for pod in members)


def _outage_start(members: Sequence[RingPod], replaced: Sequence[RingPod], record: Record, remembered: float) -> float:
    """Return since when a group has not served, whichever pods have come and gone, or infinity if that is unknown.

    The pods can show an earlier time than the record, because the controller may have been down.
    """
    active, shown = list(filter(_is_wanted, members)), math.inf
    if leader := next(filter(serves_writes, members), None):
        # A follower that is still in sync has ended only seconds ago, or runs in a namespace that was not read.
        if len(record.in_sync) <= 1 and (record.behind or all(pod.leader_label for pod in active)):
            shown = max([_serves_since(leader, record), *(copy.since for copy in record.behind)])
    elif active and not record.in_sync and not any(pod.ready for pod in members):
        # If the group has served, a pod that has never been Ready may have waited beside its leader.
        created = math.inf if _is_interrupted(record) else min(pod.created for pod in (*active, *replaced))
        shown = unready_since(min(remembered, created), (*members, *replaced))
    return min(shown, record.changing_since if _is_interrupted(record) else math.inf)


def _is_interrupted(record: Record) -> bool:
    """Return whether the record says that a group has served, and has not resumed."""
    return bool(record.changing_since and (record.in_sync or record.data_lost_at))


def _serves_since(leader: RingPod, record: Record) -> float:
    return max(leader.ready_since or leader.created, record.led_since)


def _find_outage(
    members: Sequence[RingPod], record: Record, summary: GroupSummary, start: float, now: float
) -> Outage | None:
    """Return the first symptom for which the group has used up its time."""
    for symptom, awaited in _symptoms(members, record, summary, now):
        active = list(filter(_is_wanted, awaited))
        deadline = start + (REPLACEMENT_SECONDS if _is_interrupted(record) else _start_seconds(symptom, record))
        if active:
            deadline = min(deadline, _deadline(symptom, awaited, active, record))
        elif symptom is Symptom.NO_FOLLOWER:
            active = list(filter(_is_wanted, members))
        if active and now >= deadline:
            active.sort(key=lambda pod: (not pod.leader_label, not pod.running_since, pod.name))
            return Outage(symptom, active, record.synchronous, successor=_successor(symptom, members, record))
    return None


def _successor(symptom: Symptom, members: Sequence[RingPod], record: Record) -> RingPod | None:
    """Return a follower in sync, if the controller keeps a leader that runs and is not Ready."""
    leader = next((pod for pod in members if pod.leader_label), None)
    if symptom is Symptom.NO_FOLLOWER or not (
        leader and leader.controller_picks_leader and _is_kept_unready(leader, record)
    ):
        return None
    followers = [pod for pod in members if pod.namespace == leader.namespace]
    if symptom is Symptom.NO_READY_POD:
        return next((pod for pod in followers if _has_outlasted(pod, leader, record)), None)
    return next((pod for pod in followers if is_ready_copy(pod, record)), None)


def _has_outlasted(follower: RingPod, leader: RingPod, record: Record) -> bool:
    """Return whether a follower in sync has stayed Ready long enough to show that only its leader has failed."""
    is_in_sync = follower.live and any(shows_container_of(follower, copy) for copy in record.in_sync)
    seconds = (follower.unready_since or 0.0) - (leader.unready_since or math.inf)
    return is_in_sync and not follower.node_lost and seconds >= _OUTLAST_SECONDS


def needs_leader(pods: Sequence[RingPod], record: Record) -> bool:
    """Return whether clients miss a leader of this group if it has none.

    They do not before the first container of a new group has started, after the group was scaled to 0, or while the old
    pods serve after an edit.
    """
    has_begun = record.leader is not None or any(pod.has_started for pod in pods)
    is_staying = any(not pod.terminating_or_finished for pod in pods)
    return has_begun and is_staying and record.obstacle is not Obstacle.DATA_ELSEWHERE


def _group_key(pod: RingPod) -> Hashable:
    if pod.has_leader_topology and pod.ring:
        return pod.identity
    return (pod.namespace, pod.identity) if pod.owner.kind == "Pod" else pod.workload


def _is_wanted(pod: RingPod) -> bool:
    """Return whether a pod should serve. A StatefulSet cannot replace one that was evicted from a lost node."""
    return not pod.terminating_or_finished or (pod.node_lost and pod.owner.kind == "StatefulSet")


def _symptoms(
    members: Sequence[RingPod], record: Record, summary: GroupSummary, now: float
) -> Iterator[tuple[Symptom, Sequence[RingPod]]]:
    """Yield what keeps a group from serving at this moment, with the pods of which one has to recover."""
    leader, followers = next(filter(serves_writes, members), None), [p for p in members if not p.leader_label]
    if not (ready := [pod for pod in members if pod.ready]):
        yield Symptom.NO_READY_POD, members
    if leader is None or may_be_changing_its_role(leader, record, now):
        # A leader that is the first to recover loses its label until the copies are compared, and the outage goes on.
        is_resuming = record.obstacle is Obstacle.COMPARING or record.phase is Phase.LEADING
        is_first = record.leader and [pod.uid for pod in ready] == [record.leader.uid]
        goes_on = is_resuming and is_first and 0 < record.changing_since <= now - RECOVERY_SECONDS
        yield Symptom.LEADER_NOT_READY, [pod for pod in members if pod.leader_label] or (ready if goes_on else [])
    elif (record.synchronous or summary.needs_follower) and not any(_may_confirm(p, leader, record) for p in followers):
        yield Symptom.NO_FOLLOWER, followers


def _may_confirm(follower: RingPod, leader: RingPod, record: Record) -> bool:
    """Return whether a follower may confirm the leader's writes. It can do so while it lags too far to be Ready.

    For example, db-0 leads, and db-1 is its only follower. During a bulk load, db-1 lags and stops being Ready, so the
    record has only db-0 in sync. Writes still succeed, and the result is True. If the pod db-1 is replaced instead, the
    new pod runs, but confirms nothing while it copies the data. It has never been Ready, so the result is False.
    """
    if follower.ready:
        return True
    is_leader_alone = len(record.in_sync) == 1
    if record.fencing and is_leader_alone and record.followers is not Followers.PASSIVE:
        # With fencing by followers, one that only lags reports its stream, and would have stayed in sync.
        return False
    if record.followers is Followers.REPLICAS and (is_leader_alone or record.changing_since):
        return _may_only_lag(follower, leader, record)
    # The record says nothing against this follower. A passive one is never in the record.
    return follower.running_since is not None


def _may_only_lag(follower: RingPod, leader: RingPod, record: Record) -> bool:
    """Return whether a follower that is not Ready may have fallen behind while this leader has served."""
    # The lag of a synchronous follower starts an interruption, too. Any other one lasts until a follower is Ready.
    if record.changing_since and not record.lacks_follower:
        return False
    has_followed = follower.has_been_ready and (follower.unready_since or 0.0) > _serves_since(leader, record)
    return has_followed and bool(record.behind)


def _start_seconds(symptom: Symptom, record: Record) -> float:
    """Return the time that new pods get, which is shorter if others have served in their role."""
    has_served = record.followers is not Followers.UNKNOWN if symptom is Symptom.NO_FOLLOWER else record.in_sync
    return REPLACEMENT_SECONDS if has_served else FIRST_START_SECONDS


def _deadline(symptom: Symptom, awaited: Sequence[RingPod], active: Sequence[RingPod], record: Record) -> float:
    """Return when the wait for these pods becomes an outage. `active` are those that should serve."""
    deadlines = [failed_at + RECOVERY_SECONDS for failed_at in map(last_ready, awaited) if failed_at]
    if not any(map(last_ready, active)):
        deadlines.append(min(pod.created for pod in active) + _start_seconds(symptom, record))
    if active[0].has_leader_topology and record.followers is not Followers.REPLICAS:
        # A passive follower is not Ready until it leads, and the former leader's pod may already be replaced.
        deadlines.append(max(record.led_since, *(pod.created for pod in active)) + REPLACEMENT_SECONDS)
    return max(deadlines)
