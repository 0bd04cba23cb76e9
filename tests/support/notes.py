"""Keep the notes of `status` out of tests that have another subject. An error always counts."""

from webhook.common.findings.model import Severity
from webhook.common.findings.ring_codes import RingCode


def other_notes(*subjects: str) -> set[str]:
    """Return the codes of the notes about rings, except for those that a test is about."""
    return {kind.code for kind in RingCode if kind.severity is Severity.NOTE} - set(subjects)
