"""List the codes that mean the same condition, so that their rows in the reference link to each other."""

from webhook.common.findings.apply_warnings import ApplyWarning
from webhook.common.findings.doctor_codes import DoctorCode
from webhook.common.findings.event_reasons import EventReason
from webhook.common.findings.model import FindingKind
from webhook.common.findings.pod_causes import Cause
from webhook.common.findings.pod_warnings import PodWarning
from webhook.common.findings.ring_codes import RingCode

SAME_CONDITION: tuple[tuple[FindingKind, ...], ...] = (
    (ApplyWarning.LEADER_CAN_LOSE_DATA, RingCode.DATA_AT_RISK),
    (ApplyWarning.LEADER_PLAN_FAILS, RingCode.PLAN_FAILS),
    (ApplyWarning.DATA_NOT_ON_CLAIM, RingCode.DATA_NOT_ON_CLAIM),
    (ApplyWarning.DATA_IN_VAR, RingCode.DATA_IN_VAR),
    (ApplyWarning.CLUSTER_PLAN_FAILS, RingCode.CLUSTER_PLAN_FAILS),
    (ApplyWarning.LEADER_WITH_GATEWAY_TOKEN, RingCode.GATEWAY_GUARDED),
    (ApplyWarning.LEADER_WITH_OWN_KEY, RingCode.KEY_UNKNOWN),
    (ApplyWarning.EDIT_SPLITS_GROUP, RingCode.DATA_IN_ANOTHER_GROUP),
    (ApplyWarning.CONFIG_NEEDS_SUPERVISOR_2, RingCode.CONFIGURATION_NEEDS_SUPERVISOR_2),
    (ApplyWarning.EDIT_CHANGES_PASSWORD, RingCode.PASSWORDS_DIFFER),
    (ApplyWarning.FALSE_IS_TEXT, RingCode.CONFIG_VARIABLE_UNTYPED),
    (ApplyWarning.JOB_NEVER_COMPLETES, PodWarning.CONTAINER_NEVER_EXITS),
    (PodWarning.HAND_WRITTEN_SUPERVISOR, EventReason.HAND_WRITTEN_SUPERVISOR),
    (PodWarning.UNKNOWN_ANNOTATION, DoctorCode.UNKNOWN_ANNOTATION),
    (ApplyWarning.MISPLACED_ANNOTATION, DoctorCode.MISPLACED_ANNOTATION),
    (ApplyWarning.UNREAD_ANNOTATION, DoctorCode.SETTING_IN_LABEL),
    (ApplyWarning.NAMESPACE_NOT_ENABLED, RingCode.INJECTION_OFF),
    (ApplyWarning.NOT_INJECTABLE, DoctorCode.REFUSED),
    (Cause.TOKEN_MISSING, EventReason.GATEWAY_TOKEN_MISSING),
    (RingCode.WRITE_REFUSED, EventReason.POD_UPDATE_DENIED, EventReason.ROLLOUT_NOT_STARTED),
    (RingCode.KEY_MISSING, EventReason.RING_KEY_MISSING),
    (RingCode.SERVICE_DRIFTED, EventReason.SERVICE_REPAIRED),
    (RingCode.SERVICE_MISSING, EventReason.SERVICE_RECREATED),
)
"""The kinds that report one condition in different places. Released codes cannot be merged, so each keeps its own."""


def same_condition(kind: FindingKind) -> list[FindingKind]:
    """Return the kinds that report the condition of this one under another code."""
    return [other for kinds in SAME_CONDITION if kind in kinds for other in kinds if other.code != kind.code]
