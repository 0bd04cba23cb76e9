"""Say which pods are on a node that has failed, and what happens next. Events and `status` have the same text."""

from collections.abc import Collection, Iterator, Sequence
from datetime import UTC, datetime

from webhook.common.commands import command
from webhook.common.findings.model import Finding
from webhook.common.findings.ring_codes import RingCode
from webhook.common.text import join_names
from webhook.rings.core.pods import RingPod, full_name, leader_groups, short_name
from webhook.rings.reporting.health_nodes import EVICTION_SECONDS, MARK_SECONDS

_MAX_GROUPS = 3


def describe_node(node: str, pods: Sequence[RingPod], namespace: str | None, lost: Collection[str]) -> Finding:
    """Return the finding NodeLost if a node is among the `lost` ones, or else KubeletHangs.

    `pods` are all of one ring, and `namespace` is that of the ring.
    """
    affected = sorted(
        (pod for pod in pods if pod.node == node and not pod.finished), key=lambda pod: (not pod.leader_label, pod.name)
    )
    full_names, names = tuple(map(full_name, affected)), join_names([_name(pod, namespace) for pod in affected])
    if all(pod.terminating_or_finished and not _keeps_its_name(pod) for pod in affected):
        return Finding(RingCode.EVICTED, f"node {node} does not report, and still has {names}", full_names)
    kind = RingCode.NODE_LOST if node in lost else RingCode.KUBELET_HANGS
    if kind is RingCode.KUBELET_HANGS:
        message = f"the kubelet of node {node} does not report, but its pods still run: {names}"
        first = [kind.advice]
        if any(pod.leader_label for pod in affected):
            first.append("A leader hands over within seconds, if a member on another node has the data.")
    else:
        message = f"node {node} does not answer. Pods on it: {names}"
        describe = command("kubectl describe node {}", node)
        first = [*list(_failovers(node, pods, lost))[:_MAX_GROUPS], f"Check the node: {describe}."]
    advice = " ".join([*first, *_evictions(affected, still_run=node not in lost)])
    needs_controller = any(pod.leader_label or _keeps_its_name(pod) for pod in affected)
    return Finding(kind, message, full_names, advice=advice, needs_controller=needs_controller)


def _name(pod: RingPod, namespace: str | None) -> str:
    return short_name(pod, namespace) + (f" (leader of {pod.service_group})" if pod.leader_label else "")


def _keeps_its_name(pod: RingPod) -> bool:
    """Return whether its replacement has the same name, and so cannot be created while this pod exists."""
    return pod.owner.kind == "StatefulSet"


def _failovers(node: str, pods: Sequence[RingPod], lost_nodes: Collection[str]) -> Iterator[str]:
    """Yield what happens to each group whose leader is on a lost node (docs/leaders.md#failures)."""
    for name, members in leader_groups(pod for pod in pods if not pod.terminating_or_finished).items():
        lost = [pod for pod in members if pod.node in lost_nodes]
        if not any(pod.leader_label and pod.node == node for pod in lost):
            continue
        if len(lost) == len(members):
            yield f"{name} has no other member, so it has no leader until the node is back or a new pod runs."
        elif 2 * len(lost) > len(members):
            yield f"{name} has lost most of its members, so the others cannot take over."
        elif 2 * len(lost) == len(members):
            yield f"A follower that has the data takes over {name} a few seconds after Kubernetes marks the node."
        else:
            yield (
                f"A follower that has the data takes over {name} when the leader has had the time to step down: about "
                "16 seconds after the failure in a ring of three, and up to a minute in a large one. If the group "
                "has to wait longer, another finding says for what."
            )


def _evictions(pods: Sequence[RingPod], *, still_run: bool) -> Iterator[str]:
    """Yield what Kubernetes does with the pods of a failed node, and what it leaves to a person."""
    marked_at = min((pod.unready_since for pod in pods if pod.node_lost and pod.unready_since), default=None)
    is_evicted = all(pod.terminating_or_finished for pod in pods)
    if is_evicted:
        yield "Kubernetes has evicted the pods."
    elif marked_at:
        evicted_at = datetime.fromtimestamp(marked_at + EVICTION_SECONDS, UTC)
        yield f"Kubernetes has marked the node, and by default evicts its pods at about {evicted_at:%H:%M:%S} UTC."
    else:
        yield (
            f"Kubernetes marks the node as not Ready about {MARK_SECONDS} seconds after the failure, and by default "
            f"evicts its pods {EVICTION_SECONDS // 60} minutes later."
        )
    stuck = [pod for pod in pods if _keeps_its_name(pod)]
    if stuck and (still_run or not (marked_at or is_evicted)):
        yield "A StatefulSet does not replace its pod until the node reports again."
    elif stuck:
        namespace = stuck[0].namespace
        names = [pod.name for pod in stuck if pod.namespace == namespace]
        delete = command("kubectl delete pod {} -n {} --force", names, namespace)
        yield (
            "An evicted pod of a StatefulSet stays Terminating, and is not replaced, until the node is back or you "
            "delete the pod by force. Do that only if the node is powered off: otherwise the pod may run twice and "
            f"corrupt its volume. Its data is lost unless it is on a volume or on another member. "
            f"To delete by force, run: {delete}"
        )
