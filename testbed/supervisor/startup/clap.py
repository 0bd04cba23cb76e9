"""Parse the arguments of `hab sup run` as clap 4 does (observed with clap_builder 4.6.6)."""

from collections.abc import Mapping, Sequence

from testbed.supervisor.startup.flags import BY_LONG, BY_SHORT, FLAGS, IDENT, Flag
from testbed.supervisor.startup.values import BadValueError
from testbed.supervisor.startup.verdict import Running


class UsageError(Exception):
    """clap prints a usage message and the process exits with 2."""


class HelpRequested(Exception):  # noqa: N818  # A request for help is not an error.
    """`--help` prints a page and exits with 0."""


class _ArgumentParser:
    """A single pass over the arguments. `open_flag` is the flag that is still collecting values."""

    def __init__(self, words: Sequence[str], version: tuple[int, ...]) -> None:
        self.version = version
        self.values_by_flag: dict[str, list[object]] = {}
        self.positional: list[str] = []
        self.open_flag: Flag | None = None
        self.pending: list[str] = []
        self._read(words)

    def _read(self, words: Sequence[str]) -> None:
        after_double_dash = False
        for word in words:
            if after_double_dash:
                self._add_positional(word)
            elif word == "--":
                after_double_dash = True
            elif word.startswith("--"):
                self._close_flag()
                self._read_long_flag(word)
            elif word.startswith("-") and len(word) > 1:
                self._close_flag()
                self._read_short_flags(word[1:])
            elif self.open_flag:
                self.pending.append(word)
                if self.open_flag.arity == "one":
                    self._close_flag()
            else:
                self._add_positional(word)
        self._close_flag()

    def _add_positional(self, word: str) -> None:
        self._close_flag()
        if self.positional:
            raise UsageError(f"unexpected argument {word!r} found")
        self.positional.append(str(_read_values(IDENT, [word])[0]))

    def _require_known(self, flag: Flag | None, spelling: str) -> Flag:
        if flag is None or flag.since > self.version:
            raise UsageError(f"unexpected argument {spelling!r} found")
        if flag.name == "help":
            raise HelpRequested
        return flag

    def _read_long_flag(self, word: str) -> None:
        name, equals, attached = word[2:].partition("=")
        flag = self._require_known(BY_LONG.get(name), f"--{name}")
        if flag.arity == "none":
            if equals:
                raise UsageError(f"unexpected value {attached!r} for '--{name}' found; no more were expected")
            self._record(flag, [])
        elif equals:
            self._record(flag, [attached])
        else:
            self.open_flag = flag

    def _read_short_flags(self, letters: str) -> None:
        while letters:
            flag = self._require_known(BY_SHORT.get(letters[0]), f"-{letters[0]}")
            letters = letters[1:]
            if flag.arity == "none":
                self._record(flag, [])
            elif letters:
                self._record(flag, [letters.removeprefix("=")])
                return
            else:
                self.open_flag = flag

    def _close_flag(self) -> None:
        if flag := self.open_flag:
            self.open_flag, words, self.pending = None, self.pending, []
            if not words and flag.arity != "any":
                raise UsageError(f"a value is required for '--{flag.name}' but none was supplied")
            self._record(flag, words)

    def _record(self, flag: Flag, words: list[str]) -> None:
        if flag.name in self.values_by_flag and not flag.repeats:
            raise UsageError(f"the argument '--{flag.name}' cannot be used multiple times")
        self.values_by_flag.setdefault(flag.name, []).extend(_read_values(flag, words))


def _read_values(flag: Flag, words: list[str]) -> list[object]:
    pieces = [piece for word in words for piece in (word.split(" ") if flag.splits else [word])]
    try:
        return [flag.parse(piece) for piece in pieces]
    except BadValueError as error:
        raise UsageError(f"invalid value for '--{flag.name}': {error}") from error


def _final_value(flag: Flag, values: list[object]) -> object:
    if flag.arity == "none":
        return True
    return tuple(values) if flag.repeats or flag.arity == "any" else values[0]


def parse(words: Sequence[str], env: Mapping[str, str], version: tuple[int, ...]) -> Running:
    """Parse the arguments after `run`. Raises UsageError (exit status 2) or HelpRequested (exit status 0)."""
    parser = _ArgumentParser(words, version)
    given = parser.values_by_flag
    for flag in FLAGS:
        if flag.name not in given and flag.env in env and flag.since <= version:
            given[flag.name] = _read_values(flag, [env[flag.env]])
    for flag in (flag for flag in FLAGS if flag.name in given):
        if others := given.keys() & flag.conflicts:
            raise UsageError(f"the argument '--{flag.name}' cannot be used with {others}")
        if others := set(flag.requires) - given.keys():
            raise UsageError(f"the following required arguments were not provided: {others}")
    values = {flag.name: _final_value(flag, given[flag.name]) if flag.name in given else flag.default for flag in FLAGS}
    return Running(next(iter(parser.positional), None), values, env)
