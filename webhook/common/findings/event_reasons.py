"""Declare the reasons of Events that report an action or a refusal. All other Events have the code of a finding."""

from enum import Enum

from webhook.common.findings.links import DOCS_URL
from webhook.common.findings.model import FindingKind, Severity


class EventReason(FindingKind, Enum):
    """The kinds of Events that no command shows as a finding. An error becomes a Warning, and a note is Normal."""

    INJECTION_WARNING = (
        "InjectionWarning",
        Severity.ERROR,
        "The pod was injected with warnings, which the note lists.",
        "Correct the pod template. `habitat-webhook explain KIND/NAME` shows the warnings with their values.",
    )
    HAND_WRITTEN_SUPERVISOR = (
        "HandWrittenSupervisor",
        Severity.ERROR,
        "The pod was not injected, because its own command starts a Supervisor.",
        'Remove `command`, or set habitat.sh/entrypoint: "custom" if it passes its args to the Supervisor.',
    )
    POLICY_REFUSED = (
        "PolicyRefused",
        Severity.ERROR,
        "The policy is invalid. The last valid one stays in force.",
        f"Correct it. See {DOCS_URL}/policy.md",
    )
    RING_FORMED = ("RingFormed", Severity.NOTE, "A ring has its Service.", "")
    RING_KEY_CREATED = ("RingKeyCreated", Severity.NOTE, "A ring has its key.", "")
    RING_HEALED = ("RingHealed", Severity.NOTE, "A ring is whole again.", "")
    SERVICE_REPAIRED = (
        "ServiceRepaired",
        Severity.ERROR,
        "The controller has restored the changed Service of a ring.",
        "If it keeps changing, look for the cause, such as a GitOps tool.",
    )
    SERVICE_RECREATED = (
        "ServiceRecreated",
        Severity.ERROR,
        "The controller has replaced the Service of a ring, because a change could not be undone in place.",
        "If that repeats, look for what changes it.",
    )
    RING_KEY_MISSING = (
        "RingKeyMissing",
        Severity.ERROR,
        "The ring's key was deleted and cannot be derived again.",
        "The Event says how to restore it.",
    )
    GATEWAY_TOKEN_MISSING = (
        "GatewayTokenMissing",
        Severity.ERROR,
        "The API server refuses the Secret with the managed gateway token of a ring.",
        "Raise the quota, allow the Secret in your policies, or upgrade a chart that is older than the image.",
    )
    SECRET_NOT_VERIFIED = (
        "SecretNotVerified",
        Severity.NOTE,
        "The API server refuses the dry run that shows whether a ring's Secret exists, as a full quota does.",
        "No action is needed while the Secret exists. If it is missing, `habitat-webhook status` reports an error.",
    )
    REFUSAL_ENDED = (
        "RefusalEnded",
        Severity.NOTE,
        "A write of the controller that the API server has refused has succeeded, or is no longer needed.",
        "",
    )
    POD_UPDATE_DENIED = (
        "PodUpdateDenied",
        Severity.ERROR,
        "An admission policy or webhook of the cluster refuses the controller's update of a pod.",
        "Make the pod pass that check, or exempt the controller from it.",
    )
    LEADER_ELECTED = (
        "LeaderElected",
        Severity.NOTE,
        "A group has its first leader, or a new one because the old one has ended, crashed, or is unreachable.",
        "",
    )
    LEADER_HANDED_OVER = ("LeaderHandedOver", Severity.NOTE, "A leader has handed over to another member.", "")
    SWITCHOVER_REFUSED = (
        "SwitchoverRefused",
        Severity.ERROR,
        "A group keeps its leader, although a switchover was requested.",
        "The Event says why.",
    )
    CONFIGURATION_CHANGED = (
        "ConfigurationChanged",
        Severity.NOTE,
        "The controller has started a rollout for a changed configuration.",
        "",
    )
    ROLLOUT_NOT_STARTED = (
        "RolloutNotStarted",
        Severity.ERROR,
        "The API server has refused the rollout for a changed configuration, or the controller may not start it.",
        f"See {DOCS_URL}/configuration.md#let-the-controller-start-the-rollout",
    )
    RELEASE_ROLLED_OUT = (
        "ReleaseRolledOut",
        Severity.NOTE,
        "The controller has started a rollout of the release in a workload's channel.",
        "",
    )
    ROLLOUT_UNDONE = (
        "RolloutUndone",
        Severity.ERROR,
        "The rollout of a release has failed, and the controller has rolled it back.",
        "The Event says how to resume.",
    )
    IMAGE_REQUESTED = (
        "ImageRequested",
        Severity.NOTE,
        "The controller has asked the image builder for the missing image of a release.",
        "",
    )
    CHANNEL_NOT_FOLLOWED = (
        "ChannelNotFollowed",
        Severity.ERROR,
        "A workload cannot follow its channel.",
        f"The Event says why. See {DOCS_URL}/releases.md#see-what-follows-a-channel",
    )
    CA_CREATED = ("CaCreated", Severity.NOTE, "The controller has created a CA.", "")
    CA_PUBLISHED = ("CaPublished", Severity.NOTE, "The next CA is added to the caBundles.", "")
    CA_SIGNS = ("CaSigns", Severity.NOTE, "The next CA now signs the webhook's certificate.", "")
    CA_RETIRED = ("CaRetired", Severity.NOTE, "A former CA is removed from the caBundles.", "")
    CA_KEPT = ("CaKept", Severity.NOTE, "The CA of the certificate in use stays trusted.", "")
    CA_WITHDRAWN = ("CaWithdrawn", Severity.NOTE, "The next CA has expired before it was used.", "")
    LEAF_ISSUED = ("LeafIssued", Severity.NOTE, "The webhook has a new certificate.", "")
    CERTIFICATES_REFUSED = (
        "CertificatesRefused",
        Severity.ERROR,
        "A Secret of the certificates is damaged, or the controller did not create it.",
        f"The Event says what to do. See {DOCS_URL}/runbook.md#certificates",
    )
    CA_BUNDLE_REPAIRED = (
        "CaBundleRepaired",
        Severity.NOTE,
        "The controller has corrected a caBundle. The Event is in the namespace `default`.",
        "",
    )
    CA_BUNDLE_NOT_REPAIRED = (
        "CaBundleNotRepaired",
        Severity.ERROR,
        "The controller cannot correct a caBundle. The Event is in the namespace `default`.",
        "The Event says why.",
    )
