"""Check the values of the user's own flags, as those of annotations are checked.

Annotations are stricter than the Supervisor. A flag is refused only if every Supervisor exits because of it, and other
unusual values cause a warning (testbed/supervisor.md#command-line).
"""

import re
from itertools import islice

from webhook.common.findings.pod_warnings import PodWarning
from webhook.inject.annotations.container import ContainerSettings
from webhook.inject.annotations.kinds import CONFIG, MAX_ITEMS
from webhook.inject.annotations.options import FLAG_OPTIONS
from webhook.inject.annotations.problems import ProblemCollector
from webhook.inject.annotations.variables import is_unresolved

_NUMBER = re.compile(r"\+?[0-9]+"), "a whole number"
_NOT_EMPTY = re.compile(r".+", re.DOTALL), "any text that is not empty"


def _one_of(*words: str) -> tuple[re.Pattern[str], str]:
    return re.compile("|".join(words), re.IGNORECASE), ", ".join(words)  # old Supervisors ignore the case


_ACCEPTED_VALUES = {
    "--strategy": _one_of("none", "at-once", "rolling"),
    "--update-condition": _one_of("latest", "track-channel"),
    "--binding-mode": _one_of("strict", "relaxed"),
    # Words without a colon or an equals sign are reported as a misplaced package (overrides.py).
    "--bind": (
        re.compile(r"[^:]*(?::(?:[^#@:]+#)?[^#@.:]+\.[^#@.:]+(?:@[^#@.:]+)?)?"),
        "name:service.group or name:service.group@org; only habitat.sh/bind can name a Service",
    ),
    "--event-meta": (re.compile(r"[^=]+(?:=[^=]+)?"), "key=value"),
    "--url": (re.compile(r"\s*[a-z][a-z0-9+.-]*:.*", re.IGNORECASE | re.DOTALL), "a URL"),
    "--sys-ip-address": (
        re.compile(r"(?:[0-9]+\.){3}[0-9]+|[0-9a-f]*:[0-9a-f:]*[0-9.]*", re.IGNORECASE),
        "an IP address",
    ),
    **dict.fromkeys(("--event-stream-application", "--event-stream-environment", "--event-stream-site"), _NOT_EMPTY),
    **dict.fromkeys(
        (
            "--auto-update-period",
            "--event-stream-connect-timeout",
            "--health-check-interval",
            "--keep-latest-packages",
            "--service-max-backoff-period",
            "--service-min-backoff-period",
            "--service-restart-cooldown-period",
            "--service-update-period",
            "--shutdown-timeout",
        ),
        _NUMBER,
    ),
}
"""The values that at least one Supervisor version accepts for each flag, as a pattern and a description."""

_NUMBERS_IN_ENV = ("HAB_KEEP_LATEST_PACKAGES", "HAB_EVENT_STREAM_CONNECT_TIMEOUT")
_REQUIRED_COMPANIONS = (("--key", "--certs"), ("--certs", "--key"), ("--ca-certs", "--certs"))

_KINDS = {flag.name: option.kind for option, flag in FLAG_OPTIONS if not flag.switch and not flag.repeat}


def check_flags(container: ContainerSettings, collector: ProblemCollector) -> None:
    """Report values that the Supervisor rejects. With a wrapper, which may consume the flag, only warn."""
    command, field = container.command, container.args_field

    def refuse(what: str, allowed: str, what_with_value: str = "") -> None:
        if command.has_wrapper:
            collector.warn(PodWarning.SUPERVISOR_MAY_EXIT, problem=f"{field}: {what}")
        else:
            collector.add_problem(field, f"{what_with_value or what}, and the Supervisor exits", f"allowed: {allowed}")

    for flag, values in command.flags.items():
        pattern, allowed = _ACCEPTED_VALUES.get(flag, (None, ""))
        for value in islice(values, MAX_ITEMS):
            if is_unresolved(value):
                continue
            if pattern is not None and not pattern.fullmatch(value):
                refuse(f"{flag} has an invalid value", allowed, f"{flag}: {command.quote(value)} is not valid")
            elif flag in _KINDS and _KINDS[flag].describe_problem(value):
                collector.warn(PodWarning.UNUSUAL_FLAG_VALUE, field=field, flag=flag, allowed=_KINDS[flag].allowed)
    for flag, companion in _REQUIRED_COMPANIONS:
        if flag in command.flags and companion not in command.flags and not container.config_file_field:
            refuse(f"{flag} needs {companion}", f"{flag} together with {companion}")


def check_variables(container: ContainerSettings, config_variable: str, collector: ProblemCollector) -> None:
    """Warn about variables that the Supervisor cannot parse. `config_variable` configures the package."""
    for name in _NUMBERS_IN_ENV:
        value = container.env.get(name)
        if value and not is_unresolved(value) and not _NUMBER[0].fullmatch(value):
            collector.warn(PodWarning.SUPERVISOR_MAY_EXIT, problem=f"env {name} is not a whole number")
    text = container.env.get(config_variable)
    if text and not is_unresolved(text) and CONFIG.describe_problem(text):
        collector.warn(PodWarning.CONFIG_VARIABLE_INVALID, name=config_variable)
