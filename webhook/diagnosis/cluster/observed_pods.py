"""Reduce the pods of rings to the fields that a report needs."""

from collections.abc import Iterable

from webhook.admission.protection import read_injected
from webhook.diagnosis.cluster.pod_logs import ObservedPod
from webhook.diagnosis.cluster.reads import Object
from webhook.diagnosis.status.safeguards import read_safeguards
from webhook.diagnosis.status.startup import unready_container
from webhook.inject.membership import RING_LABEL
from webhook.rings.core.pod_parser import reduce_pod
from webhook.rings.core.pods import SELECTOR

SELECTORS = (SELECTOR, f"{RING_LABEL},!{SELECTOR}")
"""Select injected pods, and other pods with the ring label. Two are needed because selectors have no "or"."""


def unique_pods(pods: Iterable[ObservedPod]) -> list[ObservedPod]:
    """Remove duplicates: a pod whose labels are being changed may match both selectors."""
    return list({pod.member.uid: pod for pod in pods}.values())


def observe_pod(raw: Object) -> ObservedPod:
    injected = read_injected(raw)
    pod = reduce_pod(raw, injected)
    if injected is None:
        return ObservedPod(pod, None, None)
    return ObservedPod(pod, unready_container(raw, pod, injected.record.container), read_safeguards(raw, injected, pod))
