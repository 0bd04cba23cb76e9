"""The kinds of values that annotations can have. Each parses text, describes what is allowed, and has a JSON schema.

A kind is stricter than the Supervisor if the Supervisor would fail later with a less helpful error
(testbed/supervisor.md#names).
"""

import re
from dataclasses import replace

from webhook.common.names.kinds import ValueKind, pattern_kind
from webhook.common.text import quote_value
from webhook.inject.annotations.toml_syntax import Fault, check_inline
from webhook.inject.annotations.variables import MAX_STRING_BYTES
from webhook.inject.annotations.window import MAX_CHARACTERS, PATTERN, Window

_LABEL = r"[A-Za-z0-9](?:[A-Za-z0-9_-]*[A-Za-z0-9])?"
"""A name that is valid for the Supervisor (testbed/supervisor.md#names) and as the value of a Kubernetes label."""

SERVICE = pattern_kind(
    _LABEL,
    "a Habitat package name",
    "allowed: at most 63 letters, digits, - and _, beginning and ending with a letter or digit",
    max_length=63,
)
GROUP = pattern_kind(
    _LABEL,
    "a service group name",
    "allowed: at most 63 letters, digits, - and _, beginning and ending with a letter or digit; not config or health",
    max_length=63,
    reserved=frozenset({"config", "health"}),  # ambiguous in the gateway's routes (testbed/supervisor.md#gateway)
)
IDENT = pattern_kind(
    r"[a-z0-9][a-z0-9_-]*/" + _LABEL + r"(?:/[A-Za-z0-9][A-Za-z0-9._+~-]*(?:/[0-9]{14})?)?",
    "a package identifier",
    "allowed: origin/name, origin/name/version or origin/name/version/release; a release has 14 digits",
    max_length=255,
)
CHANNEL = pattern_kind(
    r"[A-Za-z0-9_.][A-Za-z0-9_.-]*",
    "a channel name",
    "allowed: letters, digits, _, . and -, not beginning with -",
    max_length=255,
)
URL = pattern_kind(
    r"https?://[^\s$/?#][^\s$]*", "a URL", "allowed: an http:// or https:// URL without spaces and $", max_length=2048
)
EVENT_URL = pattern_kind(
    r"(?:[a-z][a-z0-9+.-]*://)?[A-Za-z0-9][A-Za-z0-9.-]*(?::[0-9]{1,5})?(?:/[^\s$]*)?",
    "the address of an event stream",
    "allowed: host[:port], optionally with a scheme such as nats://",
    max_length=2048,
)
WORD = pattern_kind(
    r"[A-Za-z0-9][!-#%-~]*",
    "one word",
    "allowed: ASCII characters except white space and $, beginning with a letter or digit",
    max_length=255,
)
_DNS_LABEL = r"[a-z0-9](?:[-a-z0-9]*[a-z0-9])?"
CONTAINER = pattern_kind(_DNS_LABEL, "a container name", "allowed: the name of a container in this pod", max_length=63)
VOLUME = pattern_kind(
    _DNS_LABEL, "a volume name", "allowed: the name of a volume in this pod, or of a volumeClaimTemplate", max_length=63
)
_OBJECT_NAME = r"[a-z0-9](?:[-a-z0-9.]*[a-z0-9])?"
OBJECT = pattern_kind(
    _OBJECT_NAME,
    "an object name",
    "allowed: at most 253 lowercase letters, digits, - and ., beginning and ending with a letter or digit",
    max_length=253,
)
_PORT_NUMBER = r"(?:[1-9][0-9]{0,3}|[1-5][0-9]{4}|6[0-4][0-9]{3}|65[0-4][0-9]{2}|655[0-2][0-9]|6553[0-5])"
_HOST_LABEL = r"[A-Za-z0-9](?:[A-Za-z0-9-]{0,61}[A-Za-z0-9])?"
_HOST = rf"(?=[^:]{{1,253}}(?::|$)){_HOST_LABEL}(?:\.{_HOST_LABEL})*\.?"
PEER = pattern_kind(
    _HOST + "(?::" + _PORT_NUMBER + ")?",
    "a peer",
    "allowed: an IPv4 address or a host name, optionally with :port; the Supervisor does not support IPv6 peers",
    max_length=260,
)
_BIND_NAME, _BOUND_GROUP = r"[A-Za-z0-9_-]+:", r"[A-Za-z0-9_-]+\.[A-Za-z0-9_-]+(?:@[A-Za-z0-9_-]+)?"
GROUP_BIND = pattern_kind(
    _BIND_NAME + _BOUND_GROUP, "a bind", "allowed: name:service.group or name:service.group@org", max_length=255
)
_BOUND_PORT = rf"(?:{_PORT_NUMBER}|(?=[-0-9]*[a-z]){_DNS_LABEL})"
BIND = pattern_kind(
    rf"{_BIND_NAME}(?:{_BOUND_GROUP}|service/{_DNS_LABEL}(?:\.{_DNS_LABEL})?(?::{_BOUND_PORT})?)",
    "a bind",
    "allowed: name:service/NAME for a Kubernetes Service, optionally with .NAMESPACE and :PORT, or"
    " name:PACKAGE.GROUP[@ORG] for a group in the ring",
    max_length=255,
)
META = pattern_kind(
    r"[A-Za-z0-9][^\s=,$]*=[^\s=,$]+",
    "a key=value pair",
    "allowed: key=value without spaces, $ or a second =",
    max_length=2048,
)
SETTING_FROM_ENV = pattern_kind(
    r"[A-Za-z0-9_][A-Za-z0-9_-]*(?:\.[A-Za-z0-9_-]+)*=[A-Za-z_][A-Za-z0-9_]*(?::boolean|:number|:string)?",
    "a key=VARIABLE pair",
    "allowed: key=VARIABLE, with :boolean, :number or :string after it; a variable has only letters, digits and _",
    max_length=255,
)


def choice(*values: str) -> ValueKind[str]:
    """Return a kind that allows a fixed set of words."""
    words = frozenset(values)
    allowed = "allowed: " + ", ".join(values)

    def parse(text: str) -> str:
        if text not in words:
            raise ValueError(f"{quote_value(text)} is not a valid value")
        return text

    return ValueKind(" or ".join(values), parse, allowed, {"type": "string", "enum": list(values)})


def number(minimum: int, maximum: int, unit: str) -> ValueKind[int]:
    """Return a kind for whole numbers within bounds, without sign or leading zero."""
    pattern = "[1-9][0-9]{0,9}" if minimum else "(?:0|[1-9][0-9]{0,9})"
    compiled = re.compile(pattern)

    def parse(text: str) -> int:
        if not compiled.fullmatch(text) or not minimum <= int(text) <= maximum:
            raise ValueError(f"{quote_value(text)} is not a {unit}")
        return int(text)

    return ValueKind(
        unit,
        parse,
        f"allowed: a whole number from {minimum} to {maximum}",
        {"type": "string", "pattern": f"^{pattern}$"},
    )


PORT = number(1, 65535, "port number")
SECONDS = number(1, 4294967295, "number of seconds")
SLEEP_SECONDS = number(0, 3600, "number of seconds")
READY_PORT = pattern_kind(
    rf"{_PORT_NUMBER}|(?=[-0-9]*[a-z])[a-z0-9]+(?:-[a-z0-9]+)*",
    "a port",
    "allowed: auto, none, a port number, or the name of a port of the container",
    max_length=15,
)


def _parse_boolean(text: str) -> bool:
    if text not in ("true", "false"):
        raise ValueError(f"{quote_value(text)} is neither true nor false")
    return text == "true"


BOOLEAN = ValueKind(
    "true or false", _parse_boolean, 'allowed: "true" or "false"', {"type": "string", "enum": ["true", "false"]}
)

_MAX_REPORTED_ITEMS = 3
MAX_ITEMS = 500
"""The maximum length of a list, because each rule of a policy checks every item."""


def list_of(item: ValueKind[str], max_items: int = MAX_ITEMS) -> ValueKind[tuple[str, ...]]:
    """Return a kind for values separated by commas or white space. An error shows the first three invalid values."""

    def parse(text: str) -> tuple[str, ...]:
        values: dict[str, None] = {}
        errors = []
        words = text.replace(",", " ").split()
        if len(words) > max_items:
            raise ValueError(f"the list has {len(words)} entries, and at most {max_items} are allowed")
        for word in words:
            try:
                values[item.parse(word)] = None
            except ValueError as error:
                errors.append(str(error))
        if errors:
            more = f", and {len(errors) - _MAX_REPORTED_ITEMS} more" if len(errors) > _MAX_REPORTED_ITEMS else ""
            raise ValueError(", ".join(errors[:_MAX_REPORTED_ITEMS]) + more)
        if not values:
            raise ValueError("the list is empty")
        return tuple(values)

    allowed = item.allowed + "; separate several with commas"
    return ValueKind(f"list: {item.name}, …", parse, allowed, {"type": "string", "minLength": 1}, item)


PROBE_NAMES = ("readiness", "startup", "liveness")


def _parse_probes(text: str) -> tuple[str, ...]:
    words = tuple(dict.fromkeys(text.replace(",", " ").split()))
    if words == ("none",):
        return ()
    unknown = [word for word in words if word not in PROBE_NAMES]
    if not words or unknown:
        raise ValueError(f"{quote_value(unknown[0] if unknown else text)} is not a probe")
    return words


PROBES = ValueKind(
    "list of probes",
    _parse_probes,
    "allowed: readiness, startup and liveness, separated by commas, or none",
    {"type": "string", "pattern": r"^\s*(?:none|(?:(?:readiness|startup|liveness)[,\s]*)+)\s*$"},
)


def _parse_config(text: str) -> str:
    """Accept TOML or a JSON object, as the Supervisor does (testbed/supervisor.md#configuration)."""
    if not text.strip():
        raise ValueError("the text is empty")
    if "\0" in text:
        raise ValueError("the text contains a NUL character")
    if len(text) > MAX_STRING_BYTES:
        raise ValueError(
            f"the text has {len(text)} characters, and Linux allows {MAX_STRING_BYTES} bytes in a variable"
        )
    problem = check_inline(text)
    if problem and problem.fault is Fault.SYNTAX:
        raise ValueError(problem.message)
    return text


CONFIG = ValueKind(
    "TOML",
    _parse_config,
    "allowed: TOML as in the package's default.toml (or a JSON object)",
    {"type": "string", "minLength": 1},
)


_KEY_ALLOWED = "allowed: managed, none, or the name of a Secret with the key ring-key"
RING_KEY = replace(
    pattern_kind(_OBJECT_NAME, "managed, none or the name of a Secret", _KEY_ALLOWED, max_length=253),
    name="managed, none or a Secret's name",
)

WINDOW = ValueKind(
    "a time window",
    Window.parse,
    "allowed: days, times and a time zone, such as Mon-Fri 09:00-17:00 Europe/Berlin; days and zone are optional",
    {"type": "string", "pattern": f"^(?:{re.sub('[?]P<[a-z]+>', '', PATTERN)})$", "maxLength": MAX_CHARACTERS},
)
