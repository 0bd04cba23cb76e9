"""Parse the args that a user wrote for the Supervisor.

The parser follows the rules of the Supervisor's own (testbed/supervisor.md#command-line). A flag that takes several
values takes every word up to the next flag, `--flag=value` takes one value, and a single-valued flag that is set twice
is an error.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace

from webhook.common.text import quote_value
from webhook.inject.annotations.flags import (
    CONFLICTING_FLAGS,
    EXITING_FLAGS,
    FLAGS,
    REMOVED_SHORT_FLAGS,
    Arity,
    FlagRule,
)
from webhook.inject.annotations.variables import ReferenceExpander, TooLongError, is_unresolved
from webhook.inject.annotations.wrapper import (
    RUN_SUBCOMMANDS,
    count_wrapper_args,
    is_run_subcommand,
    long_flags_in,
    supervisor_args_start,
    words_passed_to_supervisor,
)


@dataclass(frozen=True, slots=True)
class CommandLine:
    """A container's args as the Supervisor will read them."""

    subcommand: str = ""
    """`run`, `start`, or an alias of them. It is empty if the args are only flags, and the image adds its package."""

    ident: str | None = None
    """The package identifier among the args."""

    ident_location: str = ""
    """The location of the package identifier, such as "args[1]"."""

    flags: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    """The values of each flag, by its long name. A flag without a value has an empty tuple."""

    flags_end: int = 0
    """The index at which more flags can be inserted, which is before a lone `--`."""

    problems: tuple[str, ...] = ()
    """The reasons why the Supervisor or the image's entrypoint would fail."""

    unknown_flags: tuple[str, ...] = ()
    """The locations of flags that are not in FLAGS, such as "args[3]". They are misspelled, or newer than FLAGS."""

    removed_flags: tuple[str, ...] = ()
    """The locations of short flags that only old Supervisors support."""

    unexpanded: Mapping[str, str] = field(default_factory=dict)
    """The original text of each value that comes from variables. Messages show it, since a value may be a password."""

    may_have_any_flag: bool = False
    """Whether a variable with an unknown value may expand to a flag."""

    has_wrapper: bool = False
    """Whether the container has its own command, which may consume some of the args."""

    has_added_wrapper: bool = False
    """Whether another webhook has put a command before these args. A policy treats that as `entrypoint: custom`."""

    wrapper_flags: frozenset[str] = frozenset()
    """Flags that appear in the words of a wrapper, such as a shell script, which may pass them on."""

    wrapper_arg_count: int = 0
    """The number of args that belong to the wrapper."""

    location: str = "args"
    """The fields of the container that these args come from."""

    def may_have(self, flag: str) -> bool:
        """Return whether the Supervisor may get this flag although the parsed args do not show it."""
        return flag not in self.flags and (self.may_have_any_flag or flag in self.wrapper_flags)

    def quote(self, text: str) -> str:
        """Return part of the args for a message, with the names of variables instead of their values."""
        return quote_value(self.unexpanded.get(text, text))

    def value(self, flag: str) -> str | None:
        """Return the value of a single-valued flag."""
        values = self.flags.get(flag)
        return values[-1] if values else None


_EMPTY = CommandLine()


def parse_command_line(
    args: Sequence[str], env: Mapping[str, str | None] | None = None, *, command: Sequence[str] | None = None
) -> CommandLine:
    """Parse a container's args, replacing `$(NAME)` with the variables in `env`.

    Pass `command` if the container has its own command that forwards its args to the Supervisor. The words before `run`
    or `start` then belong to this wrapper, and a package identifier counts only after them.

    Raises TooLongError, whose message has the number of the argument.
    """
    if not args and not command:
        return _EMPTY
    env = env or {}
    if command is None:
        return _ArgsParser(args, _expand_references(args, env), has_wrapper=False).parse()
    return _parse_wrapped(command, args, env)


def with_wrapper(line: CommandLine, words: Sequence[str], env: Mapping[str, str | None]) -> CommandLine:
    """Return a command line with the flags that another webhook's wrapper may pass on. Raises TooLongError."""
    outer = _parse_wrapped(words, [], env)
    return replace(
        line,
        has_added_wrapper=True,
        may_have_any_flag=line.may_have_any_flag or outer.may_have_any_flag,
        wrapper_flags=line.wrapper_flags.union(outer.wrapper_flags, outer.flags),
    )


def _parse_wrapped(command: Sequence[str], args: Sequence[str], env: Mapping[str, str | None]) -> CommandLine:
    """Parse what follows the words of a wrapper, which may end in the container's command or in its args."""
    wrapper_arg_count = count_wrapper_args(command, args)
    wrapper, rest = [*command, *args[:wrapper_arg_count]], args[wrapper_arg_count:]
    expanded_wrapper = _expand_references(wrapper, env, "command ")
    start = supervisor_args_start(expanded_wrapper)
    expanded_args, previous_word = (
        expanded_wrapper[start:] + _expand_references(rest, env),
        expanded_wrapper[start - 1] if start else "",
    )
    parser = _ArgsParser([*wrapper[start:], *rest], expanded_args, has_wrapper=True, previous_word=previous_word)
    parser.words_before, parser.command_length = start, len(command)
    line = parser.parse()
    # An unknown wrapper may pass on its words in the args, too.
    wrapper_flags = long_flags_in(expanded_wrapper[:start]).union(
        _flags_in(words_passed_to_supervisor(expanded_wrapper[:start])), _flags_in(expanded_wrapper[len(command) :])
    )
    end, problems = line.flags_end - len(wrapper[start:]), line.problems
    if end < 0:
        problems += ("the command has -- before its end, so no flags can be added",)
    return replace(
        line,
        flags_end=max(end, 0) + wrapper_arg_count,
        wrapper_arg_count=wrapper_arg_count,
        problems=problems,
        may_have_any_flag=line.may_have_any_flag or any(word.startswith("$(") for word in expanded_wrapper[:start]),
        wrapper_flags=wrapper_flags,
        location="command and args" if start < len(wrapper) else "args",
    )


def _flags_in(words: list[str]) -> Iterable[str]:
    return _ArgsParser(words, words, has_wrapper=True).parse().flags if words else ()


def _expand_references(args: Sequence[str], env: Mapping[str, str | None], error_prefix: str = "") -> list[str]:
    expander, texts = ReferenceExpander(env), []
    for number, arg in enumerate(args):
        try:
            texts.append(expander.expand(arg))
        except TooLongError as error:
            raise TooLongError(f"{error_prefix}number {number}: {error}") from None
    return texts


class _ArgsParser:
    """Parses the words that the Supervisor gets.

    `raw_args` are the words as the user wrote them, and `args` are the same words with their variables expanded.
    `words_before` and `command_length` map an index to a location in the container's command or args.
    """

    def __init__(self, raw_args: Sequence[str], args: list[str], *, has_wrapper: bool, previous_word: str = "") -> None:
        self.raw_args = raw_args
        self.args = args
        self.has_wrapper = has_wrapper
        self.previous_word = previous_word
        self.words_before = self.command_length = 0
        self.flags: dict[str, list[str]] = {}
        self.problems: dict[str, None] = {}
        self.unknown_flags: list[str] = []
        self.removed_flags: list[str] = []
        self.unexpanded: dict[str, str] = {}
        self.positionals: list[int] = []
        self.may_have_any_flag = False
        self.position = 0

    def parse(self) -> CommandLine:
        subcommand = self._read_subcommand()
        end = len(self.args)
        while self.position < len(self.args):
            arg = self._next()
            if arg == "--":
                end = self.position - 1
                self.positionals += range(self.position, len(self.args))
                self.position = len(self.args)
            elif arg.startswith("--"):
                self._read_long_flag(arg)
            elif arg.startswith("-") and arg != "-":
                self._read_short_flags(arg)
            else:
                self._note_if_variable(arg)
                self.positionals.append(self.position - 1)
        self._check_combination(subcommand)
        ident_index = self.positionals[0] if self.positionals and subcommand else None
        return CommandLine(
            subcommand=subcommand,
            ident=None if ident_index is None else self.args[ident_index],
            ident_location="" if ident_index is None else self._location(ident_index),
            flags={name: tuple(values) for name, values in self.flags.items()},
            flags_end=end,
            problems=tuple(self.problems),
            unknown_flags=tuple(self.unknown_flags),
            removed_flags=tuple(self.removed_flags),
            unexpanded=self.unexpanded,
            may_have_any_flag=self.may_have_any_flag,
            has_wrapper=self.has_wrapper,
        )

    def _next(self) -> str:
        """Return the next argument, and remember how it was written if it results from variables."""
        arg, raw = self.args[self.position], self.raw_args[self.position]
        self.position += 1
        if arg != raw:
            self.unexpanded[arg] = raw
        return arg

    def _attached_value(self, value: str, arg: str) -> str:
        """Return the value that is attached to a flag, and remember how the user wrote it."""
        if arg in self.unexpanded:
            raw = self.unexpanded[arg]
            self.unexpanded.setdefault(value, raw.partition("=")[2] or raw)
        return value

    def _split_list(self, value: str) -> Iterator[str]:
        """Yield the words of a list, and remember for each how the whole list was written."""
        raw = self.unexpanded.get(value)
        for word in value.split(" "):
            if word:
                if raw is not None:
                    self.unexpanded.setdefault(word, raw)
                yield word

    def _note_if_variable(self, arg: str) -> str:
        """Return an argument that is not a flag, and note whether a variable could turn it into one."""
        self.may_have_any_flag = self.may_have_any_flag or arg.startswith("$(")
        return arg

    def _location(self, index: int) -> str:
        """Return where a word is. Messages show this instead of the word, which may be a secret."""
        index += self.words_before
        return f"command[{index}]" if index < self.command_length else f"args[{index - self.command_length}]"

    def _read_subcommand(self) -> str:
        """Return `run` or `start`, if the args have one of them.

        The image's entrypoint expects it first. A custom entrypoint may have other words before it.
        """
        if self.has_wrapper:
            for index, arg in enumerate(self.args):
                if is_run_subcommand(arg, self.args[index - 1] if index else self.previous_word):
                    self.position = index + 1
                    return arg
                if arg.startswith("-") and arg != "--":
                    break
            return ""
        first = self.args[0]
        if first in RUN_SUBCOMMANDS:
            self.position = 1
            return first
        if not first.startswith("-"):
            self.position = 1
            self._add_problem("the first argument must be run, start or a flag")
        return ""

    def _add_problem(self, text: str) -> None:
        self.problems[text] = None

    def _read_long_flag(self, arg: str) -> None:
        name, equals, value = arg.partition("=")
        rule = FLAGS.get(name)
        if name in EXITING_FLAGS:
            self._add_problem(f"{name} prints a text and exits")
        elif rule is None:
            self.may_have_any_flag = self.may_have_any_flag or is_unresolved(name)
            self.unknown_flags.append(self._location(self.position - 1))
            if not equals and self._next_is_value():
                self._note_if_variable(self._next())
        else:
            self._record_flag(rule, self._attached_value(value, arg) if equals else None)

    def _read_short_flags(self, arg: str) -> None:
        """Read one letter or several: `-v`, `-vI`, `-tleader`, `-t=leader`, `-t leader`."""
        if arg in EXITING_FLAGS:
            self._add_problem(f"{arg} prints a text and exits")
            return
        for index, letter in enumerate(arg[1:], start=1):
            rule = FLAGS.get("-" + letter)
            if rule is None:
                self.may_have_any_flag = self.may_have_any_flag or is_unresolved(arg)
                self.unknown_flags.append(self._location(self.position - 1))
                return
            if "-" + letter in REMOVED_SHORT_FLAGS:
                self.removed_flags.append(self._location(self.position - 1))
            if rule.arity is not Arity.NONE:
                rest = arg[index + 1 :]
                self._record_flag(rule, self._attached_value(rest.removeprefix("="), arg) if rest else None)
                return
            repeated = rule.name in self.flags
            self._record_flag(rule, None)
            if repeated:
                return  # the Supervisor's parser stops here, too, however long the argument is

    def _record_flag(self, rule: FlagRule, attached: str | None) -> None:
        """Record a flag with its attached value, or with the values that follow it."""
        values: list[str] = []
        if rule.arity is Arity.NONE:
            if attached is not None:
                self._add_problem(f"{rule.name} takes no value")
        elif attached is not None:
            values.append(attached)
        else:
            several = rule.arity is not Arity.ONE
            while self._next_is_value() and (several or not values):
                values.append(self._note_if_variable(self._next()) if several else self._next())
            if not values and rule.arity is not Arity.ANY:
                self._add_problem(f"{rule.name} has no value")
        if rule.name in self.flags and not rule.repeat:
            self._add_problem(f"{rule.name} is set twice")
        # --peer, --bind and --event-meta also take a list delimited by spaces (testbed/supervisor.md#names)
        if rule.repeat:
            values = [word for value in values for word in self._split_list(value)]
        self.flags.setdefault(rule.name, []).extend(values)

    def _next_is_value(self) -> bool:
        return self.position < len(self.args) and (
            not self.args[self.position].startswith("-") or self.args[self.position] == "-"
        )

    def _check_combination(self, subcommand: str) -> None:
        expected_count = 1 if subcommand else 0
        if len(self.positionals) > expected_count and not self.has_wrapper:
            self._add_problem(f"{self._location(self.positionals[expected_count])} is an unexpected argument")
        for first, second in CONFLICTING_FLAGS:
            if first in self.flags and second in self.flags:
                self._add_problem(f"{first} and {second} cannot be used together")
