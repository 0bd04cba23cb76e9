"""Recognize the log lines with which a Supervisor says why it does not run its service.

The patterns were observed on real Supervisors (tests/diagnosis/status/observed). Logs are written by tenants, and a
line may contain a ring key or a password. A reason therefore never repeats a line: it takes only names and numbers
from known positions.
"""

import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass

from webhook.common.findings.pod_causes import Cause
from webhook.diagnosis.status.causes import MAX_LINE_LENGTH, UnreadyReason
from webhook.inject.launch_obstacles import SCRIPT_PATH

_COLOR = re.compile(r"\x1b\[[\d;]*m")
_JSON = re.compile(r'\{"preamble":"([^"]*)","logkey":"([^"]*)","content":"(.*)"\}')
_PREAMBLE = re.compile(r"(?:\[[^\]]*\] |[\w.@-]+\((?![OE]\))[A-Z]+\): (?:☁ )?)")
"""The prefix of the Supervisor's own lines. It does not match that of a service's output, "web.default(O): "."""
_SECRET_VARIABLE = re.compile(r"HAB_\w*(?:TOKEN|KEY|SECRET)|SYM-SEC-1")
"""A Supervisor logs the value of a variable that it cannot parse (components/core/src/env.rs)."""


@dataclass(frozen=True, slots=True)
class LogPattern:
    """A line that a Supervisor logs, and what it means."""

    regex: re.Pattern[str]
    cause: Cause | None
    """The cause, or None if the line shows that earlier problems are over."""

    template: str
    """The message of the reason, as a format string for the groups of the regex."""

    is_vague: bool
    """Whether a reason from an earlier line is more specific, and should be kept."""

    is_final: bool
    """Whether the rest of the log is only the shutdown, or repeats a lasting failure, and should be ignored."""


def _pattern(
    start: str, cause: Cause | None, template: str = "", *, is_vague: bool = False, is_final: bool = False
) -> LogPattern:
    """Compile a regex for the start of a line. NAME, NAMES and PATH in it capture text that is safe to repeat."""
    name = r"[\w.@-]{1,64}"
    regex = start.replace("NAMES", f"({name}(?:, {name}){{0,7}})").replace("NAME", f"({name})")
    regex = regex.replace("PATH", r"([\w./-]{1,128})")
    return LogPattern(re.compile(regex, re.ASCII), cause, template, is_vague, is_final)


_FLAG = r"'?(--?[a-z-]{1,40})"
_TEMPLATE_ERROR = r'TemplateError.*?template_name: Some\("PATH"\), line_no: Some\((\d{1,6})\)'
_DENIED = r"(?:Permission denied|Read-only file system)"

LOG_PATTERNS: tuple[LogPattern, ...] = (
    # The script of habitat.sh/config-from-env
    _pattern(
        r"habitat\.sh/config-from-env: (\w{1,255}) is (not set|not UTF-8|not a boolean|not a number)",
        Cause.CONFIG_VARIABLE,
        "the variable {0} of habitat.sh/config-from-env is {1}",
    ),
    _pattern(
        r"habitat\.sh/config-from-env: the values are too long",
        Cause.CONFIG_VARIABLE,
        "the values of habitat.sh/config-from-env are too long",
    ),
    _pattern(
        rf"{SCRIPT_PATH}: .*\b(awk|hab): (?:command )?not found",
        Cause.CONFIG_VARIABLE,
        "habitat.sh/config-from-env needs {0} on the container's PATH",
    ),
    # The command line
    _pattern(r"✗✗✗ License agreement not accepted", Cause.LICENSE, "the license is not accepted"),
    _pattern(rf"error: unexpected argument {_FLAG}", Cause.ARGUMENTS, "the Supervisor does not know the flag {0}"),
    _pattern(rf"error: the argument {_FLAG}.* cannot be used multiple", Cause.ARGUMENTS, "{0} is given twice"),
    _pattern(rf"error: the argument {_FLAG}.* cannot be used with {_FLAG}", Cause.ARGUMENTS, "{0} excludes {1}"),
    _pattern(
        r"error: invalid value .*: Failed to resolve \w+ address 'NAME'", Cause.PEER, "the peer {0} does not resolve"
    ),
    _pattern(rf"error: invalid value .* for {_FLAG}", Cause.ARGUMENTS, "the value of {0} is not valid"),
    # Startup
    _pattern(r"Invalid bind\(s\), NAMES", Cause.UNKNOWN_BIND, "the package does not declare the bind {0}"),
    _pattern(r"Missing required bind\(s\), NAMES", Cause.MISSING_BIND, "the package requires the bind {0}"),
    _pattern(r"Crypto error: Missing key version", Cause.RING_KEY, "the ring key is empty"),
    _pattern(r"Crypto error: Unsupported key version", Cause.RING_KEY, "the ring key does not begin with SYM-SEC-1"),
    _pattern(r"Crypto error: Cannot parse named", Cause.RING_KEY, "line 2 of the ring key is not NAME-YYYYMMDDhhmmss"),
    _pattern(
        r"Crypto error: (?:Invalid base64|Could not parse bytes)", Cause.RING_KEY, "line 4 of the ring key is damaged"
    ),
    _pattern(r"Crypto error: No revisions found for NAME", Cause.RING_KEY, "the container has no key of the ring {0}"),
    _pattern(r"Crypto error", Cause.RING_KEY, "the ring key is not accepted"),
    _pattern(r"\s*1: Timeout exceeded waiting for IPC", Cause.SLOW_START, "the Supervisor did not start in time"),
    _pattern(
        r"Launcher exiting with 1 due to err: Failed to create .* 'PATH'", Cause.NOT_WRITABLE, "{0} is not writable"
    ),
    _pattern(rf"Unable to read or write to data directory, PATH, {_DENIED}", Cause.NOT_WRITABLE, "{0} is not writable"),
    _pattern(rf"{_DENIED} \(os error", Cause.NOT_WRITABLE, "HOME or a folder below /hab is not writable"),
    _pattern(r"Determining latest version of PATH", Cause.PACKAGE, "the image does not have the package {0}"),
    _pattern(r"Starting gossip-listener", None),
    _pattern(r"Butterfly error: .*Address already in use", Cause.PORT_TAKEN, "the gossip port is taken"),
    _pattern(r"Unable to bind to address [\d.]*:(\d{1,5})", Cause.PORT_TAKEN, "port {0} is taken"),
    _pattern(r"assertion .*workers must be greater than 0", Cause.TOKEN_EMPTY, "the gateway's token is empty"),
    _pattern(r"Failed to resolve peer: :", Cause.PEER, "the list of peers has a blank line"),
    _pattern(r"Failed to resolve peer: NAME", Cause.PEER, "the peer {0} does not resolve"),
    # The service
    _pattern(
        r"Can't create directory .*requires (user|group) NAME to exist", Cause.SERVICE_USER, "the image has no {0} {1}"
    ),
    _pattern(
        r"Can't create directory .*Can't determine current group",
        Cause.SERVICE_USER,
        "runAsGroup names a group that the image does not have: remove it, or set runAsUser: 42",
    ),
    _pattern(rf"Can't create directory .*Can't create \"PATH\", {_DENIED}", Cause.NOT_WRITABLE, "{0} is not writable"),
    _pattern(
        rf"Failed to compile run hook: {_DENIED}",
        Cause.NOT_WRITABLE,
        "the service's folder below /hab/svc is not writable",
        is_final=True,
    ),
    _pattern(
        r"Failed to run install hook for .*, PATH install hook failed: exited with status (\d{1,3})",
        Cause.INSTALL_HOOK,
        "the install hook of {0} exits with {1}",
    ),
    _pattern(r"Failed to run install hook for PATH", Cause.INSTALL_HOOK, "an install hook that {0} needs cannot run"),
    _pattern(
        r"Unable to start .*TOML parse error at line (\d{1,6}), column (\d{1,6})",
        Cause.NOT_LOADED,
        "user.toml is not valid TOML, line {0}, column {1}",
    ),
    _pattern(r"Unable to start .*TOML or JSON in (HAB_\w{1,64})", Cause.NOT_LOADED, "{0} is neither TOML nor JSON"),
    _pattern(
        r"Unable to start .*Invalid service group", Cause.NOT_LOADED, "the name of the service group is not valid"
    ),
    _pattern(rf"Unable to start .*{_TEMPLATE_ERROR}", Cause.TEMPLATE, "config/{0} is not a valid template, line {1}"),
    _pattern(
        r'Failed to compile (?:configuration|\w+ hook): Error rendering "PATH" line (\d{1,6})',
        Cause.TEMPLATE,
        "the template {0} cannot be rendered, line {1}",
        is_final=True,
    ),
    _pattern(r"Unable to start ", Cause.NOT_LOADED, "the service cannot be loaded"),
    _pattern(
        r"The specified service group '[\w-]+\.[0-9a-f]{8}-[0-9a-f-]{27}' for binding 'NAME'",
        Cause.WAITS_FOR_BIND,
        "the bind {0} waits for its Service",
    ),
    _pattern(
        r"The specified service group 'NAME' for binding 'NAME'",
        Cause.WAITS_FOR_BIND,
        "the bind {1} waits for a member of {0}",
    ),
    _pattern(
        r"The group 'NAME' cannot satisfy the `NAME` bind",
        Cause.WAITS_FOR_BIND,
        "{0} does not export all that the bind {1} needs",
    ),
    _pattern(r"Waiting for service binds", Cause.WAITS_FOR_BIND, "the service waits for its binds", is_vague=True),
    _pattern(r"The group '.*' satisfies the ", None),
    _pattern(r"Waiting to execute hooks; .*no quorum", Cause.NO_QUORUM, "the election of a leader has no quorum"),
    _pattern(r"Waiting to execute hooks; election", Cause.NO_QUORUM, "the election of a leader is not over"),
    _pattern(r"Executing hooks; .* is the leader", None),
    _pattern(
        rf"Failed to load hook: {_TEMPLATE_ERROR}",
        Cause.TEMPLATE,
        "the hook {0} is not a valid template, line {1}",
        is_final=True,
    ),
    _pattern(
        r"Initialization failed! 'init' exited with status code (\d+)",
        Cause.SERVICE_FAILS,
        "the init hook exits with {0}",
    ),
    _pattern(
        r"Child for service .* exited with code exit status: (\d+)", Cause.SERVICE_FAILS, "the run hook exits with {0}"
    ),
    _pattern(
        r"Child for service .* exited with code signal: \d+ \((SIG\w+)\)", Cause.SERVICE_FAILS, "{0} ends the run hook"
    ),
    # Shutdown
    _pattern(r"Launcher will attempt to reload the supervisor", Cause.EXITS, "the Supervisor crashes", is_vague=True),
    _pattern(r"Supervisor process killed by signal 9", Cause.MEMORY, "the kernel killed the Supervisor", is_final=True),
    _pattern(
        r"Supervisor received shutdown signal",
        Cause.STOPPED,
        "the Supervisor was told to stop",
        is_vague=True,
        is_final=True,
    ),
)
"""The first pattern that matches a line decides, so specific patterns come before general ones."""

_CAUSES_WITH_SECRETS = (Cause.RING_KEY, Cause.ARGUMENTS, Cause.NOT_LOADED, Cause.TOKEN_EMPTY)
_WITH_SECRETS = re.compile(
    "|".join(pattern.regex.pattern for pattern in LOG_PATTERNS if pattern.cause in _CAUSES_WITH_SECRETS), re.ASCII
)


def reason_from_log(lines: Iterable[str]) -> UnreadyReason | None:
    """Return why the service does not run according to the last lines of a Supervisor's log, if they say so."""
    reason: UnreadyReason | None = None
    for line in lines:
        message = strip_preamble(line)
        for pattern in LOG_PATTERNS:
            if match := pattern.regex.match(message):
                if pattern.cause is None:
                    reason = None
                elif reason is None or not pattern.is_vague:
                    reason = UnreadyReason(pattern.cause, pattern.template.format(*match.groups()))
                if pattern.is_final:
                    return reason
                break
    return reason


def may_repeat_secret(lines: Iterable[str]) -> bool:
    """Return whether a Supervisor has refused its key, an argument, or its configuration, and may have repeated it."""
    messages = (strip_preamble(line) for line in lines if line.strip())
    return any("TOML parse error" in text or _WITH_SECRETS.match(text) for text in messages)


def without_secrets(lines: Iterable[str]) -> Iterator[str]:
    """Yield the lines as plain text, except those in which a Supervisor logs the value of a secret variable."""
    return (line for line in map(plain_text, lines) if not _SECRET_VARIABLE.search(line))


def plain_text(line: str) -> str:
    """Return the start of a line without colors, converted to the text format if the Supervisor logs JSON."""
    return _JSON.sub(r"\1(\2): \3", _COLOR.sub("", line[:MAX_LINE_LENGTH]))


def strip_preamble(line: str) -> str:
    """Return a line without the Supervisor's prefix. A service's output keeps its prefix, and so matches no pattern."""
    text = plain_text(line)
    preamble = _PREAMBLE.match(text)
    return text[preamble.end() :] if preamble else text
