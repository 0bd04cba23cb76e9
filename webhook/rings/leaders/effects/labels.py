"""Set the label habitat.sh/leader on one pod of a group, and never on two.

A write can depend on the version of the object that it changes, but not on other objects. So a controller that has lost
its Lease could still label a second pod by a late write. To prevent this, an annotation of the ring's Service
names the pod of each group that may have the label. This is the group's *claim*. A pod is labeled in four steps:

1. Read the claims.
2. Set the label of the pod that has the claim to "false". This also makes late writes to this pod fail.
3. Write the new claim, unless the Service has changed since step 1.
4. Label the pod, unless it has changed since before step 1.

A controller that labels another pod later takes the same steps, so it first removes the label from this pod.
"""

from collections.abc import Collection, Generator, Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import orjson

from webhook.common.objects.raw import mapping
from webhook.inject.membership import FOLLOWER_LABEL, LEADER_LABEL
from webhook.rings.core.pods import DELETION_COST, LEADS, RingPod
from webhook.rings.leaders.evidence.status import can_lead
from webhook.rings.leaders.state import Leadership
from webhook.rings.leaders.switchover import forced

_INVALIDATED = "false"
"""Step 2 sets the label to this value for a moment, which changes the version of the pod."""

LEADER_COST = "1000"
"""A ReplicaSet that scales down deletes the pods with the lowest cost first. The default cost is 0."""


@dataclass(frozen=True, slots=True)
class LabelClaim:
    """The pod that may have the label. The names of the fields are the keys of the stored JSON."""

    namespace: str
    name: str
    uid: str
    number: str
    """This differs from one claim to the next, so that each claim changes the Service."""


@dataclass(frozen=True, slots=True)
class ReadClaims:
    """Read the claims of the ring. The result maps service groups to claims, or is None if there is no Service."""


@dataclass(frozen=True, slots=True)
class WriteClaim:
    """Store a claim, unless the Service has changed since `ReadClaims`. The result is whether it was stored."""

    group: str
    claim: LabelClaim
    obsolete_groups: frozenset[str] = frozenset()
    """The groups whose claims are removed."""


@dataclass(frozen=True, slots=True)
class LabelChange:
    """Change the label of a pod. The result is whether it was changed."""

    namespace: str
    name: str
    uid: str
    value: str
    """The new value, or "" to remove the label."""
    resource_version: int = 0
    """Only this version of the pod is changed, or any version if it is 0."""
    cost: str | None = None
    """The new deletion cost, "" to remove it, or None to keep it."""

    def operations(self) -> list[dict[str, Any]]:
        """Return a JSON Patch that applies only to the pod with this uid."""
        tests: list[dict[str, Any]] = [{"op": "test", "path": "/metadata/uid", "value": self.uid}]
        if self.resource_version:
            tests.append({"op": "test", "path": "/metadata/resourceVersion", "value": str(self.resource_version)})
        return [
            *tests,
            *set_operations("labels", LEADER_LABEL, self.value),
            *set_operations("labels", FOLLOWER_LABEL, "" if self.value == LEADS else None),
            *set_operations("annotations", DELETION_COST, self.cost),
        ]


Step = ReadClaims | WriteClaim | LabelChange


def set_operations(field: str, name: str, value: str | None) -> list[dict[str, Any]]:
    """Return the operations that set a label or an annotation. "" removes it, and None leaves it alone.

    They can be repeated: an entry is added before it is removed, because removing one that is missing would fail.
    """
    path = f"/metadata/{field}/{name.replace('/', '~1')}"
    added = [] if value is None else [{"op": "add", "path": path, "value": value}]
    return [*added, {"op": "remove", "path": path}] if value == "" else added


def labels_to_remove(pods: Sequence[RingPod], leadership: Leadership) -> list[LabelChange]:
    """Return the changes that remove the label from pods that must not have it. Pass terminating pods, too."""
    labeled = [pod for pod in pods if pod.leader_label or pod.has_stray_label or pod.owns_deletion_cost]
    possible = {pod.uid for pod in labeled if pod.leader_label == LEADS and can_lead(pod)} - leadership.not_leading
    kept = possible & {leadership.leader} if leadership.leader or len(possible) > 1 else possible
    return [
        LabelChange(pod.namespace, pod.name, pod.uid, "", cost="" if pod.owns_deletion_cost else None)
        for pod in labeled
        if pod.uid not in kept
    ]


def unlabeled_leader(pods: Sequence[RingPod], leadership: Leadership) -> RingPod | None:
    """Return the pod that leads and has no label yet."""
    return next((p for p in pods if p.uid == leadership.leader and can_lead(p) and p.leader_label != LEADS), None)


def waits_for_older_pods(leader: RingPod, pods: Iterable[RingPod], separate: Collection[RingPod]) -> bool:
    """Return whether a leader gets no label yet, because older pods of its workload elect another one.

    That happens while a rollout changes the ring, the service, or the group, and a user's Service selects both sets of
    pods. The new ring does not have the data of the old one. So the label stays with the old pods until the last of
    them is terminating, and then moves once. A forced leader gets it at once, because the old data is given up.

    `pods` are those of the leader's group, and `separate` those of its workload that elect another leader.
    """
    if leader.switchover == forced(leader.name):
        return False
    oldest_created = min(
        (pod.created for pod in pods if not pod.terminating_or_finished and pod.workload == leader.workload),
        default=leader.created,
    )
    return any(
        other.leader_label == LEADS or (not other.terminating_or_finished and other.created < oldest_created)
        for other in separate
    )


def label_steps(
    pod: RingPod, claim_number: str, groups: Collection[str], separate: Iterable[RingPod] = ()
) -> Generator[Step, Any, bool]:
    """Yield the steps that give a pod the label, and return whether it has the label afterward.

    The pod must have its current resource version. `groups` are the service groups that have pods. The claim of another
    group is removed only when its pod is gone, because a late write could still label that pod.

    The `separate` pods, which elect another leader in the same workload, are changed as in step 2. They may have had
    the label, or get it when a rollout is undone.
    """
    claims = yield ReadClaims()
    if claims is None:
        return False
    obsolete_groups = set()
    for group in sorted(claims.keys() - groups):
        claim = claims[group]
        if not (yield LabelChange(claim.namespace, claim.name, claim.uid, "")):
            obsolete_groups.add(group)
    holder: LabelClaim | None = claims.get(pod.service_group)
    to_invalidate: list[LabelClaim | RingPod] = [other for other in separate if not other.terminating_or_finished]
    if holder is not None and holder.uid != pod.uid:
        to_invalidate.append(holder)
    for previous in to_invalidate:
        yield LabelChange(
            previous.namespace, previous.name, previous.uid, _INVALIDATED
        )  # This has no effect on a pod that is gone.
    if not (
        yield WriteClaim(
            pod.service_group, LabelClaim(pod.namespace, pod.name, pod.uid, claim_number), frozenset(obsolete_groups)
        )
    ):
        return False
    cost = None if pod.has_deletion_cost else LEADER_COST
    labeled: bool = yield LabelChange(pod.namespace, pod.name, pod.uid, LEADS, pod.resource_version, cost)
    for previous in to_invalidate:
        yield LabelChange(previous.namespace, previous.name, previous.uid, "")
    return labeled


def parse_label_claims(text: str) -> dict[str, LabelClaim]:
    """Parse the annotation, and omit anything that the controller would not write. Anyone may change a Service."""
    try:
        stored = orjson.loads(text)
    except ValueError:
        return {}
    if not isinstance(stored, dict):
        return {}
    values = {group: [str(mapping(stored, group).get(key) or "") for key in LabelClaim.__slots__] for group in stored}
    return {group: LabelClaim(*parts) for group, parts in values.items() if all(parts) and "/" not in "".join(parts)}


def claims_text(claims: Mapping[str, LabelClaim]) -> str:
    """Return the annotation's value."""
    return orjson.dumps(claims, option=orjson.OPT_SORT_KEYS).decode()
