"""Explain why a group waits, and what a person can do. The controller's Event and `status` have the same text."""

import math
from collections.abc import Sequence

from webhook.common.commands import command
from webhook.common.findings.links import DOCS_URL
from webhook.common.findings.model import Finding
from webhook.common.findings.ring_codes import RingCode
from webhook.common.text import join_names
from webhook.rings.core.pods import RingPod, full_name
from webhook.rings.leaders import timings
from webhook.rings.leaders.evidence import status
from webhook.rings.leaders.evidence.group import Group
from webhook.rings.leaders.record import Followers, Obstacle, Origin, Phase, Record
from webhook.rings.leaders.state import Notice
from webhook.rings.observation.container_state import Stall

_RESTORE_URL = f"{DOCS_URL}/runbook.md#restore-a-namespace-with-velero"
_IDLE_FOLLOWERS_ADVICE = (
    "No follower has been Ready yet. If the group keeps no data, and they never are, see "
    f"{DOCS_URL}/leader-packages.md#declare-passive-followers for what to do."
)
_PLANNED_ADVICE = (
    "The leader's pod was deleted, as in a drain or a rollout, and pods are slow or starting. The group "
    f"continues when they respond. If it still waits after {timings.PLANNED_CHANGE / 60:.0f} minutes, "
    "`habitat-webhook status` names a way out."
)


def notice(group: Group, before: Record, after: Record) -> Notice | None:
    """Return the Warning for a group that has begun to wait, or waits for something else now."""
    if after.phase is not Phase.WAITING or (before.phase, before.obstacle) == (after.phase, after.obstacle):
        return None
    pods, reachable = [member.pod for member in group.members], [member.pod for member in group.candidates]
    slow = [member.pod for member in group.members if member.stall is Stall.ACCEPTS]
    wait = describe_wait(group.name, after, pods, reachable, group.now, slow=slow)
    return Notice(wait.kind, f"{wait.message}. {wait.advice}")


def describe_wait(
    name: str,
    record: Record,
    all_pods: Sequence[RingPod],
    reachable: Sequence[RingPod],
    now: float,
    *,
    slow: Sequence[RingPod] = (),
) -> Finding:
    """Return the finding about a group in the phase Waiting.

    `reachable` are those of its pods that could lead. The `slow` ones accept connections, so their data is intact.
    """
    pods = [pod for pod in all_pods if not pod.terminating_or_finished]
    affected = tuple(full_name(pod) for pod in pods)
    if record.obstacle is Obstacle.DATA_ELSEWHERE and record.moved_from and pods:
        return _describe_edit(
            name, record, record.moved_from, min(reachable or pods, key=lambda pod: pod.name), affected
        )
    if record.obstacle in (Obstacle.RESTORED_APART, Obstacle.RESTORED_UNRANKED) and pods:
        message = f"{name} has no leader, because {record.obstacle.explanation}"
        return Finding(RingCode.WAITING_FOR_DATA, message, affected, advice=_advice_for_restore(record, pods[0]))
    if record.obstacle is Obstacle.LEADER_HANGS:
        return _describe_hang(name, record, all_pods, slow, affected)
    kind, message = _describe_lack(name, record, reachable)
    if serving := next((pod for pod in reachable if status.serves_writes(pod)), None):
        return Finding(kind, f"{message}. {serving.name} still leads", affected)
    if slow:
        message += f". It gets no response in time from {join_names([pod.name for pod in slow])}"
        return Finding(kind, message, affected, advice=RingCode.SLOW_RESPONSE.advice)
    if not reachable:
        return Finding(kind, message, affected)
    if _may_be_planned(record, all_pods, reachable, now):
        return Finding(kind, message, affected, advice=_PLANNED_ADVICE)
    newest_first = [copy.claim or copy.uid for copy in (*record.in_sync, *record.behind)]

    def age_of_data(pod: RingPod) -> tuple[int, str]:
        place = status.claim_of(pod) or pod.uid
        return newest_first.index(place) if place in newest_first else len(newest_first), pod.name

    command = force_command(min(reachable, key=age_of_data))
    advice = f"{kind.advice} To continue without them, and lose what only they have, run: {command}"
    if kind is RingCode.WAITING_FOR_DATA and _may_have_idle_followers(record, pods):
        advice = f"{_IDLE_FOLLOWERS_ADVICE} {advice}"
    return Finding(kind, message, affected, advice=advice)


def _describe_lack(name: str, record: Record, reachable: Sequence[RingPod]) -> tuple[RingCode, str]:
    """Return the code and the message for a group that lacks its data or a majority."""
    if record.obstacle is Obstacle.LAST_WRITE_UNKNOWN:
        uids = {pod.uid for pod in reachable if status.has_served(pod)}
        places = join_names([copy.describe() for copy in record.in_sync if copy.uid not in uids] or ["another member"])
        awaited = f"its last acknowledged write, which may be only in {places}"
    elif record.obstacle in (Obstacle.NO_DATA, Obstacle.LEADER_TERMINATING):
        places = join_names([copy.describe() for copy in record.in_sync]) if record.in_sync else "no running pod"
        awaited = f"its data, which is in {places}"
    else:
        message = f"{name} cannot elect a leader, because half or more of its members do not reach the others"
        return RingCode.WAITING_FOR_MAJORITY, message
    return RingCode.WAITING_FOR_DATA, f"{name} has no leader. It waits for {awaited}"


def _describe_hang(
    name: str, record: Record, pods: Sequence[RingPod], slow: Sequence[RingPod], affected: tuple[str, ...]
) -> Finding:
    """Return the finding about a leader that cannot step down."""
    kind = RingCode.WAITING_FOR_LEADER
    leader = next((pod for pod in pods if record.leader and pod.uid == record.leader.uid), None)
    advice = _advice_for_hang(record, leader, pods, accepts=leader in slow) if leader else kind.advice
    return Finding(
        kind, f"{name} cannot replace its leader, because {record.obstacle.explanation}", affected, advice=advice
    )


def _advice_for_hang(record: Record, leader: RingPod, pods: Sequence[RingPod], *, accepts: bool) -> str:
    """Return what ends the leader's container. Its deletion is advised only if the data survives that.

    A pod that `accepts` connections may be on a frozen node, whose kubelet ends nothing.
    """
    delete = command("kubectl delete pod {} -n {}", leader.name, leader.namespace)
    if leader.node_lost:  # Kubernetes evicts this pod anyway.
        return f"The kubelet of {leader.name} does not respond. Make sure that {leader.node} is off, and run: {delete}"
    if math.isinf(leader.hang_seconds):
        advice = f"No liveness probe of {leader.name} asks the Supervisor, so the kubelet does not end it."
    else:
        advice = f"Unless its node is frozen, the wait ends about {leader.hang_seconds:.0f} s after {leader.name} hung."
    advice = f"{RingCode.WAITING_FOR_LEADER.advice} {advice}" if accepts else advice
    has_other_copy = any(status.is_ready_copy(pod, record) for pod in pods if pod is not leader)
    survives = status.claim_of(leader) or has_other_copy or leader.stateless or record.followers is Followers.PASSIVE
    logs = command("kubectl logs {} -n {} --tail=1", leader.name, leader.namespace)
    # On a node that runs, a deletion by force would let the old leader write beside its successor.
    last_step = "run `habitat-webhook status` again" if accepts else f"run: {delete} --force"
    way_out = (
        f"To end the wait now, try `{logs}`. If the kubelet responds, run: {delete}. If it does not, make sure that "
        f"{leader.node} is off, and {last_step}"
    )
    return f"{advice} {way_out}" if survives else advice


def _may_have_idle_followers(record: Record, pods: Sequence[RingPod]) -> bool:
    """Return whether only a declaration suggests that the group has data, and no follower has ever been Ready."""
    is_declared = record.has_positions or any(pod.replicates for pod in pods)
    has_data = record.synchronous or any(pod.data_volume for pod in pods)
    return is_declared and not has_data and record.followers is Followers.UNKNOWN


def _may_be_planned(record: Record, pods: Sequence[RingPod], reachable: Sequence[RingPod], now: float) -> bool:
    """Return whether the leader's pod was just deleted, and its replacement or other members are starting."""
    staying = {pod.uid for pod in pods if not pod.terminating_or_finished}
    if record.leader is None or record.leader.uid in staying or any(map(status.is_on_lost_node, pods)):
        return False
    is_replaced = bool(record.leader.claim) and record.leader.claim in map(status.claim_of, pods)
    is_expected = is_replaced or bool(staying - {pod.uid for pod in reachable})
    return is_expected and now - record.changing_since < timings.PLANNED_CHANGE


def _advice_for_restore(record: Record, pod: RingPod) -> str:
    if record.obstacle is Obstacle.RESTORED_APART:
        return (
            "The controller has to reach the Supervisors, and know the key of their ring. It does not know a key that "
            f"was restored under another name, or without the ring's Service. See {_RESTORE_URL}"
        )
    command = force_command(pod, "POD")
    return f"The other members will copy the leader. Find the pod with the newest data, and run: {command}"


def _describe_edit(name: str, record: Record, origin: Origin, pod: RingPod, affected: tuple[str, ...]) -> Finding:
    """Return the finding about new pods that wait for the data of old ones, with the three ways out."""
    edits = []
    if origin.standalone:
        edits.append("the topology from standalone to leader")
    if origin.ring != str(pod.ring):
        edits.append(f"the ring from {origin.ring or 'none'} to {pod.ring}")
    if origin.group != name:
        edits.append(f"the service group from {origin.group} to {name}")
    workload, namespace = pod.workload.argument, pod.namespace
    message = (
        f"the rollout of {workload} is stalled, because an edit has changed {join_names(edits)}. "
        f"The data is still in {join_names(list(origin.pods))}"
    )
    ways = [f"To undo the edit, {pod.workload.undo_advice}"]
    ways.append("If it was in a default or a policy, revert that, and delete the waiting pods")
    if record.has_claims and pod.owner.kind == "StatefulSet":
        delete = command("kubectl delete pod {} -n {}", origin.pods, namespace)
        ways.append(f"To move the data with a short pause, run: {delete}")
    elif record.has_claims:
        scale = command("kubectl scale {} -n {} --replicas=0", workload, namespace)
        ways.append(f"To move the data, scale back up after you have run: {scale}")
    ways.append(f"To give the data up, run: {force_command(pod)}")
    return Finding(RingCode.DATA_IN_ANOTHER_GROUP, message, affected, advice=". ".join(ways))


def force_command(pod: RingPod, name: str = "") -> str:
    """Return the command that makes a pod, or another `name` of its workload, the leader, whatever data it has."""
    return command(
        "habitat-webhook switchover {} -n {} --to {} --force", pod.workload.argument, pod.namespace, name or pod.name
    )
