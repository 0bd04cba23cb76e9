"""Declare the findings of `habitat-webhook doctor` about pods, workloads and webhook entries."""

from enum import Enum

from webhook.common.findings.model import FindingKind, Severity

_RESTART = "Restart the workload: `habitat-webhook doctor --fix`, or kubectl rollout restart."


class DoctorCode(FindingKind, Enum):
    """The kinds of findings. `make docs` lists them in docs/reference/doctor.md."""

    SLIPPED_THROUGH = (
        "SlippedThrough",
        Severity.ERROR,
        "A pod requests injection, but was created without it, for example before the webhook was installed.",
        f"Save any data that only this pod has, because no injected volume keeps it. {_RESTART}",
    )
    STALE = (
        "Stale",
        Severity.ERROR,
        "A pod was injected with settings that differ from those a new pod would get.",
        _RESTART,
    )
    RESTART_ERASES_FILES = (
        "RestartErasesFiles",
        Severity.NOTE,
        "In a hardened pod of version 0.6.0, a restart of the container erases files, and brings others back.",
        "Upgrade the webhook, and restart the workload. As in any rollout, only files on persistent volumes stay.",
    )
    OTHER_VERSION = (
        "OtherVersion",
        Severity.NOTE,
        "A pod was injected by another version of the webhook.",
        (
            "No action is needed, unless `habitat-webhook status` notes a hazard to its data. The next restart of the "
            "workload brings the pod up to date."
        ),
    )
    REFUSED_TODAY = (
        "RefusedToday",
        Severity.ERROR,
        "The webhook would refuse a running pod today, so the pod cannot be replaced when it terminates.",
        "`habitat-webhook explain pod/NAME` says what is wrong.",
    )
    REFUSED = (
        "Refused",
        Severity.ERROR,
        "The webhook refuses the new pods of a workload, so it cannot start or replace them.",
        "`habitat-webhook explain KIND/NAME` says what is wrong.",
    )
    POLICY_WOULD_REFUSE = (
        "PolicyWouldRefuse",
        Severity.NOTE,
        "A rule that only warns or audits, or a rule in the file of `--policy`, would refuse the pods of a workload.",
        "Correct the workload or the rule before you enforce it.",
    )
    UNKNOWN_ANNOTATION = (
        "UnknownAnnotation",
        Severity.ERROR,
        "An annotation with the prefix habitat.sh/ is unknown and has no effect.",
        "Correct its name. `habitat-webhook annotations` lists all of them.",
    )
    MISPLACED_ANNOTATION = (
        "MisplacedAnnotation",
        Severity.ERROR,
        "An annotation is on the workload instead of its pod template, and has no effect there.",
        "Move it to metadata.annotations of the pod template.",
    )
    SETTING_IN_LABEL = (
        "SettingInLabel",
        Severity.ERROR,
        "A setting is a label instead of an annotation, and has no effect there.",
        "Remove the label, or make it an annotation. The setting then takes effect, so check its value first.",
    )
    RING_OPEN_TO_ALL = (
        "RingOpenToAll",
        Severity.NOTE,
        "A shared ring has no list of namespaces, so anyone who can create pods in any namespace can get its key.",
        "List its namespaces in the Helm value rings.shared, as in {ring: shared.infra, namespaces: [shop]}.",
    )
    WEBHOOK_DOWN = (
        "WebhookDown",
        Severity.ERROR,
        "The Service of a webhook entry has no ready endpoint, so calls to it fail.",
        "`habitat-webhook check` finds the cause.",
    )

    @property
    def page(self) -> str:
        return "reference/doctor.md"


FIXED_BY_RESTART = frozenset({DoctorCode.SLIPPED_THROUGH, DoctorCode.STALE, DoctorCode.OTHER_VERSION})
"""The findings that disappear when the workload is restarted."""


class ExplainCode(FindingKind, Enum):
    """The results of `explain` in which the engine does not decide."""

    NOT_ASKED = "NotAsked", Severity.NOTE, "No webhook entry selects the pod.", "Run `habitat-webhook check`."
    CONDITION_FAILED = (
        "ConditionFailed",
        Severity.ERROR,
        "The API server cannot evaluate a condition, and refuses the pod.",
        "Correct the webhook configuration.",
    )
    NOT_KNOWN = "NotKnown", Severity.NOTE, "The result depends on something that the command cannot read.", ""
