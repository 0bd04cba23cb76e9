"""Check the conditions under which the data of a group is safe (docs/leaders.md#when-your-data-is-safe).

`services.py` checks the other two: that readiness includes replication, and that a disruption budget exists.
"""

from collections import defaultdict
from collections.abc import Callable, Container, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace

from webhook.admission.protection import Protection, ReadinessSource, ReplicationCheck
from webhook.common.findings.links import DOCS_URL, MOVE_TO_VOLUME
from webhook.common.findings.model import Finding, Trait
from webhook.common.findings.ring_codes import RingCode
from webhook.common.names.keys import PREFIX
from webhook.common.text import join_names
from webhook.diagnosis.status.safeguards import Safeguards
from webhook.inject.pod_data import has_database_name
from webhook.rings.core.pods import RingPod, full_name
from webhook.rings.gossip.reported import SUITABILITY_HOOK
from webhook.rings.leaders.record import Followers, Record
from webhook.rings.reporting.service_state import GroupSummary

_BACK_UP = "Back up the data, because a rollout can lose it. Then"
_SAVE_FIRST = f"New pods start without the data of these, so first move it to a volume ({MOVE_TO_VOLUME})."
_DELAYS = {
    "restart-delay": f'{PREFIX}restart-delay: "10" (a Supervisor before 1.6.491 exits with it, so update that first)',
    "shutdown-timeout": f'{PREFIX}shutdown-timeout: "60"',
}


@dataclass(frozen=True, slots=True)
class DataGroup:
    """The pods of one service group. `summary` is None if the controller has not reported on them."""

    name: str
    pods: Sequence[RingPod]
    record: Record
    summary: GroupSummary | None

    @property
    def is_appointed(self) -> bool:
        """Whether the controller would choose its leader."""
        return all(pod.controller_picks_leader and pod.ring for pod in self.pods)


_Hazard = tuple[RingCode, str, str]
"""A code, a message, and the advice, or "" for that of the code."""


def data_findings(
    group: DataGroup, safeguards: Mapping[str, Safeguards], name: Callable[[RingPod], str]
) -> Iterator[Finding]:
    """Yield one note for each hazard, with all pods that have it."""
    affected: dict[_Hazard, list[RingPod]] = defaultdict(list)
    for pod in group.pods:
        guards = safeguards.get(pod.uid)
        if guards and not guards.protection.stateless:
            checks = (*_LEADER_CHECKS, *_CHECKS) if guards.protection.elects_leader else _CHECKS
            for hazard in (hazard for check in checks for hazard in check(group, pod, guards)):
                affected[hazard].append(pod)
    for (code, message, advice), pods in affected.items():
        names = join_names([name(pod) for pod in pods])
        yield Finding(code, f"{names}: {message}", tuple(map(full_name, pods)), advice=advice)


def with_data_warning(finding: Finding, fragile: Container[str]) -> Finding:
    """Warn before advice that would replace one of the `fragile` pods, which are given by their full names."""
    if Trait.REPLACES_PODS in finding.kind.traits and any(pod in fragile for pod in finding.pods):
        return replace(finding, advice=f"{_SAVE_FIRST} {finding.advice}")
    return finding


def _check_volume(group: DataGroup, pod: RingPod, guards: Safeguards) -> Iterator[_Hazard]:
    data, has_claim = guards.protection.data, bool(pod.data_volume and pod.data_volume.claim)
    if has_claim and data.needs_volume:
        message = (
            f"no claim is mounted at {data.folder}, so the data that {group.name} keeps there is lost with the pod"
        )
        yield RingCode.DATA_NOT_ON_CLAIM, message, ""
    elif (data.is_usual or guards.clustering.lost_folder) and not data.may_persist:
        yield RingCode.NO_DATA_VOLUME, f"no persistent volume keeps the data of {group.name}", ""


def _check_format(group: DataGroup, pod: RingPod, guards: Safeguards) -> Iterator[_Hazard]:
    durable = guards.protection.plan.durable_format
    if durable and guards.protection.data.is_persistent and group.summary and group.summary.lacks_append_only_file:
        has_successor = guards.protection.elects_leader and len(group.pods) > 1 and group.is_appointed
        risk = durable.risk(replaces_unhealthy_leader=has_successor and pod.unhealthy_after is not None)
        yield RingCode.NO_APPEND_ONLY_FILE, f"{group.name} runs without {durable.path}, so {risk}", ""


def _check_liveness_probe(group: DataGroup, pod: RingPod, guards: Safeguards) -> Iterator[_Hazard]:
    data = guards.protection.data
    gets_long_probe = (
        data.is_evident or data.declaration.elects_leader or has_database_name(group.name.partition(".")[0])
    )
    if data.is_expected and gets_long_probe and guards.has_short_liveness_probe:
        message = f"the injected liveness probe restarts {group.name} if it lacks CPU time for a minute or less"
        yield RingCode.SHORT_LIVENESS_PROBE, message, _replace_pods(group, pod, guards)


def _check_restart_script(group: DataGroup, pod: RingPod, guards: Safeguards) -> Iterator[_Hazard]:
    advice = _replace_pods(group, pod, guards)
    if guards.script_obstacle:
        advice = _edit(f"edit the container: {guards.script_obstacle}.", group, guards)
    if guards.keeps_saved_state:
        loss = "the data that the leader had not saved"
        message = f"if the container of its leader restarts, {group.name} can lose {loss}"
        yield RingCode.LEADER_MAY_RESUME, message, advice
    elif guards.lacks_restart_script and len(group.pods) > 1:
        message = f"if a container restarts while the controller is down, {group.name} can lose data"
        yield RingCode.NO_RESTART_SCRIPT, message, advice
    elif guards.old.lacks_ordered_ids and len(group.pods) > 1:
        message = (
            f"while the controller is down, a new or rebooted pod of {group.name} can win an election without data"
        )
        yield RingCode.UNORDERED_MEMBER_IDS, message, ""


def _replace_pods(group: DataGroup, pod: RingPod, guards: Safeguards) -> str:
    if guards.protection.elects_leader and group.record.followers is Followers.PASSIVE:
        return "Save any data of the leader. Then delete the pods one at a time, the leader last."
    condition = "While all members are Ready," if _survives_rollout(group, guards) else _BACK_UP
    return f"{condition} {pod.workload.restart_advice}"


def _edit(step: str, group: DataGroup, guards: Safeguards) -> str:
    """Return the advice for a step that starts a rollout."""
    return step[0].upper() + step[1:] if _survives_rollout(group, guards) else f"{_BACK_UP} {step}"


def _survives_rollout(group: DataGroup, guards: Safeguards) -> bool:
    """Return whether a rollout is known to keep the data."""
    protection = guards.protection
    if guards.old.may_bypass_volume or guards.clustering.defect:
        return False
    if protection.elects_leader and len(group.pods) > 1:
        return group.is_appointed and protection.replication() is ReplicationCheck.CHECKED
    return protection.data.is_persistent and not guards.clustering.lost_folder


def _check_declaration(group: DataGroup, pod: RingPod, guards: Safeguards) -> Iterator[_Hazard]:
    if group.record.followers is Followers.PASSIVE and not pod.replicates and guards.protection.vouched is None:
        message = f"no follower of {group.name} has become Ready, so any of them may lead, even without the data"
        yield RingCode.REPLICATION_NOT_DECLARED, message, ""
    elif _is_only_guessed(guards.protection) and len(group.pods) > 1:
        message = f"the readiness command of {group.name} is only assumed to check replication"
        yield RingCode.REPLICATION_NOT_DECLARED, message, ""


def _is_only_guessed(protection: Protection) -> bool:
    is_own_command = protection.readiness is ReadinessSource.OWN_COMMAND and not protection.reads_replication_field
    return is_own_command and protection.vouched is None


def _check_appointment(group: DataGroup, pod: RingPod, _guards: Safeguards) -> Iterator[_Hazard]:
    message = f"the Supervisors of {group.name} elect each leader at random, even one without the data"
    if not pod.controller_picks_leader:
        yield RingCode.UNSAFE_FAILOVER, message, f"{_BACK_UP} remove {PREFIX}leader-appointment."
    elif pod.ring is None and not pod.ring_label:
        link = f"{DOCS_URL}/move-in.md#move-one-service-at-a-time"
        yield RingCode.UNSAFE_FAILOVER, message, f"Copy the data to a group in a ring of the controller: {link}"


def _check_fencing(group: DataGroup, _pod: RingPod, guards: Safeguards) -> Iterator[_Hazard]:
    plan, record = guards.protection.plan, group.record
    if len(record.in_sync) < 2 or len(group.pods) < 2 or group.summary is None:
        return
    if plan.self_fencing and not group.summary.needs_follower:
        message = f"a leader of {group.name} that is cut off keeps accepting writes, which are then lost"
        step = f"add {plan.self_fencing.setting} = 1 to its configuration."
        yield RingCode.UNSAFE_FAILOVER, message, _edit(step, group, guards)
    elif plan.leader.hooks and guards.protection.has_own_hooks and not record.synchronous:
        message = f"{group.name} acknowledges a commit before a follower has it, so a failover can lose it"
        yield RingCode.UNSAFE_FAILOVER, message, _edit("set synchronous = true in its configuration.", group, guards)


def _check_asynchronous(group: DataGroup, _pod: RingPod, guards: Safeguards) -> Iterator[_Hazard]:
    """Check what only an asynchronous service needs. The record names the kind once a follower has the data."""
    if group.record.synchronous or group.record.followers is not Followers.REPLICAS or len(group.pods) < 2:
        return
    if group.summary and SUITABILITY_HOOK in group.summary.hooks:
        message = f"{group.name} has a suitability hook, so a deleted leader stops without a handover"
        link = f"{DOCS_URL}/leader-packages.md#compare-the-members-data"
        yield RingCode.UNSAFE_FAILOVER, message, f"Replace that hook by a position: {link}"
    if guards.missing_delays:
        options = join_names([PREFIX + option for option in guards.missing_delays])
        message = f"without {options}, the leader of {group.name} can restart with older data, which the others copy"
        settings = join_names([_DELAYS[option] for option in guards.missing_delays])
        yield RingCode.UNSAFE_FAILOVER, message, _edit(f"on the pod template, set {settings}.", group, guards)


_CHECKS = (_check_volume, _check_format, _check_liveness_probe)
_LEADER_CHECKS = (_check_restart_script, _check_declaration, _check_appointment, _check_fencing, _check_asynchronous)
