"""Add flags to the container's args, always as `--flag=value`.

`--flag value` could take a package that follows it as a second value (testbed/supervisor.md#command-line). The
container's `command` is never changed. If the container has no args, only flags are added, because the image's
entrypoint then inserts its own package before them. An explicit package always follows `run`.
"""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from webhook.common.findings.pod_warnings import PodWarning
from webhook.common.names.keys import PREFIX
from webhook.common.objects.raw import sequence
from webhook.inject.annotations.binds import ServiceBind
from webhook.inject.annotations.context import ARGS
from webhook.inject.annotations.flags import PEERS_FILE
from webhook.inject.annotations.options import FLAG_OPTIONS
from webhook.inject.annotations.problems import Problem, ProblemCollector
from webhook.inject.annotations.spec import SupervisorSpec
from webhook.inject.annotations.variables import escape_references
from webhook.inject.annotations.wrapper import ends_with_script, uses_args
from webhook.inject.patch import Patch
from webhook.inject.record import USERS_ARGS


def missing_flags(spec: SupervisorSpec, dns_peer: str, *, has_pod_ip: bool) -> list[str]:
    """Return the flags that the user has not set, in the order of the registry.

    `dns_peer` is the address of the ring's headless Service, for discovery dns. `has_pod_ip` says whether the variable
    POD_IP holds the pod's address.
    """
    user_flags: Mapping[str, tuple[str, ...]] = spec.command.flags
    values = spec.options.__dict__  # without the built-in defaults
    texts = []
    for option, flag in FLAG_OPTIONS:
        if option.field not in values:
            continue
        value = values[option.field]
        if flag.repeat:
            user_values = frozenset(user_flags.get(flag.name, ()))
            texts += [f"{flag.name}={_flag_value(option.field, item)}" for item in value if item not in user_values]
        elif flag.name in user_flags:
            continue
        elif flag.switch is None:
            texts.append(f"{flag.name}={escape_references(str(value))}")
            if flag.maximum and flag.maximum not in user_flags:
                texts.append(f"{flag.maximum}={value}")
        elif value == flag.switch:
            texts.append(flag.name)
    texts += _discovery_flags(spec, dns_peer)
    if (
        has_pod_ip and "--sys-ip-address" not in user_flags and spec.command.subcommand != "start"
    ):  # too new for `start` images
        texts.append("--sys-ip-address=$(POD_IP)")
    return texts


def _flag_value(field: str, item: str) -> str:
    bind = ServiceBind.parse(item) if field == "bind" else None
    return bind.flag_value if bind else escape_references(item)


def _discovery_flags(spec: SupervisorSpec, dns_peer: str) -> list[str]:
    if spec.sources.get("discovery") == ARGS:
        return []
    match spec.options.discovery:
        case "managed":
            return [] if "--peer-watch-file" in spec.command.flags else [f"--peer-watch-file={PEERS_FILE}"]
        case "dns":
            return [f"--peer={dns_peer}"]
        case "none":
            return ["--local-gossip-mode"]
        case _:
            return []  # With external, --peer comes from the option `peer`. With services, there is no peer.


def merge(
    spec: SupervisorSpec, user_args: list[str], flags: list[str], wrapper: Sequence[str] = ()
) -> list[str] | Problem:
    """Return the user's args with the package inserted if needed, and with the flags at the end or before `--`.

    `wrapper` is the container's command if it replaces the image's entrypoint.
    """
    command = spec.command
    package = spec.options.package if spec.sources.get("package") != ARGS else None
    end = command.flags_end
    script_name = ["sh"] if wrapper and ends_with_script([*wrapper, *user_args]) else []
    merged = user_args[:end] + script_name + flags + user_args[end:]
    if package is not None:
        if not command.subcommand and user_args and (command.wrapper_arg_count or not user_args[0].startswith("-")):
            what = "the args of the container's own command do not begin with run, start or a flag"
            return Problem(PREFIX + "package", what, "add run <package> to the args")
        position = user_args.index(command.subcommand) + 1 if command.subcommand in user_args else len(script_name)
        subcommand = [] if command.subcommand else ["run"]
        merged = merged[:position] + subcommand + [package] + merged[position:]
    elif command.subcommand and command.ident is None and spec.options.probes:
        what = (
            f"`{command.subcommand}` without a package starts a Supervisor that runs no service, "
            "so the pod is never ready"
        )
        allowed = "set it, or add origin/name to the args; if you load services later, set habitat.sh/probes: none"
        return Problem(PREFIX + "package", what, allowed)
    return merged


def check_script(wrapper: Sequence[str], user_args: Sequence[str], collector: ProblemCollector) -> None:
    """Warn if the container's own command is a shell script that does not pass its args on."""
    words = [*wrapper, *user_args]
    if ends_with_script(words) and not uses_args(words[-1]):
        collector.warn(PodWarning.SCRIPT_IGNORES_ARGS)


def write(patch: Patch, path: str, container: Mapping[str, Any], desired: list[str]) -> None:
    """Add the operations that turn the container's args into the desired ones, without rewriting the user's own."""
    present = sequence(container, "args")
    if not present:
        patch.append(container, path, "args", desired)
        return
    for index, text in _insertions(present, desired):
        patch.added.setdefault("args", []).append(text)
        patch.add(f"{path}/args/{index}", text)
        if not text.startswith("-") and text in desired[:index]:  # a package after the words of a custom entrypoint
            patch.added[USERS_ARGS] = [text] * desired[:index].count(text)


def _insertions(present: list[str], desired: list[str]) -> Iterator[tuple[int, str]]:
    """Yield the index and the text of each insertion, in ascending order. `present` is a subsequence of `desired`."""
    position = 0
    for index, text in enumerate(desired):
        if position < len(present) and present[position] == text:
            position += 1
        else:
            yield index, text
