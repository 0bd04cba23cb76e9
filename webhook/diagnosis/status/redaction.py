"""Keep the values of Secrets out of the output that findings quote, because pipelines store what a command prints.

A program that cannot parse its configuration often repeats a part of it. So each value of the pod's Secrets is hidden,
and so is each word of a value. The same holds for the configuration of the providers of its binds, which may export a
password. If those values are not known, nothing is quoted.
"""

import re
import tomllib
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from itertools import groupby
from typing import Any, NamedTuple

from webhook.common.findings.model import Finding, LogExcerpt
from webhook.common.text import escape_controls, join_names
from webhook.diagnosis.status.report import Scope
from webhook.diagnosis.status.safeguards import Safeguards
from webhook.diagnosis.status.services import BindTarget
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
    is_original: bool
    """Whether it still has its first content. It may have replaced another Secret of the same name."""

    @classmethod
    def read(cls, raw: Mapping[str, Any]) -> SecretValues:
        texts = (text for value in read_values("Secret", raw).values() for text in _parts(value or ""))
        version = SourceVersion.read("Secret", raw)
        kept = frozenset(escape_controls(text) for text in texts if len(text) >= _MIN_LENGTH)
        return cls(kept, version.changed_at, version.is_original)

    def are_those_of(self, pod: RingPod, guards: Safeguards) -> bool:
        """Return whether the pod has seen no other values. It may have waited for a Secret that is newer than it."""
        has_waited = self.is_original and not guards.restarts and self.changed_at <= (pod.running_since or 0.0)
        return has_waited or self.changed_at <= pod.created


Secrets = Mapping[tuple[str, str], SecretValues | None]
"""The Secrets that could be read, by namespace and name. One that does not exist is None."""


def _parts(value: str) -> Iterator[str]:
    """Yield each line and its words, except for the names of settings, which help to find a mistake."""
    lines = value.splitlines()
    for line in lines:
        if len(lines) == 1 or not _WITHOUT_VALUE.match(line):
            text = line[setting.end() :] if (setting := _SETTING.match(line)) else line
            yield from (line.strip(), text.strip("\"' \t"), *_SEPARATORS.split(text))
    with suppress(tomllib.TOMLDecodeError, RecursionError):
        yield from _strings(tomllib.loads(value))


def _strings(value: object) -> Iterator[str]:
    """Yield the lines of each string in a TOML value as the service gets them, without quotes and escapes."""
    if isinstance(value, str):
        yield from value.splitlines()
    elif isinstance(value, dict | list):
        for item in value.values() if isinstance(value, dict) else value:
            yield from _strings(item)


class Use(NamedTuple):
    """A Secret, and the pod that reads it."""

    name: str
    pod: RingPod
    guards: Safeguards

    @property
    def key(self) -> tuple[str, str]:
        return self.pod.namespace, self.name

    @property
    def is_required(self) -> bool:
        return self.name in (*self.guards.required_secrets, self.pod.config.secret, self.pod.config.files)


class Exposure(NamedTuple):
    """What a pod may print."""

    uses: Sequence[Use]
    unknown_export: str
    """What it may print of providers whose pods were not found, which alone would name their Secrets."""
    has_output_in_events: bool
    """Whether Kubernetes may quote more than an injected startup probe, which prints nothing of the service."""


def exposures(
    findings: Iterable[Finding],
    pods: Mapping[str, tuple[RingPod, Safeguards]],
    targets: Mapping[tuple[str, str], BindTarget | None],
    scope: Scope,
) -> dict[str, Exposure]:
    """Return what each quoted pod may print. The result and `pods` are keyed by the full names of pods."""
    rings, namespaces = defaultdict(list), defaultdict(list)
    for pod, guards in pods.values():
        rings[pod.ring].append((pod, guards))
        namespaces[pod.namespace].append((pod, guards))
    found = {}
    for quoted in {excerpt.pod for finding in findings for _, excerpt in _outputs(finding)}:
        pod, guards = pods[quoted]
        uses, lost, members = [Use(name, pod, guards) for name in guards.secrets], set(), rings[pod.ring]
        is_partial = pod.ring is not None and scope.is_partial(pod.ring)
        for group in guards.bound_groups:
            providers = [(other, its_guards) for other, its_guards in members if other.service_group == group]
            uses += _configuration_of(providers)
            if not providers:
                lost.add(group)
        for bind in pod.service_binds:
            if target := targets.get((bind.namespace, bind.service)):
                service = target.service
                nearby = namespaces[pod.namespace] if bind.namespace == pod.namespace else members
                providers = [m for m in nearby if service and service.may_lead_to(m[0].namespace, m[0].selectable)]
                uses += _configuration_of(providers)
                is_unread = is_partial and bind.namespace != scope.namespace
                if not providers and (is_unread or not service or (target.is_empty and not target.has_unready_pods)):
                    lost.add(bind.service)
        where = "in this namespace; try -A" if is_partial else "now"
        unknown = f"a password of the provider {join_names(sorted(lost))}, which has no pods {where}" if lost else ""
        found[quoted] = Exposure(uses, unknown, pod.has_been_ready or guards.has_own_probe)
    return found


def _configuration_of(providers: Iterable[tuple[RingPod, Safeguards]]) -> Iterator[Use]:
    """Yield the Secrets whose values the providers may export, which they do only through a ring."""
    return (Use(name, pod, guards) for pod, guards in providers if pod.ring for name in guards.config_secrets)


def redacted(finding: Finding, by_pod: Mapping[str, Exposure], secrets: Secrets) -> Finding:
    """Return a finding that is safe to print. `by_pod` is from `exposures`."""
    changes: dict[str, Any] = {}
    for field, excerpt in _outputs(finding):
        exposure = by_pod[excerpt.pod]
        lines = _safe_lines(excerpt.lines, exposure.uses, secrets)
        if exposure.unknown_export and (field != "kubernetes" or exposure.has_output_in_events):
            lines = (f"(not shown, because it may have {exposure.unknown_export})",)
        changes[field] = replace(excerpt, lines=lines)
    return replace(finding, **changes)


def _outputs(finding: Finding) -> Iterator[tuple[str, LogExcerpt]]:
    return ((field, each) for field in _EXCERPTS if (each := getattr(finding, field)) and each.may_have_secrets)


def _safe_lines(lines: Iterable[str], uses: Iterable[Use], secrets: Secrets) -> tuple[str, ...]:
    unknown, texts = set[str](), set[str]()
    for use in uses:
        values = secrets.get(use.key)
        if values and values.are_those_of(use.pod, use.guards):
            texts |= values.texts
        elif values or use.is_required or use.key not in secrets:
            unknown.add(use.name)
    if unknown:
        reason = "which you may not read, or which has changed"
        return (f"(not shown, because it may have values of the Secret {join_names(sorted(unknown))}, {reason})",)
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
