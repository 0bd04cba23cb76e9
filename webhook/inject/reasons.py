"""The reasons why a pod was or was not injected. Every reason code is declared here."""

from enum import Enum
from typing import Self

from webhook.common.findings.pod_warnings import PodWarning


class Reason(Enum):
    """A stable code, a sentence for users, and advice on how to get a different result."""

    code: str
    sentence: str
    advice: str

    INJECTED = "Injected", "The pod is configured for the Habitat Supervisor, which its image must contain.", ""
    ALREADY_CURRENT = "AlreadyCurrent", "The pod is already injected and up to date.", ""
    NOT_ANNOTATED = (
        "NotAnnotated",
        "The pod has neither habitat.sh/service nor habitat.sh/package.",
        "Set habitat.sh/service: <package name> on the pod template, not on the Deployment itself.",
    )
    OPTED_OUT = ("OptedOut", 'The pod has habitat.sh/inject: "false".', "Remove the annotation to inject the pod.")
    NAMESPACE_EXCLUDED = (
        "NamespaceExcluded",
        "Pods in kube-system, kube-node-lease and the webhook's own namespace are never injected.",
        "Run the workload in another namespace.",
    )
    NAMESPACE_DISABLED = (
        "NamespaceDisabled",
        "The namespace is labeled habitat.sh/injection=disabled.",
        "Label it habitat.sh/injection=enabled.",
    )
    NAMESPACE_NOT_ENABLED = (
        "NamespaceNotEnabled",
        "The namespace is not labeled habitat.sh/injection=enabled.",
        'Label the namespace, or set habitat.sh/inject: "true" on the pod template.',
    )
    MIRROR_POD = ("MirrorPod", "Mirrors of static pods cannot be changed.", "Run the workload as a Deployment.")
    WINDOWS_POD = ("WindowsPod", "Windows pods are not supported.", "")
    DEBUG_COPY = (
        "DebugCopy",
        PodWarning.DEBUG_COPY.meaning,
        "Keep the labels with --keep-labels if the copy has to join the ring. It then gets client traffic, too.",
    )
    EPHEMERAL_UPDATE = ("EphemeralUpdate", "An ephemeral container was added to an existing pod.", "")
    NOT_CREATED = (
        "NotCreated",
        "Pods are injected only when they are created.",
        "Let the workload create new pods, for a Deployment with kubectl rollout restart.",
    )
    NOT_A_POD = (
        "NotAPod",
        "The object is not a v1 Pod.",
        "Restore the webhook configuration from the release: its rules list only pods.",
    )
    HAND_WRITTEN_SUPERVISOR = (
        "HandWrittenSupervisor",
        "The container's own command already starts a Supervisor.",
        PodWarning.HAND_WRITTEN_SUPERVISOR.meaning,
    )
    POLICY_NEVER = ("PolicyNever", "A policy rule excludes this pod from injection.", "Ask your platform team.")
    UNSUITABLE = (
        "Unsuitable",
        "A policy rule opts the pod in, but the pod cannot run under the Supervisor.",
        "To see what is wrong, set habitat.sh/service: <package name> on the pod template.",
    )
    POLICY_DENIED = (
        "PolicyDenied",
        "A policy rule does not allow these settings.",
        "Correct what the message lists. It names the rule.",
    )
    INVALID = ("Invalid", "The pod's settings are invalid.", "Correct what the message lists.")

    def __new__(cls, code: str, sentence: str, advice: str) -> Self:
        member = object.__new__(cls)
        member._value_ = code
        member.code, member.sentence, member.advice = code, sentence, advice
        return member
