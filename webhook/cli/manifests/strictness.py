"""Decide which warnings make `inject` fail, given `--strict` and `--ignore`."""

from collections.abc import Collection, Iterable
from dataclasses import replace

from webhook.cli.output.report import ReportEntry, Status
from webhook.common.findings.apply_warnings import ApplyWarning
from webhook.common.findings.file_warnings import FileWarning
from webhook.common.findings.pod_causes import Cause
from webhook.common.findings.pod_warnings import PodWarning
from webhook.common.findings.ring_codes import RingCode
from webhook.common.findings.warning import code_of
from webhook.common.text import closest_match, pluralize, quote_value

_CODES = {kind.code.lower(): kind.code for kind in (*ApplyWarning, *PodWarning, *FileWarning, *RingCode, *Cause)}
"""The last two kinds are what `status` would report about the other objects in the files."""

_HARMLESS = (
    FileWarning.COMMENTS_LOST.code,
    PodWarning.SUPERVISOR_UPDATES_ITSELF.code,
    PodWarning.CLAIM_NAMED_TWICE.code,
    PodWarning.KEY_OPENED_TO_GROUP.code,
)


def parse_codes(words: Iterable[str]) -> frozenset[str]:
    """Return the codes of --ignore, which may be written in any case. Raises ValueError."""
    codes = set()
    for word in words:
        code = _CODES.get(word.lower())
        if code is None:
            match = closest_match(word.lower(), tuple(_CODES))
            advice = f"Did you mean {_CODES[match]}?" if match else "Give one code, as the report shows it."
            raise ValueError(f"{quote_value(word)} is not the code of a warning. {advice}")
        if code == FileWarning.REFUSED_AT_APPLY.code:
            raise ValueError(f"{code} cannot be ignored, because `kubectl apply` fails, too. Correct the manifest.")
        codes.add(code)
    return frozenset(codes)


def judge_warnings(entry: ReportEntry, ignored: Collection[str], *, strict: bool) -> ReportEntry:
    """Return an entry without the ignored warnings. With `strict`, the others make it invalid."""
    warnings = tuple(warning for warning in entry.warnings if code_of(warning) not in ignored)
    failures = tuple(warning for warning in warnings if code_of(warning) not in _HARMLESS)
    if not (strict and failures) or entry.status is Status.INVALID:
        return entry if warnings == entry.warnings else replace(entry, warnings=warnings)
    return replace(
        entry,
        status=Status.INVALID,
        headline=f"fails --strict, {pluralize(len(failures), 'warning')}:",
        problems=failures,
        warnings=tuple(warning for warning in warnings if code_of(warning) in _HARMLESS),
    )
