"""Look up the code of a finding, a warning, an Event or a decision, and format what the manual says about it."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Any

import click

from webhook import __version__
from webhook.common.findings.apply_warnings import ApplyWarning
from webhook.common.findings.certificate_codes import CertificateCode
from webhook.common.findings.check_codes import CheckCode
from webhook.common.findings.doctor_codes import DoctorCode, ExplainCode
from webhook.common.findings.event_reasons import EventReason
from webhook.common.findings.file_warnings import FileWarning, Skip
from webhook.common.findings.links import DOCS_URL, reference_link
from webhook.common.findings.model import FINDINGS_PAGE, FindingKind
from webhook.common.findings.pod_causes import Cause
from webhook.common.findings.pod_warnings import PodWarning, PolicyWarning
from webhook.common.findings.ring_codes import RingCode
from webhook.common.findings.warning import WarningKind
from webhook.diagnosis.formatting import wrap_text
from webhook.inject.reasons import Reason
from webhook.rings.leaders.record import Obstacle
from webhook.rings.leaders.state import ChangeReason
from webhook.rings.leaders.switchover import Refusal
from webhook.rings.reporting.outages import Symptom

_JSON_VERSION = 1
_WIDTH = 100
_WARNING_COMMANDS: dict[type, str] = {PolicyWarning: "policy check", FileWarning: "inject"}
_MARKDOWN_LINK = re.compile(r"\[([^\]]+)\]\(([^)]+)\)")

ALL_KINDS: tuple[FindingKind, ...] = (
    *ApplyWarning,
    *PodWarning,
    *FileWarning,
    *PolicyWarning,
    *ExplainCode,
    *Skip,
    *Cause,
    *RingCode,
    *DoctorCode,
    *CertificateCode,
    *CheckCode,
    *EventReason,
)


@dataclass(frozen=True, slots=True)
class CodeEntry:
    """One meaning of a code. A code has several if different commands report it."""

    code: str
    meaning: str
    advice: str
    link: str
    """The place in the manual, relative to DOCS_URL."""


def all_codes() -> Iterator[CodeEntry]:
    """Yield an entry for each row of the manual's reference pages."""
    for kind in ALL_KINDS:
        command = _WARNING_COMMANDS.get(type(kind), "kubectl apply")
        meaning = f"{command} warns: {kind.outline}" if isinstance(kind, WarningKind) else kind.meaning
        advice = _MARKDOWN_LINK.sub(rf"\1 ({DOCS_URL}/\2)", kind.advice)
        yield CodeEntry(kind.code, meaning, advice, reference_link(kind))
    for reason in Reason:
        yield CodeEntry(reason.code, reason.sentence, reason.advice, f"{FINDINGS_PAGE}#{reason.code.lower()}")
    for refusal in Refusal:
        yield CodeEntry(refusal.code, refusal.explanation, "", f"{FINDINGS_PAGE}#refused-switchovers")
    causes = {
        obstacle.value: f"An election is held, because {obstacle.explanation}." for obstacle in Obstacle if obstacle
    }
    causes |= {reason.code: f"The controller has replaced a leader {reason.clause}." for reason in ChangeReason}
    causes |= {symptom.code: f"A group cannot serve, because {symptom.clause}." for symptom in Symptom}
    findings = {kind.code for kind in ALL_KINDS}
    yield from (
        CodeEntry(code, text, "", "reference/metrics.md") for code, text in causes.items() if code not in findings
    )


def find_code(word: str) -> list[CodeEntry]:
    """Return the meanings of a code, in any case of its letters."""
    return [entry for entry in all_codes() if entry.code.lower() == word.lower()]


def as_text(entries: Sequence[CodeEntry]) -> str:
    """Return a paragraph for each entry."""
    return "\n\n".join("\n".join(_lines(entry)) for entry in entries)


def _lines(entry: CodeEntry) -> Iterator[str]:
    yield click.style(entry.code, bold=True)
    for text in filter(None, (entry.meaning, entry.advice, f"{DOCS_URL}/{entry.link}")):
        yield from (f"  {line}" for line in wrap_text(text, _WIDTH, indent=""))


def as_json(entries: Sequence[CodeEntry]) -> dict[str, Any]:
    """Return the entries as JSON values. docs/reference/json.md describes the fields."""
    codes = [
        {"code": entry.code, "meaning": entry.meaning, "advice": entry.advice, "link": f"{DOCS_URL}/{entry.link}"}
        for entry in entries
    ]
    return {"version": _JSON_VERSION, "engine": __version__, "codes": codes}
