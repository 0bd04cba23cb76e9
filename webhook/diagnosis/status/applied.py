"""Note the groups that have values or files which only their ring stores, and the pods that may lack those values."""

from collections.abc import Iterator, Sequence

from webhook.common.findings.model import Finding
from webhook.common.findings.ring_codes import RingCode
from webhook.common.text import join_names, pluralize
from webhook.diagnosis.status.facts import RingFacts
from webhook.rings.core.pods import RingPod, full_name, short_name
from webhook.rings.reporting.health import NameSample, format_names


def check_applied(facts: RingFacts) -> Iterator[Finding]:
    if not (health := facts.reported_health):
        return
    for group, has_values, files in health.applied:
        pods = [pod for pod in facts.active_pods if pod.service_group == group and pod.gossips]
        if not pods:
            continue
        early = [pod for pod in pods if not (pod.waits_for_ring or pod.has_leader_topology)]
        yield from _check_early_pods(early, health.without_values.get(group, NameSample()), facts)
        stored = ["values from hab config apply"] if has_values else []
        stored += [f"{pluralize(files, 'file')} from hab file upload"] if files else []
        message = f"{group} has {' and '.join(stored)}; these override the manifest, and end with the ring's last pod"
        risks = []
        safeguards = facts.cluster.evidence.safeguards
        if all(pod.uid in safeguards and safeguards[pod.uid].loses_applied_in_restart for pod in pods):
            cure = "mount an emptyDir with medium: Memory at /dev/shm"
            risks.append(f"A restart of all their containers loses them, too: {cure}.")
        risks += ["That rollout loses them if it stops all pods of the ring at once."] if risks else []
        advice = " ".join([*risks, RingCode.STORED_ONLY_IN_RING.advice])
        yield Finding(RingCode.STORED_ONLY_IN_RING, message, tuple(map(full_name, pods)), advice=advice)


def _check_early_pods(early: Sequence[RingPod], reported: NameSample, facts: RingFacts) -> Iterator[Finding]:
    """Name the pods that may lack the values. The controller stores only a few names, but often means all pods."""
    names = {short_name(pod, facts.ring.namespace): pod for pod in early}
    pods = [names[name] for name in reported.first if name in names]
    if not pods:
        return
    if reported.count >= len(names):
        pods, reported = list(early), NameSample(len(names), tuple(names))
    workloads = join_names(sorted({pod.workload.argument for pod in pods}))
    message = (
        f"{format_names(reported)}: the service may run without the values from hab config apply, because the pods of "
        f"{workloads} did not wait for their ring, and the package's hooks can miss a value"
    )
    yield Finding(RingCode.MAY_LACK_APPLIED_VALUES, message, tuple(map(full_name, pods)))
