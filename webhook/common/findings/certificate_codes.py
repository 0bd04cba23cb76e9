"""Declare the findings of `habitat-webhook certs status`."""

from enum import Enum

from webhook.common.findings.model import FindingKind, Severity

_READ_LOG = "read the controller's log: kubectl -n NAMESPACE logs deployment/habitat-webhook-controller"
_REPAIRED = f"The controller repairs this within seconds. If it does not, {_READ_LOG}"


class CertificateCode(FindingKind, Enum):
    """What can be wrong with certificates. docs/reference/findings.md lists them."""

    NO_CA = ("NoCa", Severity.ERROR, "The Secret of the CA is missing.", _REPAIRED)
    NO_LEAF = ("NoLeaf", Severity.ERROR, "The Secret of the webhook's certificate is missing.", _REPAIRED)
    FOREIGN = (
        "Foreign",
        Severity.ERROR,
        "The controller did not create this Secret, so it does not change it.",
        "Delete the Secret if no other program uses it.",
    )
    CA_DAMAGED = (
        "CaDamaged",
        Severity.ERROR,
        "The Secret of the CA cannot be used.",
        "Restore the Secret, or delete it: the controller then creates a new CA, and the old one stays trusted.",
    )
    CA_EXPIRED = ("CaExpired", Severity.ERROR, "The CA has expired.", _REPAIRED)
    CA_OVERDUE = ("CaOverdue", Severity.ERROR, "The next CA is overdue.", _REPAIRED)
    LEAF_DAMAGED = ("LeafDamaged", Severity.ERROR, "The webhook's certificate cannot be used.", _REPAIRED)
    LEAF_EXPIRED = ("LeafExpired", Severity.ERROR, "The webhook's certificate has expired.", _REPAIRED)
    LEAF_OVERDUE = ("LeafOverdue", Severity.ERROR, "The renewal of the webhook's certificate is overdue.", _REPAIRED)
    LEAF_UNKNOWN = ("LeafUnknown", Severity.ERROR, "No current CA has signed the webhook's certificate.", _REPAIRED)
    NOT_TRUSTED = (
        "NotTrusted",
        Severity.ERROR,
        "The API server does not accept the webhook's certificate, because of an entry's caBundle.",
        _REPAIRED,
    )
    CLOCK_BEHIND = (
        "ClockBehind",
        Severity.ERROR,
        "A certificate is not valid yet.",
        "Correct the API server's clock. If it was ahead before, delete the Secrets of the CA and the certificate.",
    )
    BUNDLE_DIFFERS = ("BundleDiffers", Severity.NOTE, "A caBundle works, but is out of date. It is being updated.", "")
    ROTATING = ("Rotating", Severity.NOTE, "The CA is being replaced.", "")
    ROTATION_REQUESTED = ("RotationRequested", Severity.NOTE, "A new CA was requested.", "")
    RENEWAL_REQUESTED = ("RenewalRequested", Severity.NOTE, "A new certificate was requested.", "")
    NOTHING_MANAGED = (
        "NothingManaged",
        Severity.NOTE,
        "The controller does not manage certificates. This is expected with cert-manager.",
        "",
    )
