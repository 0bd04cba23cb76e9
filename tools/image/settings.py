"""Track the settings that a Dockerfile gives to containers: environment, user, working directory, command, labels."""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from pathlib import PurePosixPath
from typing import Self

from tools.image.dockerfile import Instruction, substitute


@dataclass(frozen=True, slots=True, kw_only=True)
class Settings:
    environment: Mapping[str, str] = field(default_factory=dict)
    workdir: str = "/"
    user: str = "0"
    entrypoint: tuple[str, ...] = ()
    command: tuple[str, ...] = ()
    labels: Mapping[str, str] = field(default_factory=dict)

    def apply(self, instruction: Instruction, arguments: Mapping[str, str]) -> Self:
        """Return the settings after an instruction. Instructions such as RUN change nothing. Raises ValueError."""
        variables = {**arguments, **self.environment}
        match instruction.name:
            case "ENV":
                return replace(self, environment={**self.environment, **instruction.pairs(variables)})
            case "LABEL":
                return replace(self, labels={**self.labels, **instruction.pairs(variables)})
            case "USER":
                return replace(self, user=substitute(instruction.text, variables).strip())
            case "WORKDIR":
                text = substitute(instruction.text, variables).strip()
                return replace(self, workdir=str(PurePosixPath(self.workdir) / text))
            case "ENTRYPOINT":
                return replace(self, entrypoint=_exec_form(instruction), command=())
            case "CMD":
                return replace(self, command=_exec_form(instruction))
        return self


def _exec_form(instruction: Instruction) -> tuple[str, ...]:
    words = instruction.exec_form
    if words is None:
        raise ValueError(f'line {instruction.line}: {instruction.name} in shell form needs a shell; use ["…"]')
    return tuple(words)
