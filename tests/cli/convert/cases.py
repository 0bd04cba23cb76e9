"""The golden files of `habitat-webhook convert`. Each folder is one case, and is discovered automatically.

- in.yaml has Habitat objects and related objects: every form in the operator's examples, and invalid ones.
- out.yaml is the standard output of `habitat-webhook convert -f in.yaml`. It is absent if there is none.
- report.txt is the output of `-o report`.

`pytest tests/cli/convert --update` rewrites the last two.
"""

from dataclasses import dataclass
from pathlib import Path
from typing import Any

from testbed.processes.command_line import parse_yaml_stream, run
from tests.support import goldens
from webhook.inject.workloads import KubeObject, iter_objects

GOLDEN = Path(__file__).parent / "golden"
RESULTS = ("out.yaml", "report.txt")


@dataclass(frozen=True, slots=True)
class Case:
    name: str

    @property
    def folder(self) -> Path:
        return GOLDEN / self.name

    @property
    def source(self) -> str:
        return (self.folder / "in.yaml").read_text()

    def results(self) -> dict[str, str]:
        """Return what the command prints, by file name. An empty output has no file."""
        printed = {"out.yaml": self._printed(), "report.txt": self._printed("-o", "report")}
        return {name: text for name, text in printed.items() if text}

    def _printed(self, *more: str) -> str:
        result = run("convert", "-f", "-", *more, stdin=self.source)
        assert result.exit_code in (0, 1), result.output
        return result.stdout

    def recorded(self) -> dict[str, str]:
        return goldens.recorded(self.folder, RESULTS)

    def habitats(self) -> list[dict[str, Any]]:
        """Return the Habitat objects of the input, with the kind that their list implies."""
        return [dict(item.value) | {"kind": item.kind} for item in _objects(self.source) if item.kind == "Habitat"]

    def written(self) -> list[KubeObject]:
        """Return the objects of the recorded output."""
        return _objects(self.recorded().get("out.yaml", ""))


def _objects(text: str) -> list[KubeObject]:
    return [item for value in parse_yaml_stream(text) for item in iter_objects(value)]


def all_cases() -> list[Case]:
    return [Case(path.name) for path in sorted(GOLDEN.iterdir()) if path.is_dir()]
