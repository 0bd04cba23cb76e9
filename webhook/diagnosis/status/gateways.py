"""Find HTTP gateways that are open despite a default, or that show a Secret (testbed/supervisor.md#gateway).

A gateway shows the whole configuration of its own service, and the exported values of every service in its ring.
Without peers, it has those only of the Services that it binds to.
"""

from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence

from webhook.common.findings.model import Finding
from webhook.common.findings.ring_codes import RingCode
from webhook.common.text import join_names
from webhook.diagnosis.status.services import Evidence, workload_names
from webhook.rings.core.pods import RingPod, full_name


def ignored_defaults(pods: Sequence[RingPod], evidence: Evidence, name: Callable[[RingPod], str]) -> Iterator[Finding]:
    """Yield a note for the pods whose gateway a default would have closed."""
    known = ((pod, evidence.safeguards[pod.uid]) for pod in pods if pod.uid in evidence.safeguards)
    affected = [pod for pod, guards in known if guards.has_open_gateway and guards.old.ignores_gateway_default]
    if affected:
        message = f"{join_names(list(map(name, affected)))}: the gateway is open, because its default was ignored"
        yield Finding(RingCode.GATEWAY_LEFT_OPEN, message, tuple(map(full_name, affected)))


def exposed_secrets(pods: Sequence[RingPod], evidence: Evidence, namespace: str | None) -> Iterator[Finding]:
    """Yield a note for each such Secret. `namespace` is that of the ring of the pods, or None if they have none."""
    known = [(pod, evidence.safeguards[pod.uid]) for pod in pods if pod.uid in evidence.safeguards]
    open_pods = {pod.uid: pod for pod, safeguards in known if safeguards.has_open_gateway}
    if not open_pods:
        return
    users: dict[tuple[str, str], list[RingPod]] = defaultdict(list)
    for pod, safeguards in known:
        for secret in safeguards.config_secrets:
            users[pod.namespace, secret].append(pod)
    readers = {uid: pod for uid, pod in open_pods.items() if pod.gossips or pod.service_binds}
    all_open = _owners(list(readers.values()), namespace) if readers else ""
    for (_, secret), members in sorted(users.items()):
        direct = [pod for pod in members if pod.uid in open_pods]
        if direct:
            message = f"the open gateway of {_owners(direct, namespace)} shows the Secret {secret}"
            if namespace and sum(pod.uid in readers for pod in direct) < len(readers):
                message += f", and those of {all_open} show any of its values that the package exports"
        elif namespace and readers:
            message = (
                f"the open gateway of {all_open} shows any values of the Secret {secret} that the package of "
                f"{_owners(members, namespace)} exports"
            )
        else:
            continue
        affected = tuple(map(full_name, direct or members))
        yield Finding(RingCode.SECRET_EXPOSED, message, affected)


def _owners(pods: Sequence[RingPod], namespace: str | None) -> str:
    """Return the workloads of some pods, each with its namespace unless that is the given one."""
    names = {
        name if pod.namespace == namespace else f"{name} in namespace {pod.namespace}"
        for pod in pods
        for name in workload_names([pod]) or [f"Pod/{pod.name}"]
    }
    return join_names(sorted(names))
