"""Describe what a command could not check, so that it never reports the unknown as fine."""

from collections import defaultdict
from collections.abc import Iterable
from dataclasses import dataclass

from webhook.common.findings.model import Finding
from webhook.common.findings.ring_codes import RingCode

CONTROLLER = "whether the controller runs"
PERMISSIONS = "the installation's permissions"
SETTINGS = "the installation's settings"

NO_PERMISSION = "you lack permission"


@dataclass(frozen=True, slots=True)
class Unchecked:
    """Something that is unknown. `subject` is one of the phrases above, or a resource as a Role names it."""

    subject: str
    reason: str = NO_PERMISSION
    has_failed: bool = False
    """Whether a request has failed. That is an error, unlike a missing permission."""

    def __str__(self) -> str:
        return f"{self.subject}: {self.reason}"


def failure_findings(unchecked: Iterable[Unchecked]) -> list[Finding]:
    """Return an error for each way in which requests have failed."""
    return [
        Finding(RingCode.REQUEST_FAILED, text) for text in _by_reason(each for each in unchecked if each.has_failed)
    ]


def remarks(unchecked: Iterable[Unchecked]) -> list[str]:
    """Return a line for each other reason, such as "not checked, because you lack permission: events, nodes"."""
    return [f"not checked, {text}" for text in _by_reason(each for each in unchecked if not each.has_failed)]


def _by_reason(unchecked: Iterable[Unchecked]) -> list[str]:
    subjects = defaultdict(list)
    for each in unchecked:
        subjects[each.reason, each.has_failed].append(each.subject)
    return [
        f"could not check {', '.join(names)}: {reason}" if has_failed else f"because {reason}: {', '.join(names)}"
        for (reason, has_failed), names in subjects.items()
    ]
