"""Build sample pictures for the dashboard, with rings of any number and size."""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Any

from testbed.samples.ring_pods import NOW, a_ring_pod
from webhook.common.findings.pod_causes import Cause
from webhook.diagnosis.status.causes import UnreadyReason
from webhook.diagnosis.status.examine import build_report, managed_keys
from webhook.diagnosis.status.report import RolloutState, Scope
from webhook.diagnosis.status.services import Evidence
from webhook.diagnosis.status.workloads import with_workloads
from webhook.diagnosis.web.dashboard.events import ControllerEvent
from webhook.diagnosis.web.dashboard.picture import PageContext, build_picture
from webhook.rings.core import service
from webhook.rings.core.pods import Owner, RingPod
from webhook.rings.reporting.health import RingHealth
from webhook.rings.reporting.health_json import to_text

NAMES = ("shop", "payments", "search", "billing", "stock", "mail", "login", "reports", "media", "web")


def sample_ring(
    namespace: str = "shop", *, broken: int = 0, leads: bool = True, ring_key: str = "none", **groups: int
) -> list[RingPod]:
    """Return the pods of a ring. Each keyword names a leader group and its size.

    The last `broken` pods are not Ready. With `leads`, the first pod of each group has the leader label.
    """
    names = [f"{name}-{i}" for name, size in groups.items() for i in range(size)]
    addresses = [f"10.{len(namespace)}.{i // 250}.{i % 250 + 1}" for i in range(len(names))]
    pods = (
        a_ring_pod(
            name,
            addresses[i],
            namespace,
            service=name.rpartition("-")[0],
            ring_key=ring_key,
            topology="leader",
            peers=list(
                {addresses[(i + step) % len(names)]: None for step in (1, 2, 5) if (i + step) % len(names) != i}
            ),
            ready=i < len(names) - broken,
            age=9000 - i,
            labels={"habitat.sh/leader": "true"} if leads and name.endswith("-0") else {},
        )
        for i, name in enumerate(names)
    )
    return [replace(pod, owner=_stateful_set(pod.name.rpartition("-")[0])) for pod in pods]


def _stateful_set(name: str) -> Owner:
    return Owner(api_version="apps/v1", kind="StatefulSet", name=name, uid=name)


def ring_services(members: Iterable[RingPod]) -> list[dict[str, Any]]:
    """Return the Service of each ring, on which the controller has noted that all Supervisors know each other."""
    sizes = Counter(pod.ring for pod in members if pod.ring)
    return [with_ring_state(service.desired_service(ring), to_text(RingHealth(size))) for ring, size in sizes.items()]


def picture_of(
    members: Sequence[RingPod],
    *,
    former_members: Sequence[RingPod] = (),
    reasons: Mapping[str, UnreadyReason] | None = None,
    **context: Any,
) -> dict[str, bytes]:
    """Return the picture of these pods.

    `reasons` says why pods are not Ready, by their names. The rings of `former_members` still have their Services.
    """
    reasons_by_uid = {pod.uid: reason for pod in members if (reason := (reasons or {}).get(pod.name))}
    secrets = dict.fromkeys(managed_keys(members), True)
    report = build_report(
        members, ring_services([*members, *former_members]), secrets, Scope(""), Evidence(reasons_by_uid)
    )
    defaults = {"cluster": "https://10.96.0.1:6443", "program": "habitat-webhook", "containers": {}}
    workloads = tuple(
        replace(each, package=f"acme/{each.workload.name}", releases=("1.4.0",), rollout=RolloutState.COMPLETE)
        for each in with_workloads(report, []).workloads
    )
    return build_picture(replace(report, workloads=workloads), PageContext(**defaults | context), None)


def healthy_rings(count: int) -> list[RingPod]:
    """Return the pods of `count` rings, each in its own namespace."""
    return [
        pod for i in range(count) for pod in sample_ring(f"{NAMES[i % 10]}-{i // 10}" if i > 9 else NAMES[i], redis=3)
    ]


def sample_event(
    note: str, *, ago: float = 60, ring: str = "shop/default", reason: str = "LeaderElected"
) -> ControllerEvent:
    return ControllerEvent(NOW.timestamp() - ago, reason, note, warning=False, about="", ring=ring)


def busy_cluster() -> dict[str, bytes]:
    """Return the picture in the manual: five rings are healthy, and one has a pod that cannot start."""
    members = [
        *sample_ring("shop", redis=3, web=5),
        *sample_ring("payments", api=3, ledger=5, broken=1, ring_key="managed"),
        *healthy_rings(6)[6:],
    ]
    reasons = {
        "ledger-4": UnreadyReason(Cause.WAITS_FOR_BIND, "the bind database waits for a member of postgresql.default")
    }
    events = [
        sample_event(
            "ledger-0 leads ledger.default after ledger-3, whose container has ended. No pod had the leader label for"
            " 0.9 seconds.",
            ring="payments/default",
        ),
        sample_event(
            "The ring default.shop is whole again. It was split for about 12 seconds.", ago=260, reason="RingHealed"
        ),
        sample_event(
            "The ring default.payments has its Service.", ago=610, ring="payments/default", reason="RingFormed"
        ),
    ]
    return picture_of(members, reasons=reasons, events=events)


def with_ring_state(ring_service: dict[str, Any], state: str) -> dict[str, Any]:
    return service.with_annotation(ring_service, service.RING_STATE, state)
