"""Recognize a command that another webhook has put before the injected one.

Secret loaders, for example, set `command: [/secrets/load]` and move the image's entrypoint into the args. The record
identifies the command line that the injection left behind. If the container's words still end with it, the rest is a
wrapper. The new injection then works on the container as it was, and the wrapper is put back afterward.
"""

import re
import shlex
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

from webhook.common.objects.raw import mapping, sequence
from webhook.inject.annotations.command_line import parse_command_line
from webhook.inject.annotations.variables import MAX_STRING_BYTES, TooLongError
from webhook.inject.annotations.wrapper import ends_with_script
from webhook.inject.patch import Pod
from webhook.inject.record import COMMAND_LINE, InjectionRecord, command_line_sums
from webhook.inject.signs import runs_supervisor
from webhook.inject.uninject import name_of

_SCRIPT_WORD = re.compile(r"\S+")


class Wrapper(NamedTuple):
    """The words that another webhook has put before a container's command and args."""

    words: tuple[str, ...]
    outer: Mapping[str, Any]
    """The container with the wrapper."""

    command: list[str]
    args: list[str]
    """The container's command and args without the wrapper."""

    in_script: bool
    """Whether the wrapper's last word is a shell script, whose text continues with the command and the args."""

    def remove(self, pod: Pod) -> Pod:
        """Return a new pod without the wrapper."""
        return self._with_words(pod, self.command, self.args)

    def restore(self, pod: Pod, container: Mapping[str, Any]) -> Pod:
        """Return a new pod with the wrapper before the words of `container`, which is its wrapped container."""
        command, args = sequence(container, "command"), sequence(container, "args")
        if (command, args) == (self.command, self.args):
            return self._with_words(pod, self.outer["command"], self.outer.get("args"))
        if self.in_script:
            return self._with_words(pod, list(self.words[:-1]), [self.words[-1] + shlex.join([*command, *args])])
        words = [*self.words, *command, *args]
        end = min(len(self.outer["command"]), len(self.words) + len(command))
        return self._with_words(pod, words[:end], words[end:])

    def _with_words(self, pod: Pod, command: list[str], args: list[str] | None) -> Pod:
        spec, name = dict(mapping(pod, "spec")), name_of(self.outer)
        for kind in ("containers", "initContainers"):
            if isinstance(spec.get(kind), list):
                spec[kind] = [
                    {**container, "command": command, "args": args} if name_of(container) == name else container
                    for container in spec[kind]
                ]
        return {**pod, "spec": spec}


def find_wrapper(container: Mapping[str, Any], record: InjectionRecord) -> Wrapper | None:
    """Return the wrapper that was added since the recorded injection, or None if there is none."""
    command = sequence(container, "command")
    if not command:
        return None
    sums = record.sums.get(COMMAND_LINE) or command_line_sums([], record.added.get("args", []))
    words = [*command, *sequence(container, "args")]
    if parts := _split(words, sums):
        wrapper = Wrapper(tuple(parts[0]), container, parts[1], parts[2], in_script=False)
        if ends_with_script(wrapper.words):
            return None  # The shell would take the next word as the name of its script.
    elif ends_with_script(words) and len(words[-1]) <= MAX_STRING_BYTES:
        matches = list(_SCRIPT_WORD.finditer(words[-1]))
        if not (parts := _split([match[0].strip("'\"") for match in matches], sums)):
            return None
        script = words[-1][: matches[len(parts[0])].start()]
        wrapper = Wrapper((*words[:-1], script), container, parts[1], parts[2], in_script=True)
    else:
        return None
    starts_entrypoint = wrapper.command or _names_program(wrapper.words)
    return wrapper if starts_entrypoint and not _configures_supervisor(wrapper.words) else None


def _split(words: list[str], sums: Sequence[int]) -> tuple[list[str], list[str], list[str]] | None:
    """Return the leading words, and the recorded command and args, if the words end with these."""
    command_length, args_length, *_ = (*sums, 0, 0)
    if command_length < 0 or args_length <= 0 or command_length + args_length >= len(words):
        return None
    start = len(words) - command_length - args_length
    command, args = words[start:-args_length], words[-args_length:]
    return (words[:start], command, args) if command_line_sums(command, args) == sums else None


def _names_program(words: Sequence[str]) -> bool:
    """Return whether the wrapper is followed by what can be the image's entrypoint. `sleep infinity` is not."""
    return len(words) > 1 and ("/" in words[-1] or runs_supervisor({"command": list(words)}))


def _configures_supervisor(words: Sequence[str]) -> bool:
    """Return whether the words give the Supervisor a flag or a package, which the injection must not overlook."""
    try:
        line = parse_command_line([], command=words)
    except TooLongError:
        return True
    return bool(line.flags) or (line.ident is not None and not line.ident.startswith("/"))
