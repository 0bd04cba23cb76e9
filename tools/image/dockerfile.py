"""Parse the part of the Dockerfile syntax that this project uses: stages, flags, continuations, shell and exec form.

The format is described in Docker's "Dockerfile reference".
"""

import json
import re
import shlex
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path

_INSTRUCTION = re.compile(r"(?P<name>[A-Za-z]+)\s+(?P<rest>.*)", re.DOTALL)
_FLAG = re.compile(r"--(?P<name>[a-z]+)=(?P<value>\S+)\s+")
_FROM = re.compile(r"(?P<base>\S+)(?:\s+[Aa][Ss]\s+(?P<name>\S+))?\s*")
_VARIABLE = re.compile(r"\$(?:(?P<plain>\w+)|\{(?P<braced>\w+)\})")


@dataclass(frozen=True, slots=True)
class Instruction:
    """One instruction, with its continuation lines joined."""

    name: str
    """The keyword, in upper case."""
    flags: tuple[tuple[str, str], ...]
    """The name and value of each `--name=value`."""
    text: str
    """Everything after the flags."""
    line: int

    @property
    def exec_form(self) -> list[str] | None:
        """Return the words of the JSON array, or None if the instruction is in shell form."""
        if not self.text.startswith("["):
            return None
        words: list[str] = json.loads(self.text)
        return words

    def flag(self, name: str) -> str | None:
        return dict(self.flags).get(name)

    def words(self, variables: Mapping[str, str]) -> list[str]:
        """Replace variables, and then split the text as a shell does. Unknown variables are empty."""
        return shlex.split(substitute(self.text, variables))

    def pairs(self, variables: Mapping[str, str]) -> dict[str, str]:
        """Return the key=value pairs of ENV, LABEL, or ARG. A word without `=` has an empty value."""
        return {key: value for key, _, value in (word.partition("=") for word in self.words(variables))}


@dataclass(frozen=True, slots=True)
class Stage:
    """A FROM and the instructions after it. Variables in `base` are not replaced, and `name` is empty without AS."""

    base: str
    name: str
    instructions: tuple[Instruction, ...]

    def all(self, name: str) -> list[Instruction]:
        return [instruction for instruction in self.instructions if instruction.name == name]

    def last(self, name: str) -> Instruction:
        """Return the last instruction of a kind, which overrides earlier ones. Raises ValueError if there is none."""
        instructions = self.all(name)
        if not instructions:
            raise ValueError(f"the stage {self.name or self.base} has no {name}")
        return instructions[-1]


@dataclass(frozen=True, slots=True)
class Dockerfile:
    """A parsed Dockerfile. `arguments` has the defaults of the ARGs before the first FROM."""

    arguments: Mapping[str, str]
    stages: tuple[Stage, ...]


def substitute(text: str, variables: Mapping[str, str]) -> str:
    return _VARIABLE.sub(lambda match: variables.get(match["plain"] or match["braced"], ""), text)


def read(path: Path) -> Dockerfile:
    """Parse a Dockerfile. Raises a ValueError that names the invalid line."""
    arguments: dict[str, str] = {}
    stages: list[Stage] = []
    for instruction in _parse_instructions(path):
        if instruction.name == "FROM":
            match = _FROM.fullmatch(instruction.text)
            if match is None:
                raise ValueError(f"{path}:{instruction.line}: FROM {instruction.text}: expected FROM base [AS name]")
            stages.append(Stage(match["base"], match["name"] or "", ()))
        elif stages:
            stages[-1] = Stage(stages[-1].base, stages[-1].name, (*stages[-1].instructions, instruction))
        elif instruction.name == "ARG":
            arguments |= instruction.pairs({})
        else:
            raise ValueError(f"{path}:{instruction.line}: {instruction.name} before the first FROM")
    return Dockerfile(arguments, tuple(stages))


def _parse_instructions(path: Path) -> list[Instruction]:
    instructions, pending, first_line = [], "", 0
    for number, line in enumerate(path.read_text().splitlines(), start=1):
        if line.lstrip().startswith("#") or not line.strip():
            continue
        first_line = number if not pending else first_line
        if line.rstrip().endswith("\\"):
            pending += line.rstrip()[:-1].strip() + " "
            continue
        instructions.append(_parse_instruction(path, pending + line.strip(), first_line))
        pending = ""
    if pending:
        raise ValueError(f"{path}:{first_line}: the last line is continued, and nothing follows")
    return instructions


def _parse_instruction(path: Path, text: str, line: int) -> Instruction:
    match = _INSTRUCTION.fullmatch(text)
    if match is None:
        raise ValueError(f"{path}:{line}: no instruction: {text}")
    rest, flags = match["rest"], []
    while flag := _FLAG.match(rest):
        flags.append((flag["name"], flag["value"]))
        rest = rest[flag.end() :]
    return Instruction(match["name"].upper(), tuple(flags), rest, line)
