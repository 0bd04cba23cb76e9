"""Find where a container's own command ends and the Supervisor's arguments begin.

A wrapper is a command, such as `tini` or a shell script, that starts the Supervisor and passes arguments on to it.
"""

import re
from collections.abc import Iterable, Sequence

ENTRYPOINT = "/init.sh"
"""The entrypoint of exported images, which passes its args to the Supervisor (testbed/supervisor.md#images)."""

RUN_SUBCOMMANDS = ("run", "start")

_ALIASES = ("r", "ru", "st", "sta", "star")
"""Abbreviations that `hab-sup` accepts for `run` and `start`."""

_PROGRAMS = frozenset({"hab", "sup", "hab-sup", "hab-launch", "init.sh"})
_SHELLS = frozenset({"sh", "ash", "bash", "dash"})
_LONG_FLAG = re.compile(r"--[a-z-]+")
_SUPERVISOR_CALL = re.compile(
    rf"(?:\b(?:hab|sup|launch)\s+(?:{'|'.join((*RUN_SUBCOMMANDS, *_ALIASES))})\b|/init\.sh|\$[@*])((?:\\\n|[^;&|\n])*)",
    re.ASCII,
)
_POSITIONAL_PARAMETER = re.compile(r"\$\{?[@*1-9]")
_QUOTES_TO_SPACES = str.maketrans("\"'", "  ")


def is_run_subcommand(word: str, previous_word: str) -> bool:
    """Return whether a word is the subcommand `run` or `start`. Aliases count only right after a Habitat program."""
    return word in RUN_SUBCOMMANDS or (word in _ALIASES and _is_habitat_program(previous_word))


def _is_habitat_program(word: str) -> bool:
    return word.rpartition("/")[2] in _PROGRAMS


def required_shell(command: Sequence[str]) -> str | None:
    """Return a shell that the image must contain to run this command, or None if the command needs no shell."""
    for word in command:
        if word.rpartition("/")[2] in _SHELLS:
            return word
        if word.endswith(".sh"):
            return "/bin/sh"
    return None


def supervisor_args_start(command: Sequence[str]) -> int:
    """Return the index of the first word for the Supervisor, or the length of the command if it has none.

    Wrappers can have such words, too: in `doppler run -- hab sup run`, the second `run` counts.
    """
    end = len(command)
    for index, word in enumerate(command):
        if word == ENTRYPOINT:
            return index + 1
        previous_word = command[index - 1] if index else ""
        if is_run_subcommand(word, previous_word):
            end = index
            if _is_habitat_program(previous_word):
                break
    return end


def count_wrapper_args(command: Sequence[str], args: Sequence[str]) -> int:
    """Return how many of the args belong to the wrapper, as in `command: [tini]` with `args: [--, /init.sh]`."""
    if supervisor_args_start(command) < len(command) or command[-1:] == [ENTRYPOINT]:
        return 0
    end = _script_args_start([*command, *args])
    if end:
        return min(max(end - len(command), 0), len(args))
    if "--" not in args:
        return 0
    first = args.index("--") + 1
    rest = args[first:]
    end = supervisor_args_start(rest)
    return first + end if end < len(rest) or rest[-1:] == [ENTRYPOINT] else 0


def ends_with_script(words: Sequence[str]) -> bool:
    """Return whether a shell will take the next word as the name of its script, as in `sh -c 'exec /init.sh "$@"'`."""
    return _script_args_start(words) > len(words)


def _script_args_start(words: Sequence[str]) -> int:
    """Return the index of a shell script's first argument, which follows its name, or 0 if there is no script."""
    position = next((index + 1 for index, word in enumerate(words) if word.rpartition("/")[2] in _SHELLS), len(words))
    while position + 1 < len(words) and words[position].startswith("-"):
        if words[position][1:].isalpha() and "c" in words[position]:
            return (
                position + 2 if "$0" in words[position + 1] else position + 3
            )  # a script that uses its name takes it as an arg
        position += 2 if words[position] in ("-o", "-O") else 1
    return 0


def uses_args(script: str) -> bool:
    """Return whether a shell script mentions its args, such as `"$@"`."""
    return _POSITIONAL_PARAMETER.search(script) is not None


def long_flags_in(words: Iterable[str]) -> frozenset[str]:
    """Return the long flags in a wrapper's words, such as a shell script, which may pass them on."""
    return frozenset(flag for word in words for flag in _LONG_FLAG.findall(word))


def words_passed_to_supervisor(words: Iterable[str]) -> list[str]:
    """Return the words that shell scripts among a wrapper's words pass to the Supervisor themselves.

    Short flags count only there: in `set -eu`, they mean something else.
    """
    return [
        part
        for word in words
        for text in _SUPERVISOR_CALL.findall(word)
        for part in text.translate(_QUOTES_TO_SPACES).split()
    ]
