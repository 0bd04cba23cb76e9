"""Declare the checks of `habitat-webhook check`."""

from enum import Enum

from webhook.common.findings.links import DOCS_URL
from webhook.common.findings.model import FindingKind, Severity

MIN_KUBERNETES_MINOR = 30


class CheckCode(FindingKind, Enum):
    """The checks. The meaning is the question that a check answers. The severity and the advice apply if it fails."""

    API_SERVER = (
        "api-server",
        Severity.ERROR,
        "Is the version of Kubernetes supported?",
        f"Upgrade Kubernetes to 1.{MIN_KUBERNETES_MINOR} or newer.",
    )
    PERMISSIONS = (
        "permissions",
        Severity.ERROR,
        "Can you read everything that the checks need?",
        "Ask for the missing permissions.",
    )
    CLOCK = (
        "clock",
        Severity.ERROR,
        "Do the clocks agree?",
        "Synchronize the clocks with NTP, because certificates depend on them.",
    )
    WEBHOOKS = (
        "webhooks",
        Severity.ERROR,
        "Is the webhook registered with the API server?",
        f"Install the same version again. See {DOCS_URL}/install.md",
    )
    REPLICAS = (
        "replicas",
        Severity.ERROR,
        "Are the pods of the webhook and the controller ready?",
        (
            "List them with kubectl get pods -A -l app.kubernetes.io/name=habitat-webhook, and describe those that are"
            " not ready."
        ),
    )
    FAILURE_POLICY = (
        "failure-policy",
        Severity.ERROR,
        "What happens to pods while the webhook is down?",
        (
            "Set the Helm values admission.failurePolicy and serve.replicas. "
            f"See {DOCS_URL}/runbook.md#while-the-webhook-is-down"
        ),
    )
    CERTIFICATES = (
        "certificates",
        Severity.ERROR,
        "Are the CA and the certificate valid?",
        "`habitat-webhook certs status` shows the details.",
    )
    CA_BUNDLE = (
        "ca-bundle",
        Severity.ERROR,
        "Does the API server accept the webhook's certificate?",
        "The controller repairs caBundle within seconds. If it does not, `habitat-webhook certs status` says why.",
    )
    ADMISSION_POLICIES = (
        "admission-policies",
        Severity.ERROR,
        "Do admission policies limit what the controller can write?",
        f"Install the same version again: the policies limit the damage from a stolen token. See {DOCS_URL}/install.md",
    )
    POLICY = (
        "policy",
        Severity.ERROR,
        "Is the policy valid?",
        (
            "`habitat-webhook policy check FILE` lists every problem. Until the policy is corrected, the last valid "
            "one stays in force."
        ),
    )
    NAMESPACES = (
        "namespaces",
        Severity.ERROR,
        "Does the installation watch every namespace that uses it?",
        (
            "Add the namespace to the Helm value watchNamespaces, or remove what is named. "
            f"See {DOCS_URL}/install.md#limit-it-to-some-namespaces"
        ),
    )
    ROLES = (
        "roles",
        Severity.ERROR,
        "Do the webhook and the controller have their permissions in each namespace?",
        f"Apply the installation again. See {DOCS_URL}/install.md#restore-its-permissions",
    )
    CALL = (
        "call",
        Severity.ERROR,
        "Is an annotated pod injected?",
        f"`habitat-webhook explain KIND/NAME` says why a pod is not selected. If calls fail, see {DOCS_URL}/runbook.md",
    )
    VERSIONS = (
        "versions",
        Severity.ERROR,
        "Does the command line inject what the webhook injects?",
        "Install the same version of the command line as the one that runs in the cluster.",
    )
    INSTALL_PERMISSIONS = (
        "install-permissions",
        Severity.ERROR,
        "Can you create everything that the installation contains?",
        "Install as a cluster administrator.",
    )
    ADMISSION_API = (
        "admission-api",
        Severity.ERROR,
        "Does the API server support the webhook configuration?",
        "Enable matchConditions and ValidatingAdmissionPolicy. Both are part of Kubernetes 1.30 and newer.",
    )
    EXISTING = (
        "existing",
        Severity.ERROR,
        "Is habitat-webhook already installed, or are its names taken?",
        "Delete these objects if no other program uses them. The installation would overwrite them.",
    )

    @property
    def page(self) -> str:
        return "reference/check.md"
