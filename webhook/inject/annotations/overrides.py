"""Let the container's own flags and variables override the annotations.

The Supervisor exits if a flag is set twice, so the webhook cannot add a flag that the user has set. Probes, ports and
labels must therefore follow the user's value.
"""

from collections.abc import Callable, Mapping
from ipaddress import ip_address
from typing import Any

from webhook.common.findings.pod_warnings import PodWarning
from webhook.inject.annotations.container import ContainerSettings
from webhook.inject.annotations.context import ARGS, ENV, POD
from webhook.inject.annotations.declaration import Flag, Option
from webhook.inject.annotations.flag_values import check_flags
from webhook.inject.annotations.kinds import MAX_ITEMS
from webhook.inject.annotations.options import FLAG_OPTIONS, LISTEN_OPTIONS
from webhook.inject.annotations.problems import ProblemCollector
from webhook.inject.annotations.variables import is_unresolved

FIELD_BY_FLAG = {name: option.field for option, flag in FLAG_OPTIONS for name in flag.names} | {
    listen.flag: option.field for option, listen in LISTEN_OPTIONS
}
"""The field that each flag sets."""

_IS_MISPLACED_PACKAGE: Mapping[str, Callable[[str], bool]] = {
    "--bind": lambda value: ":" not in value,
    "--event-meta": lambda value: "=" not in value,
    "--peer": lambda value: "/" in value,
}
"""Tests for whether a flag with several values has consumed the package identifier that follows it."""

_KEY_SEPARATORS = {"--bind": ":", "--event-meta": "="}
"""The character that ends the key of a list item. An annotated item is dropped if the args have the same key."""

_PROBE_AND_LABEL_FIELDS = frozenset({"group", "org", "topology"})
"""Fields whose values probes and labels depend on."""

_MAX_UNKNOWN_WARNINGS = 5


class ContainerOverrides:
    """Applies a container's own settings to `values` and `sources`, which are keyed by field name."""

    def __init__(
        self, container: ContainerSettings, values: dict[str, Any], sources: dict[str, str], collector: ProblemCollector
    ) -> None:
        self.container = container
        self.values = values
        self.sources = sources
        self.collector = collector
        self.http_host = ""
        """The address on which the container's own settings make the gateway listen."""
        self.unknown_values: dict[str, str] = {}
        """The source of each field that the container sets to a value that is not known at admission."""

    def apply_flags(self) -> None:
        """Let the user's flags override the annotations."""
        command = self.container.command
        field = self.container.args_field
        for text in command.problems:
            self.collector.add_problem(field, text, "correct the args, or the Supervisor will not start")
        for location in command.unknown_flags[:_MAX_UNKNOWN_WARNINGS]:
            self.collector.warn(PodWarning.UNKNOWN_FLAG, location=location)
        if more := command.unknown_flags[_MAX_UNKNOWN_WARNINGS:]:
            self.collector.warn(PodWarning.MORE_UNKNOWN_FLAGS, count=len(more))
        for location in command.removed_flags:
            self.collector.warn(PodWarning.REMOVED_FLAG, location=location)
        if not command.flags:
            return
        check_flags(self.container, self.collector)
        for option, flag in FLAG_OPTIONS:
            if flag.maximum:
                self._override_with_maximum(option, flag, flag.maximum)
            elif flag.name not in command.flags:
                continue
            elif flag.switch:
                self._override(option, flag.switch)
            elif flag.repeat:
                self._override_list(option, flag.name, command.flags[flag.name])
            else:
                self._override_value(option, command.value(flag.name) or "", field, flag.name)

    def _override_with_maximum(self, option: Option, flag: Flag, maximum: str) -> None:
        """Apply the smaller of a flag and its maximum, as the Supervisor does (testbed/supervisor.md#services)."""
        command, field = self.container.command, option.field
        if flag.name in command.flags:
            self._override_value(option, command.value(flag.name) or "", self.container.args_field, flag.name)
        elif maximum not in command.flags:
            return
        try:
            limit = option.kind.parse(command.value(maximum) or "0")
        except ValueError:
            self.unknown_values[field] = ARGS
            return
        if limit < self.values.get(field, 0):
            self.collector.advise(PodWarning.RESTART_DELAY_CUT, limit=limit, flag=maximum, delay=self.values[field])
            self._override(option, limit)

    def _override_list(self, option: Option, flag: str, from_args: tuple[str, ...]) -> None:
        """Combine the user's values with those from the annotation that do not conflict."""
        misplaced = next((value for value in from_args if _IS_MISPLACED_PACKAGE[flag](value)), None)
        if misplaced is not None:
            quoted = self.container.command.quote(misplaced)
            what = f"{flag} takes every word up to the next flag as a value, and so also {quoted}"
            self.collector.add_problem(self.container.args_field, what, f"write {flag}=…, or put the package first")
        if len(from_args) > MAX_ITEMS:
            what = f"{flag} has {len(from_args)} values, and at most {MAX_ITEMS} are allowed"
            self.collector.add_problem(self.container.args_field, what, "remove some")
            from_args = ()
        annotated = self.values.get(option.field, ())
        kept = ()
        if flag != "--peer":
            keys_in_args = {value.partition(_KEY_SEPARATORS[flag])[0] for value in from_args}
            kept = tuple(value for value in annotated if value.partition(_KEY_SEPARATORS[flag])[0] not in keys_in_args)
        if set(annotated).difference(kept, from_args):
            self.collector.warn(PodWarning.ANNOTATION_OVERRIDDEN, setting=f"{flag} in args", key=option.key)
        self._override(option, from_args + kept)
        if any(map(is_unresolved, from_args)):
            self.unknown_values[option.field] = ARGS

    def _override_value(self, option: Option, text: str, where: str, flag: str) -> None:
        """Apply one value. Only values that probes and labels depend on must be known and valid."""
        try:
            value = option.kind.parse(text)
        except ValueError:
            self.unknown_values[option.field] = ARGS
            if option.field not in _PROBE_AND_LABEL_FIELDS:
                return
            quoted = self.container.command.quote(text)
            if not is_unresolved(text):
                self.collector.add_problem(where, f"{flag}: {quoted} is not {option.kind.name}", option.kind.allowed)
            elif option.field not in self.values:
                what = f"{flag}: the value of {quoted} is not known at admission"
                self.collector.add_problem(
                    where, what, f"set {option.key} to the same value: probes and labels need it"
                )
            return
        if self.sources.get(option.field) == POD and self.values[option.field] != value:
            self.collector.warn(PodWarning.ANNOTATION_OVERRIDDEN, setting=f"{flag} in args", key=option.key)
        self._override(option, value)

    def _override(self, option: Option, value: Any, source: str = ARGS) -> None:
        self.values[option.field] = value
        self.sources[option.field] = source

    def apply_listen_addresses(self) -> None:
        """Apply the ports that the user's flags or environment set. Flags override the environment."""
        flags, env = self.container.command.flags, self.container.env
        for option, listen in LISTEN_OPTIONS:
            flag, variable = listen.flag, listen.variable
            text: str | None
            if flags.get(flag):
                text, source = flags[flag][-1], ARGS
            elif variable in env:
                text, source = env[variable], ENV
            else:
                continue
            field = option.field
            host, _, port = (text or "").rpartition(":")
            name = flag if source == ARGS else variable
            if text is None or is_unresolved(port):
                self.collector.warn(PodWarning.PORT_NOT_KNOWN, name=name, key=option.key)
                self.unknown_values[field] = source
                continue
            try:
                value = option.kind.parse(port)
                if ":" in host and not host.startswith("["):
                    raise ValueError(host)
                if field != "ctl_port" and not is_unresolved(host):  # only the control gateway accepts host names
                    ip_address(host.strip("[]"))
            except ValueError:
                quoted = self.container.command.quote(text) if source == ARGS else "its value"
                what = f"{name}: {quoted} is not an IP address with a port"
                self.collector.add_problem(f"{self.container.field}.{source}", what, "allowed: IP:PORT")
                continue
            if self.sources.get(field) == POD and self.values[field] != value:
                self.collector.warn(
                    PodWarning.ANNOTATION_OVERRIDDEN,
                    setting=f"the container's own {variable} or {flag}",
                    key=option.key,
                )
            self._override(option, value, source)
            if field == "http_port":
                self.http_host = host
