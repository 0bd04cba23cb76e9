"""Keep the values of Secrets out of the output that findings quote, because pipelines store what a command prints.

A program that cannot parse its configuration often repeats a part of it. So each value of the pod's Secrets is hidden,
and so is each word of a value. If those values are not known, nothing is quoted.
"""

import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from itertools import groupby
from typing import Any

from webhook.common.findings.model import Finding, LogExcerpt
from webhook.common.text import escape_controls, join_names
from webhook.diagnosis.status.safeguards import Safeguards
from webhook.diagnosis.variables import read_values
from webhook.rings.configuration.sources import SourceVersion
from webhook.rings.core.pods import RingPod

_HIDDEN = "[hidden]"
_EXCERPTS = ("log", "health_check", "container_log", "kubernetes")

_MIN_LENGTH = 3
_MIN_LENGTH_WITHIN_WORDS = 6
"""A shorter value is hidden only where it is a whole word."""

_SETTING = re.compile(r"""\s*[\w."'-]+\s*[=:]\s*""")
_WITHOUT_VALUE = re.compile(r"\s*(?:\[+[\w.-]+\]+\s*$|#\s)")
_SEPARATORS = re.compile(r"""[\s"'\\,;:@/=&{}\[\]]+""")
_KEYS = re.compile(r"[A-Za-z0-9+/]{43}=|U1lNLVNFQy0x[\w+/=]*|(?<!sha256:)\b[0-9a-f]{64}\b")
"""A ring key, its whole file in base64, or a managed token."""

_CUT_WORD = re.compile(r"""[^\s"',;]+(?=…)|(?<=…)[^\s"',;]+""")
"""What is left of a word where a line was shortened. It may be a part of any value."""


@dataclass(frozen=True, slots=True)
class SecretValues:
    """The texts to hide for one Secret."""

    texts: frozenset[str]
    changed_at: float
    """When its content was last changed, or 0 if it is the original."""

    @classmethod
    def read(cls, raw: Mapping[str, Any]) -> SecretValues:
        texts = (text for value in read_values("Secret", raw).values() for text in _parts(value or ""))
        version = SourceVersion.read("Secret", raw)
        kept = frozenset(escape_controls(text) for text in texts if len(text) >= _MIN_LENGTH)
        return cls(kept, 0.0 if version.is_original else version.changed_at)


Secrets = Mapping[tuple[str, str], SecretValues | None]
"""The Secrets that could be read, by namespace and name. One that does not exist is None."""


def _parts(value: str) -> Iterator[str]:
    """Yield each line and its words, except for the names of settings, which help to find a mistake."""
    lines = value.splitlines()
    for line in lines:
        if len(lines) == 1 or not _WITHOUT_VALUE.match(line):
            text = line[setting.end() :] if (setting := _SETTING.match(line)) else line
            yield from (line.strip(), text.strip("\"' \t"), *_SEPARATORS.split(text))


def quoted_pods(findings: Iterable[Finding]) -> set[str]:
    """Return the full names of the pods whose output some findings quote."""
    return {excerpt.pod for finding in findings for _, excerpt in _outputs(finding)}


def redacted(finding: Finding, pods: Mapping[str, tuple[RingPod, Safeguards]], secrets: Secrets) -> Finding:
    """Return a finding that is safe to print. `pods` is keyed by their full names."""
    changes: dict[str, Any] = {
        field: replace(excerpt, lines=_safe_lines(excerpt.lines, *pods[excerpt.pod], secrets))
        for field, excerpt in _outputs(finding)
    }
    return replace(finding, **changes)


def _outputs(finding: Finding) -> Iterator[tuple[str, LogExcerpt]]:
    return ((field, each) for field in _EXCERPTS if (each := getattr(finding, field)) and each.may_have_secrets)


def _safe_lines(lines: Iterable[str], pod: RingPod, guards: Safeguards, secrets: Secrets) -> tuple[str, ...]:
    unknown, texts = [], set[str]()
    for name in sorted(guards.secrets):
        values = secrets.get((pod.namespace, name))
        is_needed = name in guards.required_secrets or name in (pod.config.secret, pod.config.files)
        if values and values.changed_at <= pod.created:
            texts |= values.texts
        elif values or is_needed or (pod.namespace, name) not in secrets:
            unknown.append(name)
    if unknown:
        reason = "which you may not read, or which has changed"
        return (f"(not shown, because it may have values of the Secret {join_names(unknown)}, {reason})",)
    return tuple(_hide(line, texts) for line in lines)


def _hide(line: str, texts: Iterable[str]) -> str:
    matches = [*_KEYS.finditer(line), *_CUT_WORD.finditer(line)]
    for text in (text for text in texts if text in line):
        pattern = (
            re.escape(text) if len(text) >= _MIN_LENGTH_WITHIN_WORDS else rf"(?<![^\W_]){re.escape(text)}(?![^\W_])"
        )
        matches += re.finditer(pattern, line)
    hidden = {position for match in matches for position in range(*match.span())}
    runs = groupby(enumerate(line), key=lambda entry: entry[0] in hidden)
    return "".join(_HIDDEN if is_hidden else "".join(character for _, character in run) for is_hidden, run in runs)
