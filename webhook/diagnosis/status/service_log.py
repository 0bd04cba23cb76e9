"""Read what the end of a Supervisor's log says about its service: whether it runs, and how it has crashed.

The patterns were observed on real Supervisors (tests/diagnosis/status/observed).
"""

import re
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from datetime import datetime

from webhook.common.text import escape_controls, truncate
from webhook.diagnosis.status.log_patterns import plain_text, strip_preamble, without_secrets
from webhook.rings.observation.crash_loops import MIN_CRASHES, STABLE_SECONDS

MAX_OUTPUT_LINES = 5
MAX_ERRORS = 3
MAX_OUTPUT_LENGTH = 200
"""The number of characters that a finding shows of each line."""

_TIMESTAMP = re.compile(r"(\d{4}-\d\d-\d\dT[\d:.]{8,18}(?:Z|[+-]\d\d:\d\d)) ?", re.ASCII)
_OUTPUT = re.compile(r"[\w.@-]+(?:\([OE]\)| hook\[(?:init|run)\]:\(HK\)): ?", re.ASCII)
_HEALTH_OUTPUT = re.compile(r"[\w.@-]+ hook\[health[-_]check\]:\(HK\): ?", re.ASCII)
_FOR_CONTROLLER = ("position: ", "synchronous: ", "fencing: ", "detached: ")
_FATAL = re.compile(r"\b(?:fatal|panic|panicked|emerg|critical)\b", re.IGNORECASE)
_ERROR = re.compile(r"(?:error|exception)\b|\b(?:failed|cannot|could not|denied|invalid|unrecognized)\b", re.IGNORECASE)
_DETAIL = re.compile(r"\b(?:DETAIL|HINT):")
_NUMBER = re.compile(r"\d+")
_INITIALIZING = "Initializing"
_SERVICE_STARTED = "Starting service as user="
_START_FAILED = "Service start failed: "
_SERVICE_GROUP = re.compile(r"([\w-]{1,64}\.[\w-]{1,64})(?:@[\w-]+)?(?:\([A-Z]+\): | hook\[)", re.ASCII)
_STOPPED = re.compile(r"Service [a-z ]{1,40} \(PID: (\d+)\)")
_EXITED = re.compile(
    r"Child for service '[^']*' with PID (?P<pid>\d+) exited with code "
    r"(?:exit status: (?P<status>\d{1,3})|signal: \d+ \((?P<signal>SIG[A-Z0-9]{1,10})\))"
)
_INIT_FAILED = re.compile(r"Initialization failed! 'init' exited with status code (?P<status>\d{1,3})")
_FROM_HABITAT = re.compile(
    r"Supervisor|Habitat|hab[-_](?:sup|launch)|habitat_|Logging configuration|panicked at|\[Err: |\([A-Z]{1,3}\): "
)


@dataclass(frozen=True, slots=True)
class Crash:
    """An exit of a hook that the Supervisor did not request.

    `exit_status` is text such as "status 1" or "SIGSEGV". `time` is in seconds since the epoch, or None if unknown.
    """

    hook: str
    exit_status: str
    time: float | None


@dataclass(frozen=True, slots=True)
class FailedInit:
    """A failed run of the init hook, after which the service has not run for long.

    Some hooks leave a marker, and skip their work in the next run. The service then fails in their place.
    """

    exit_status: str
    lines: tuple[str, ...]

    @property
    def output(self) -> tuple[str, ...]:
        """Its errors and its last lines, ready for printing."""
        return printable(_excerpt(self.lines))


@dataclass(frozen=True, slots=True)
class ServiceLog:
    """The parsed end of a container's log."""

    lines: Sequence[str] = ()
    """The lines without their timestamps, except those about exits that the Supervisor requested."""

    crashes: Sequence[Crash] = ()
    output: tuple[str, ...] = ()
    """The errors and the last lines that the service wrote before its last crash, ready for printing."""

    current_run: Sequence[tuple[float | None, str]] = ()
    """The lines that the service has written since then, with their times."""

    health_output: tuple[str, ...] = ()
    """The last lines of the health-check hook."""

    running: bool = False
    """Whether the service has started, and has not exited since."""

    initializing: bool = False
    """Whether the init hook has started, and has not ended."""

    failed_init: FailedInit | None = None
    complete: bool = False
    """Whether this is the whole log."""

    started_at: float | None = None
    service_groups: frozenset[str] = frozenset()
    """The groups of the services that have lines in the log, without their organization."""

    lacks_supervisor: bool = False
    """Whether this is the whole log, and no line of it comes from Habitat."""

    def output_since(self, moment: float) -> tuple[str, ...]:
        """Return the errors and the last lines of the current run from this time on, ready for printing."""
        return printable(_excerpt(line for time, line in self.current_run if time is None or time >= moment))

    @property
    def last_lines(self) -> tuple[str, ...]:
        """The errors and the last lines of the whole container, ready for printing."""
        return printable(_excerpt(without_secrets(self.lines)))

    @property
    def errors(self) -> tuple[str, ...]:
        """The lines that may say why a hook has failed. A hook can ignore any error before its last line."""
        return self.failed_init.lines if self.failed_init else self.output[-1:]

    def crash_loop(self, now: float) -> Sequence[Crash]:
        """Return the recent crashes if there are enough for a crash loop, and otherwise an empty sequence."""
        recent = [crash for crash in self.crashes if crash.time is None or now - crash.time < STABLE_SECONDS]
        return recent if len(recent) >= MIN_CRASHES else ()


def parse_log(lines: Iterable[str], *, complete: bool) -> ServiceLog:
    """Parse lines that may begin with the kubelet's timestamp. `complete` says whether they are the whole log."""
    entries = list(_without_requested_exits([_split_timestamp(line) for line in lines]))
    crashes: list[Crash] = []
    current_run: list[tuple[float | None, str]] = []
    crashed_run: list[tuple[float | None, str]] = []
    health: list[str] = []
    running, initializing, started_at, failed_init = False, False, None, None
    for time, line in entries:
        text = strip_preamble(line)
        if running and time and started_at and time - started_at >= STABLE_SECONDS:
            failed_init = None
        if prefix := _OUTPUT.match(text):
            is_hook_output = " hook[" in prefix[0]
            # The launcher may report an exit before the last output of the process.
            run = current_run if running or not crashes or is_hook_output else crashed_run
            run.append((time, text[prefix.end() :]))
            running = running or not (crashes or is_hook_output)
            initializing = initializing or (" hook[init]" in prefix[0] and not (running or crashes))
        elif prefix := _HEALTH_OUTPUT.match(text):
            health.append(text[prefix.end() :])
        elif text == _INITIALIZING:
            running, initializing = False, True
        elif text.startswith(_SERVICE_STARTED):
            running, initializing, started_at = True, False, time
        elif text.startswith(_START_FAILED):
            running = initializing = False
        elif crash := _parse_crash(text, time):
            if crash.hook == "init":
                failed_init = FailedInit(crash.exit_status, tuple(line for _, line in current_run))
            crashes.append(crash)
            crashed_run, current_run, running, initializing = current_run, [], False, False
    return ServiceLog(
        lines=[line for _, line in entries],
        crashes=crashes,
        output=printable(_excerpt(line for _, line in crashed_run)),
        current_run=current_run,
        health_output=printable(_last_check(health)),
        running=running,
        initializing=initializing,
        failed_init=failed_init,
        complete=complete,
        started_at=started_at,
        service_groups=frozenset(match[1] for _, line in entries if (match := _SERVICE_GROUP.match(plain_text(line)))),
        lacks_supervisor=complete and not any(_FROM_HABITAT.search(plain_text(line)) for _, line in entries),
    )


def printable(lines: Iterable[str]) -> tuple[str, ...]:
    """Escape and shorten lines that a tenant has written."""
    return tuple(truncate(escape_controls(line.expandtabs(4)), MAX_OUTPUT_LENGTH) for line in lines)


def _excerpt(output: Iterable[str]) -> list[str]:
    """Return the last lines of a run, and its gravest errors with their details, in their original order.

    The cause is often followed by a shutdown or a stack trace. Of an error that repeats, only the last one counts.
    """
    lines = [line for line in output if line.strip()]
    errors = {i for i, line in enumerate(lines) if _FATAL.search(line) or _ERROR.search(line)}
    details = {i for i, line in enumerate(lines) if _DETAIL.search(line)}
    latest = set({_NUMBER.sub("", lines[i]): i for i in sorted(errors | details)}.values())
    gravest = sorted(latest - details, key=lambda i: (bool(_FATAL.search(lines[i])), i))[-MAX_ERRORS:]
    tail = set(range(len(lines))[-MAX_OUTPUT_LINES:]) - ((errors | details) - latest)
    return [lines[i] for i in sorted({*gravest, *details.intersection(i + 1 for i in gravest), *tail})]


def _last_check(output: Sequence[str]) -> list[str]:
    """Return the lines of the last health check.

    The log does not separate checks. Unless the last two are equal, one ends where a line repeats with any numbers.
    """
    messages = [line for line in output if line.strip() and not line.startswith(_FOR_CONTROLLER)]
    for count in range(1, MAX_OUTPUT_LINES + 1):
        if messages[-count:] == messages[-2 * count : -count]:
            return messages[-count:]
    lines: dict[str, str] = {}
    for line in reversed(messages):
        pattern = _NUMBER.sub("", line)
        if pattern in lines or len(lines) == MAX_OUTPUT_LINES:
            break
        lines[pattern] = line
    return list(reversed(lines.values()))


def _split_timestamp(line: str) -> tuple[float | None, str]:
    """Return the time of a line if it has a timestamp, and the rest of the line."""
    match = _TIMESTAMP.match(line)
    try:
        return (datetime.fromisoformat(match[1]).timestamp(), line[match.end() :]) if match else (None, line)
    except ValueError:
        return None, line


def _without_requested_exits(entries: Sequence[tuple[float | None, str]]) -> Iterator[tuple[float | None, str]]:
    """Drop the exits of processes that the Supervisor has stopped, as it does for a new configuration or leader."""
    stopped = {match[1] for _, line in entries if (match := _STOPPED.match(strip_preamble(line)))}
    for time, line in entries:
        exited = _EXITED.match(strip_preamble(line))
        if not exited or exited["pid"] not in stopped:
            yield time, line


def _parse_crash(text: str, time: float | None) -> Crash | None:
    if match := _EXITED.match(text):
        return Crash("run", match["signal"] or f"status {match['status']}", time)
    if match := _INIT_FAILED.match(text):
        return Crash("init", f"status {match['status']}", time)
    return None
