"""Describe each leader group and each failing workload in a few series, so that a team gets its own alerts.

The series are computed when Prometheus scrapes the active controller, so they disappear with their group. The label
`namespace` is that of the pods. A group in a shared ring has its series in each namespace where it has pods.
"""

from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass

from webhook.common.names.rings import Ring
from webhook.common.runtime.metrics import PREFIX, Metric, Sample
from webhook.controller.core.index import PodIndex
from webhook.rings.core.pods import LEADS, RingPod, leader_groups, short_name
from webhook.rings.leaders.placement import majority_node
from webhook.rings.leaders.record import MAX_COPIES, NO_RECORD, Followers, Obstacle, Phase
from webhook.rings.leaders.state import ChangeReason, Leadership
from webhook.rings.reporting.outages import Outage, Symptom, needs_leader

MAX_GROUPS = 1000
MAX_WORKLOADS = 1000
MAX_INCIDENTS = 1000
MAX_NAMESPACES_OVER_LIMIT = 100

_PHASES = {
    Phase.STARTING: "The members elect a leader by themselves.",
    Phase.LEADING: "One member leads.",
    Phase.HANDING_OVER: "The leader hands over to another member.",
    Phase.HELD: "The leader may have failed, and the controller holds the election open.",
    Phase.WAITING: "That lasts, because no member may lead.",
}
_NO_OBSTACLE = "None"
_OBSTACLES = {_NO_OBSTACLE: "The election is not held."} | {
    obstacle.value: f"{obstacle.explanation[0].upper()}{obstacle.explanation[1:]}." for obstacle in Obstacle if obstacle
}
_GROUP = {
    "namespace": "the namespace of the pods",
    "ring": "their ring, as in habitat.sh/ring",
    "group": "their service group, such as redis.default",
}

STATE = Metric(
    f"{PREFIX}group_state",
    "gauge",
    "Always 1. The labels name the state of a leader group, and why its election is held.",
    _GROUP | {"state": _PHASES, "reason": _OBSTACLES},
)
LEADER = Metric(
    f"{PREFIX}group_leader",
    "gauge",
    "1 if a pod has the label habitat.sh/leader and the election is not held, otherwise 0. Absent while an "
    "edit stalls a rollout, and until the first container of a new group starts.",
    _GROUP | {"leader": "the name of that pod"},
)
MEMBERS = Metric(f"{PREFIX}group_members", "gauge", "Pods of a leader group, including terminating ones.", _GROUP)
WITH_DATA = Metric(
    f"{PREFIX}group_members_with_data",
    "gauge",
    f"Ready members that have the data, up to {MAX_COPIES}. Absent for a stateless group, or passive followers.",
    _GROUP,
)
MAJORITY = Metric(
    f"{PREFIX}group_majority_on_one_node",
    "gauge",
    "1 if one node runs more than half of a group of several pods, otherwise 0.",
    _GROUP | {"node": "the name of that node"},
)
CHANGES = Metric(
    f"{PREFIX}group_leader_changes_total",
    "counter",
    "Changes of the leader since this controller became active, by reason.",
    _GROUP | {"reason": {reason.code: f"It replaced a leader {reason.clause}." for reason in ChangeReason}},
)
NOT_SERVING = Metric(
    f"{PREFIX}group_not_serving",
    "gauge",
    "1 while a group of any topology cannot serve its clients, otherwise absent.",
    _GROUP | {"reason": {symptom.code: f"It cannot serve, because {symptom.clause}." for symptom in Symptom}},
)
DATA_LOST = Metric(
    f"{PREFIX}group_data_lost_timestamp_seconds",
    "gauge",
    "When a leader group last continued without its latest data, as a Unix time. Absent if it never has.",
    _GROUP,
)
CRASH_LOOPS = Metric(
    f"{PREFIX}workload_crash_looping_pods",
    "gauge",
    "Pods of a workload whose service keeps restarting. Absent if there are none.",
    {"namespace": _GROUP["namespace"], "kind": "the kind of their workload", "workload": "its name"},
)
OMITTED = Metric(
    f"{PREFIX}omitted_groups_and_workloads",
    "gauge",
    "Groups and workloads that have no series because of the limit. Absent if there are none.",
    {"namespace": _GROUP["namespace"]},
)
METRICS = (STATE, LEADER, MEMBERS, WITH_DATA, MAJORITY, CHANGES, NOT_SERVING, DATA_LOST, CRASH_LOOPS, OMITTED)

SERIES_PER_GROUP = len((STATE, LEADER, MEMBERS, WITH_DATA, MAJORITY)) + len(ChangeReason)
"""Each reason has its series from the start, because Prometheus does not count the first value as an increase."""

MAX_SERIES = MAX_GROUPS * SERIES_PER_GROUP + MAX_WORKLOADS + 2 * MAX_INCIDENTS + MAX_NAMESPACES_OVER_LIMIT


@dataclass(frozen=True, slots=True)
class _Group:
    """The last decision about a group, and the changes of its leader so far."""

    leadership: Leadership
    changes: Mapping[ChangeReason, int]


class GroupMetrics:
    """Keeps what the rounds decide, and turns it into samples."""

    def __init__(
        self,
        index: PodIndex,
        crash_looping: Callable[[], Iterable[RingPod]],
        outages: Callable[[], Iterable[Outage]],
        is_active: Callable[[], bool],
    ) -> None:
        self._index, self._crash_looping, self._is_active = index, crash_looping, is_active
        self._outages = outages
        self._rings: dict[Ring, Mapping[str, _Group]] = {}

    def clear(self) -> None:
        self._rings = {}

    def observe(self, ring: Ring, leadership: Mapping[str, Leadership]) -> None:
        """Keep the result of a round. Only one thread has a ring."""
        before, groups = self._rings.get(ring, {}), {}
        for name, current in leadership.items():
            last, change = before.get(name) or _Group(Leadership(), {}), current.change
            changes, last_change = last.changes, last.leadership.change
            if change and change.former and not (last_change and last_change.decided_at == change.decided_at):
                changes = {**changes, change.reason: changes.get(change.reason, 0) + 1}
            groups[name] = _Group(current, changes)
        if groups:
            self._rings[ring] = groups
        else:
            self._rings.pop(ring, None)

    def samples(self) -> Iterator[Sample]:
        """Yield at most MAX_SERIES samples, and none in a standby. Call this from any thread."""
        if not self._is_active():
            return
        groups = self._current_groups()
        workloads = Counter(map(_workload_of, self._crash_looping()))
        omitted: Counter[str] = Counter()
        for key in _fair_share(groups, MAX_GROUPS, omitted):
            yield from self._group_samples(key, *groups[key])
        for key in _fair_share(workloads, MAX_WORKLOADS, omitted):
            yield CRASH_LOOPS, key, workloads[key]
        outages = {(*_group_of(pod), outage.symptom.code) for outage in self._outages() for pod in outage.pods}
        for labels in _fair_share(outages, MAX_INCIDENTS, omitted):
            yield NOT_SERVING, labels, 1
        losses = {key: (group.leadership.record or NO_RECORD).data_lost_at for key, (group, _) in groups.items()}
        for key in _fair_share(filter(losses.get, losses), MAX_INCIDENTS, omitted):
            yield DATA_LOST, key, losses[key]
        for namespace, count in omitted.most_common(MAX_NAMESPACES_OVER_LIMIT):
            yield OMITTED, (namespace,), count

    def _current_groups(self) -> dict[tuple[str, str, str], tuple[_Group, list[RingPod]]]:
        """Return the groups and all their pods, by the labels of each namespace in which some of the pods stay."""
        current = {}
        for ring, groups in self._rings.copy().items():
            for name, pods in leader_groups(self._index.pods(ring)).items():
                namespaces = {pod.namespace for pod in pods if not pod.terminating_or_finished}
                for namespace in namespaces if name in groups else ():
                    current[namespace, ring.label_in(namespace), name] = groups[name], pods
        return current

    def _group_samples(self, key: tuple[str, str, str], group: _Group, pods: Sequence[RingPod]) -> Iterator[Sample]:
        record = group.leadership.record or NO_RECORD
        yield STATE, (*key, record.phase.value, record.obstacle.value or _NO_OBSTACLE), 1
        # The last leader keeps its label while the election is held.
        leader = None if record.phase in (Phase.HELD, Phase.WAITING) else self._labeled(pods)
        if needs_leader(pods, record):
            yield LEADER, (*key, short_name(leader, key[0]) if leader else ""), int(leader is not None)
        yield MEMBERS, key, sum(not pod.finished for pod in pods)
        stateless = all(pod.stateless for pod in pods if not pod.terminating_or_finished)
        if not stateless and record.followers is not Followers.PASSIVE:
            yield WITH_DATA, key, _count_members_with_data(group.leadership, pods)
        node = majority_node(pods)
        yield MAJORITY, (*key, node or ""), int(node is not None)
        for reason in ChangeReason:
            yield CHANGES, (*key, reason.code), group.changes.get(reason, 0)

    def _labeled(self, pods: Sequence[RingPod]) -> RingPod | None:
        """Return the pod with the label. While a rollout changes the ring or the group, an older pod keeps it."""
        labeled = next((pod for pod in pods if pod.leader_label == LEADS), None)
        return labeled or next((p for p in self._index.electing_separately(pods[0]) if p.leader_label == LEADS), None)


def _count_members_with_data(leadership: Leadership, pods: Sequence[RingPod]) -> int:
    copies = {copy.uid: copy for copy in (leadership.record or NO_RECORD).in_sync}
    return sum(
        copy.on_volume or copy.started_at == pod.running_since
        for pod in pods
        if pod.ready and pod.live and pod.uid not in leadership.dead and (copy := copies.get(pod.uid))
    )


def _group_of(pod: RingPod) -> tuple[str, str, str]:
    return pod.namespace, pod.ring.label_in(pod.namespace) if pod.ring else "", pod.service_group


def _workload_of(pod: RingPod) -> tuple[str, str, str]:
    return pod.namespace, pod.workload.kind, pod.workload.name


def _fair_share[Key: tuple[str, ...]](keys: Iterable[Key], limit: int, omitted: Counter[str]) -> list[Key]:
    """Select keys from their namespaces in turn, so the largest lose theirs first. Count the others in `omitted`."""
    turns: dict[str, int] = defaultdict(int)
    ranked = []
    for key in sorted(keys):
        turns[key[0]] += 1
        ranked.append((turns[key[0]], key))
    ranked.sort()
    omitted.update(key[0] for _, key in ranked[limit:])
    return [key for _, key in ranked[:limit]]
