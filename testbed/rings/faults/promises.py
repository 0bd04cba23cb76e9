"""Check what users see besides their data: the labels, the Events, and a group that comes to rest."""

from collections.abc import Iterator

from testbed.rings.faults.clients import STABLE_SECONDS, Clients, member_of
from testbed.rings.faults.facts import Facts
from testbed.rings.faults.steps import EDITS, FAILURES, KINDS, STALLS, WAYS_OUT
from testbed.rings.faults.verdict import Rule, Verdict
from testbed.rings.model.apiserver import epoch
from testbed.rings.model.cluster import Cluster
from testbed.rings.model.kubelet import Pod
from testbed.supervisor.running.supervisor import Supervisor
from webhook.common.findings.model import Severity
from webhook.common.names.keys import SWITCHOVER
from webhook.diagnosis.status.examine import build_report
from webhook.diagnosis.status.lease import read_lease
from webhook.diagnosis.status.report import RingReport, Scope
from webhook.diagnosis.status.services import Evidence
from webhook.inject.membership import FOLLOWER_LABEL
from webhook.rings.core.pod_parser import ring_pod

OUTAGE_SECONDS = 90.0
SLOW_SECONDS = 240.0
"""A container with data restarts only if its Supervisor is silent for this long (docs/start-and-stop.md)."""

_MOVES_ANY_LEADER = {"switch_over", "block_messages", "force", "lose_packets", *EDITS}
_REASONS = {
    "kill_container": "whose container has ended",
    "kill_process": "whose service has crashed",
    "delete_pod": "whose pod is being deleted",
    "switch_over": "which was asked to hand over",
}
"""What the Event says about the former leader, if one of these actions is all that has happened."""


def check_loss_of_label(leader: Pod, facts: Facts, verdict: Verdict, period: tuple[float, float]) -> None:
    """Check that a pod has lost the label for a reason. `period` is the time since the group was last at rest."""
    was_hit = leader.terminating or facts.during(*period, FAILURES | STALLS, member_of(leader))
    was_outvoted = any(time >= period[0] for time, _ in facts.elections)
    if not (was_hit or was_outvoted or facts.during(*period, _MOVES_ANY_LEADER)):
        verdict.fail(Rule.STAYS, period[1], f"{leader.stored.name} has lost the label, but nothing is wrong with it.")


def check_eviction(cluster: Cluster, verdict: Verdict) -> None:
    """Check that the eviction of a running pod has left a majority, or all other pods. A new pod does not count."""
    workload = cluster.workload
    kept = sum(pod.stored.ready or pod.stored.ready_changed_at > pod.stored.created for pod in workload.pods)
    if workload.template.elects_leader and kept < min(workload.replicas - 1, workload.replicas // 2 + 1):
        verdict.fail(Rule.MAJORITY, cluster.clock.now, f"The drains have left {kept} of {workload.replicas} pods.")


def check_handover(pod: Pod, process: Supervisor, verdict: Verdict) -> None:
    """Check that a deleted pod whose Supervisor ends is not the leader."""
    if pod.terminating and process.census_leader == process.identity:
        verdict.fail(Rule.PLANNED, process.clock.now, f"{pod.stored.name} has stopped before it has handed over.")


def check_failed_liveness(pod: Pod, cluster: Cluster, facts: Facts, verdict: Verdict) -> None:
    """Check that the kubelet restarts a container with data only after a long silence."""
    now = cluster.clock.now
    if cluster.setup.has_data and not facts.during(0, now - SLOW_SECONDS, STALLS, member_of(pod)):
        verdict.fail(Rule.SLOW, now, f"The liveness probe restarts {pod.stored.name}, which may only be slow.")


def read_status(cluster: Cluster) -> RingReport:
    """Return what `status` shows now."""
    now, server = cluster.clock.now, cluster.server
    pods = [event.projection(ring_pod) for event in server.snapshot("pods", now) if event.body is not None]
    evidence = Evidence(now=epoch(now), leases=[*map(read_lease, server.objects["leases"].values())])
    return build_report(pods, [*server.objects["services"].values()], {}, Scope(), evidence)


def check_status(cluster: Cluster, facts: Facts, verdict: Verdict) -> None:
    """Check that `status` shows an error at each moment of a long outage, unless the workload is to have no pods."""
    now, server = cluster.clock.now, cluster.server
    if not facts.writes or now - facts.writes[-1].time < OUTAGE_SECONDS or not server.available:
        return
    if not cluster.workload.replicas or facts.during(now - OUTAGE_SECONDS, now, {"scale"}):
        return
    findings = read_status(cluster).all_findings
    if all(finding.kind.severity is not Severity.ERROR for finding in findings):
        shown = ", ".join(finding.kind.code for finding in findings) or "nothing"
        verdict.fail(Rule.STATUS, now, f"No write has succeeded for {OUTAGE_SECONDS:g} s, and status shows {shown}.")
    for finding in findings:
        _check_advice(finding.advice, facts, verdict, now)


def _check_advice(text: str, facts: Facts, verdict: Verdict, now: float) -> None:
    """Check that no advice gives up data if Supervisors have only stalled."""
    if "--force" in text and all(step.action in STALLS for step in facts.during(0, now, KINDS)):
        verdict.fail(Rule.EVENT, now, f"All data is intact, but the advice is to give some up: {text}")


def check_labels_and_events(cluster: Cluster, facts: Facts, verdict: Verdict) -> None:
    for text in cluster.server.duplicate_leaders:
        verdict.fail(Rule.ONE_LEADER, cluster.clock.now, text)
    for event in cluster.server.events:
        _check_advice(event.note, facts, verdict, event.time)
        steps = facts.during(0, event.time, KINDS)
        expected = _REASONS.get(steps[0].action, "") if len(steps) == 1 else ""
        if event.reason == "LeaderElected" and expected not in event.note and " again. No pod " not in event.note:
            verdict.fail(Rule.EVENT, event.time, f"An Event gives the wrong reason: {event.note}")


def check_service(clients: Clients, verdict: Verdict, *, is_expected: bool) -> None:
    """Check that a group serves despite its faults, or else that it waits, and has promoted no member meanwhile."""
    facts, now = clients.facts, clients.clock.now
    failed_at = facts.during(0, now, FAILURES)[-1].start
    leaders = {write.member for write in facts.writes if write.time > failed_at - 1}
    if is_expected and not clients.is_served:
        verdict.fail(Rule.RECOVERY, now, "The group does not serve as long as the fault lasts.")
    elif not is_expected and (clients.is_served or len(leaders) > 1):
        verdict.fail(Rule.ONE_LEADER, now, "The group has served, although a majority may run elsewhere.")


def check_wait_is_explained(cluster: Cluster, facts: Facts, verdict: Verdict) -> None:
    """Check that an Event says why a rollout has stalled, if nothing has failed and no person has acted."""
    is_explained = any(event.reason == "DataInAnotherGroup" for event in cluster.server.events)
    if not is_explained and not facts.during(0, cluster.clock.now, {*FAILURES, *WAYS_OUT}):
        verdict.fail(Rule.EVENT, cluster.clock.now, "The new pods wait, and no Event says for what.")


def unfinished(cluster: Cluster) -> Iterator[str]:
    """Yield what keeps a group that serves from being at rest."""
    leader = cluster.labeled
    if cluster.active is None or not cluster.workload.is_complete:
        yield "an operation has not finished"
    elif leader is not None and leader.running:
        yield from (f"{pod.stored.name} {flaw}" for pod in cluster.nodes.pods if (flaw := _flaw(cluster, pod, leader)))
    elif cluster.workload.template.elects_leader:
        yield "no pod has the label"


def _flaw(cluster: Cluster, pod: Pod, leader: Pod) -> str:
    process, stored, identity = pod.running, pod.stored, leader.running.identity
    if process is None or not process.responds or not process.service.runs:
        return "does not run"
    if not process.has_leader or (process.census_leader, process.service.leader) != (identity, identity):
        return "does not follow the leader"
    if SWITCHOVER in stored.annotations:
        return "has a request without a response"
    if cluster.setup.has_passive_followers:
        return ""
    if not stored.ready or cluster.clock.now - stored.ready_changed_at < STABLE_SECONDS:
        return "is not Ready"
    return "has the wrong label" if (FOLLOWER_LABEL in stored.labels) == (pod is leader) else ""
