"""Describe the faults of the installation itself that `doctor` reports."""

from collections.abc import Iterator

from webhook.common.findings.doctor_codes import DoctorCode
from webhook.common.findings.model import Finding
from webhook.common.names.rings import open_rings
from webhook.diagnosis.explain.entries import WebhookEntry
from webhook.diagnosis.explain.installation_context import InstallationContext


def open_ring_findings(installation: InstallationContext, namespace: str) -> Iterator[Finding]:
    """Yield a finding for each ring of a namespace, or of any for "", that all namespaces can join."""
    for ring in open_rings(installation.settings.shared_rings or ()):
        if namespace in ("", ring.namespace):
            message = "every namespace can join it"
            yield Finding(DoctorCode.RING_OPEN_TO_ALL, message, subject=f"Ring/{ring.name}", namespace=ring.namespace)


def webhook_down(entry: WebhookEntry, *, service_exists: bool) -> Finding:
    """Return the finding for a webhook entry whose Service has no ready endpoint, or does not exist."""
    message = f"Service {entry.service} has no ready endpoint" if service_exists else f"no Service {entry.service}"
    return Finding(DoctorCode.WEBHOOK_DOWN, message, subject=f"{entry.configuration}/{entry.name}")
