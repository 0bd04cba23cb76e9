"""Locate the manual, and the row of each code in its reference pages."""

from webhook import REPOSITORY
from webhook.common.findings.model import FindingKind

DOCS_URL = f"{REPOSITORY}/blob/main/docs"
MOVE_TO_VOLUME = f"{DOCS_URL}/data-volumes.md#move-data-to-a-volume"


def reference_link(kind: FindingKind) -> str:
    """Return the link to the row of a kind, relative to DOCS_URL."""
    return f"{kind.page}#{kind.code.lower()}"
