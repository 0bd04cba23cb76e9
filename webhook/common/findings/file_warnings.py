"""Declare the warnings and results that only the command line has, because they are about a file."""

from enum import Enum

from webhook.common.findings.model import FindingKind, Severity
from webhook.common.findings.warning import WarningKind, WarningText


class FileWarning(WarningKind, Enum):
    """The kinds of warnings of `inject` that `kubectl apply` does not have."""

    REFUSED_AT_APPLY = (
        "RefusedAtApply",
        "the webhook refuses {field}: {problem}",
        "`kubectl apply` fails, so `--ignore` does not take this code.",
    )
    NOT_CHECKED = (
        "NotChecked",
        "these templates are not checked: the webhook checks and injects the pods when they are created",
    )
    UNKNOWN_TYPE = "UnknownType", "Kubernetes has no {kind} in apiVersion {version}: write {correction}"
    OWNED_OBJECT = "OwnedObject", "it was created by {owner}, which replaces it: change the manifest of {owner} instead"
    IMMUTABLE_OBJECT = (
        "ImmutableObject",
        "it exists, and its containers cannot change: `kubectl replace --force` deletes it, and creates it again",
    )
    NAMESPACE_SETTING_IGNORED = (
        "NamespaceSettingIgnored",
        "{problem}",
        "A label or an annotation of a Namespace is no valid [default](policy.md#set-defaults-for-a-namespace).",
    )
    LEADER_SHARED = (
        "LeaderShared",
        "{others} is also in {group}, so they share one leader and its data: to separate them, set habitat.sh/group",
        "If that is intended, as in a move to volumes, ignore this warning.",
    )
    COMMENTS_LOST = (
        "CommentsLost",
        "its comments are lost, because its formatting cannot be preserved",
        "This warning does not fail `--strict`.",
    )

    def text(self, **values: object) -> WarningText:
        """Return the whole text, because no API server limits its length."""
        return WarningText.of(self, self.meaning.format(**values))


class Skip(FindingKind, Enum):
    """Why `inject`, `uninject`, or `convert` leaves an object as it is, without asking the engine."""

    NOT_AN_OBJECT = "NotAnObject", Severity.NOTE, "The document has no kind, so it is not a Kubernetes object.", ""
    NOT_A_WORKLOAD = "NotAWorkload", Severity.NOTE, "The object has no pod template.", ""
    NOT_A_HABITAT = "NotAHabitat", Severity.NOTE, "The object is not one of the Habitat operator.", ""
    PATCH = "Patch", Severity.NOTE, "The workload is incomplete.", "Inject the output of `kubectl kustomize`."
    INJECTED_LATER = "InjectedLater", Severity.NOTE, "Knative refuses an injected template.", "Apply it as it is."
    NO_INJECTION = "NoInjection", Severity.NOTE, "The workload has no injection to remove.", ""
    UNKNOWN_RECORD = "UnknownRecord", Severity.NOTE, "`habitat.sh/injected` cannot be read.", "Restore that annotation."
