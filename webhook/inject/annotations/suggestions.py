"""Say which part of an invalid value is wrong, and suggest the value that its author probably meant.

Each kind of value has a list of common mistakes. They are corrected in turn until the kind accepts the text, so a
suggestion is always valid.
"""

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from webhook.common.names.keys import PREFIX
from webhook.common.names.kinds import ValueKind
from webhook.common.names.rings import RING
from webhook.common.text import closest_match, escape_controls
from webhook.inject.annotations import kinds

MAX_LENGTH = 300
"""A longer text gets no suggestion, which limits the time for matching it."""

_SECONDS = {"s": 1, "m": 60, "h": 3600}
_WORDS_FOR_ON = frozenset({"true", "yes", "y", "on", "1", "enable", "enabled", "always", "accepted"})
_WORDS_FOR_OFF = frozenset({"false", "no", "n", "off", "0", "disable", "disabled", "never", "none", "unmanaged"})
_VALUES_FOR_ON = ("true", "managed", "accept-no-persist")
_VALUES_FOR_OFF = ("false", "none")


class _Mistake(NamedTuple):
    """A regular expression that finds a mistake, its replacement, and an explanation that can refer to its groups."""

    pattern: str
    replacement: str | Callable[[re.Match[str]], str]
    explanation: str


_IN_ANY_VALUE = (
    _Mistake(r"\A\s+|\s+\Z", "", "it begins or ends with white space"),
    _Mistake(r"""["'\[\]]|(?m:^ *- )""", "", "the value is plain text, without quotes, brackets or dashes of its own"),
)
_IN_LIST = (
    _Mistake(";", ",", 'commas separate the entries, not ";"'),
    _Mistake(r"--(bind|peer|event-meta)[ =]", "", r"omit --\1"),
    _Mistake(r" +([:=]) *|([:=]) +", r"\1\2", r'a space beside "\1\2" splits the entry in two'),
)
_UPPERCASE = _Mistake(r"[A-Z]", lambda match: match[0].lower(), "uppercase letters are not allowed")
_IN_OBJECT_NAME = (
    _Mistake(r"^(.*/)", "", r'it takes only a name, without "\1"'),
    _UPPERCASE,
    _Mistake(r"([_ ])", "-", r'"\1" is not allowed'),
)
_IN_PORT = (
    _Mistake(r"(?i)(/(?:tcp|udp))$", "", r'it takes only the port, without "\1"'),
    _Mistake(r"^([\w.]*:)(?=\d+$)", "", r'it takes only the port, without "\1"'),
)
_IN_BIND = (
    _Mistake(r"^([\w-]+)=", r"\1:", 'a colon follows the name of a bind, not "="'),
    _Mistake(r"^([\w.-]+:\d+)$", r"NAME:service/\1", "a bind has a name and a provider, not an address"),
    _Mistake(r"^(?![\w-]+:)", "NAME:", "it lacks the name that the package gives the bind in pkg_binds"),
    _Mistake(r"(?i):(?!service/)((?:svc|services?)[/:]|\w+://)", ":service/", r'write "service/", not "\1"'),
    _Mistake(
        r":(?:service/)?([\w-]+\.[\w-]+)(\.svc[\w.-]*)",
        r":service/\1",
        r'name a Kubernetes Service as service/NAME.NAMESPACE, without "\2"',
    ),
    _Mistake(r":service/([\w-]+)/([\w-]+)", r":service/\2.\1", "the namespace follows the name, after a dot"),
    _Mistake(r":service/([\w-]+)@", r":service/\1.", 'a dot comes before the namespace, not "@"'),
    _Mistake(r"^([\w-]+):(?!service/)([\w-]+/)", r"\1:service/", r'write "service/", not "\2"'),
    _Mistake(
        r"^([\w-]+):([\w-]+)(:[\w-]+)?$",
        r"\1:service/\2\3",
        r'"\2" needs "service/" before it for a Kubernetes Service, or a group after it, as in \2.default',
    ),
    _Mistake(
        r":service/.*",
        lambda match: match[0].lower().replace("_", "-"),
        'the name of a Service has no uppercase letters and no "_"',
    ),
)
_MISTAKES: Mapping[str, Sequence[_Mistake]] = {
    kinds.BIND.name: _IN_BIND,
    kinds.SERVICE.name: (
        _Mistake(r"^([\w-]+)/([\w-]+).*", r"\2", rf'the origin "\1" belongs only in {PREFIX}package'),
        _Mistake(r"\.([\w-]+)$", "", rf'the group "\1" belongs in {PREFIX}group'),
    ),
    kinds.GROUP.name: (
        _Mistake(r"@([\w-]+)$", "", rf'the organization "\1" belongs in {PREFIX}org'),
        _Mistake(r"^([\w-]+\.)", "", r'it takes only the group, without "\1"'),
    ),
    kinds.IDENT.name: (
        _Mistake(r"^([\w-]+\.[\w.:-]+/)", "", r'a package has no registry, such as "\1"'),
        _Mistake(r":latest$", "", "the latest version needs no tag"),
        _Mistake(r":([\w.]+)-(\d{14})$", r"/\1/\2", "slashes come before the version and the release"),
        _Mistake(r"([:@])", "/", r'a slash comes before the version, not "\1"'),
        _Mistake(r"^(?=[\w-]+(?:/\d.*)?$)", "core/", "it lacks the origin"),
        _UPPERCASE,
    ),
    kinds.URL.name: (_Mistake(r"^(?!.*//)", "https://", "it lacks the scheme"),),
    kinds.PEER.name: (_Mistake(r"^(\w+://)", "", r'it takes only host[:port], without "\1"'),),
    kinds.META.name: (_Mistake(":", "=", 'a key is followed by "=", not ":"'),),
    kinds.PROBES.name: (_Mistake(r"(?i)-?probes?\b", "", 'omit the word "probe"'), _UPPERCASE),
    kinds.SECONDS.name: (
        _Mistake(
            r"^(\d{1,9}) ?((s|m|h)(?:ec|econd|in|inute|our)?s?)(?<!ms)$",
            lambda match: str(int(match[1]) * _SECONDS[match[3]]),
            r'it takes seconds, without the unit "\2"',
        ),
    ),
    kinds.PORT.name: _IN_PORT,
    kinds.READY_PORT.name: (*_IN_PORT, _UPPERCASE),
    RING.name: (
        _Mistake(r"^([\w-]+)/([\w-]+)$", r"\2.\1", "the namespace follows the name, after a dot"),
        *_IN_OBJECT_NAME,
    ),
    **{kind.name: _IN_OBJECT_NAME for kind in (kinds.OBJECT, kinds.RING_KEY, kinds.CONTAINER, kinds.VOLUME)},
}
"""The common mistakes, by the name of the kind."""

_IN_TOML_LINE = (
    (r" *([\w.-]+):(?: .*)?", r'TOML has "=" after a key, not ":": write \1 = …'),
    (r""" *([\w.-]+) *= *(?!true|false)[A-Za-z/][^"']*""", r'text needs quotes: write \1 = "…"'),
)


def suggest_value(kind: ValueKind[Any], text: str, error: str) -> str:
    """Return the wrong part of a value that a kind has refused with `error`, and a suggestion, or ""."""
    if kind is kinds.CONFIG:
        return _explain_toml(text, error)
    if len(text) > MAX_LENGTH:
        return ""
    explanations: list[str] = []
    corrected = _correct(kind, text, explanations)
    if kind.describe_problem(corrected):
        return ""
    return escape_controls(f'{"; ".join(dict.fromkeys(explanations))}: did you mean "{corrected}"?')


def _correct(kind: ValueKind[Any], text: str, explanations: list[str]) -> str:
    """Correct mistakes until the text is valid or none is left, and add an explanation for each."""
    for mistake in (*_IN_ANY_VALUE, *(_IN_LIST if kind.item else ()), *_MISTAKES.get(kind.name, ())):
        match = re.search(mistake.pattern, text)
        if match and kind.describe_problem(text):
            before, text = text, re.sub(mistake.pattern, mistake.replacement, text)
            if text != before:
                explanations.append(match.expand(mistake.explanation))
    if kind.item:
        return ", ".join(_correct(kind.item, word, explanations) for word in text.replace(",", " ").split())
    choices = kind.schema.get("enum", ())
    if choices and text not in choices:
        explanations.append(kind.allowed)
        return next((word for word in _similar_words(text.lower(), choices) if word in choices), text)
    return text


def _similar_words(text: str, choices: Sequence[str]) -> Iterator[str]:
    """Yield the words that a misspelled value may stand for, the most likely first."""
    if text in _WORDS_FOR_ON:
        yield from _VALUES_FOR_ON
    elif text in _WORDS_FOR_OFF:
        yield from _VALUES_FOR_OFF
    elif not text.startswith(("no-", "not", "non-", "un")):  # The similar word would say the opposite.
        yield closest_match(text, choices)
        yield re.split(r"\W|_", text)[0]


def _explain_toml(text: str, error: str) -> str:
    """Explain the line that the error names. Its value is not repeated, because it may be a password."""
    position = re.search(r"\bline (\d+)", error)
    lines = text.split("\n")[int(position[1]) - 1 :] if position else []
    line = lines[0][:MAX_LENGTH] if lines else ""
    return next((match.expand(hint) for pattern, hint in _IN_TOML_LINE if (match := re.fullmatch(pattern, line))), "")
