"""The golden files of `habitat-webhook inject`. Each folder is one case, and is discovered automatically.

- in.yaml is the user's manifest. A case named example-NAME uses deploy/examples/NAME.yaml instead.
- out.yaml is the standard output of `habitat-webhook inject -f in.yaml --shared-rings …`. It is absent if there is
  none.
- patch.json is the output of `-o patch`, with one JSON object for each changed object, and one operation on each line.
- report.txt is the output of `-o report`.

`pytest tests/golden --update` rewrites the last three, and creates the folder of a new example.
"""

import json
from dataclasses import dataclass
from pathlib import Path

from click.testing import CliRunner

from testbed.processes.command_line import parse_json_stream
from tests.support import goldens
from webhook import __version__
from webhook.cli.main import PROGRAM, cli

GOLDEN = Path(__file__).parent
EXAMPLES = GOLDEN.parents[1] / "deploy" / "examples"
EXAMPLE = "example-"
SHARED_RINGS = "shared.infra,shared.habitat-infra"
"""The shared rings in every case. deploy/examples/shared-ring.yaml uses the second one."""
VERSION = "0.1.0"
"""The version in the records of the golden files, so that a new release changes none of them."""

RESULTS = ("out.yaml", "patch.json", "report.txt")


@dataclass(frozen=True, slots=True)
class Case:
    name: str

    @property
    def folder(self) -> Path:
        return GOLDEN / self.name

    @property
    def source(self) -> Path:
        if self.name.startswith(EXAMPLE):
            return EXAMPLES / f"{self.name.removeprefix(EXAMPLE)}.yaml"
        return self.folder / "in.yaml"

    def results(self) -> dict[str, str]:
        """Return what the command prints, by file name. An empty output has no file."""
        printed = {
            "out.yaml": self._printed(),
            "patch.json": "".join(map(_patch_lines, parse_json_stream(self._printed("-o", "patch")))),
            "report.txt": self._printed("-o", "report"),
        }
        return {name: text for name, text in printed.items() if text}

    def _printed(self, *more: str) -> str:
        command = ["inject", "-f", "-", "--shared-rings", SHARED_RINGS, *more]
        result = CliRunner().invoke(cli, command, input=self.source.read_text(), prog_name=PROGRAM)
        assert result.exit_code in (0, 1), result.output
        return result.stdout

    def recorded(self) -> dict[str, str]:
        texts = goldens.recorded(self.folder, RESULTS)
        return {name: text.replace(VERSION, __version__) for name, text in texts.items()}

    def update(self) -> None:
        texts = {name: text.replace(__version__, VERSION) for name, text in self.results().items()}
        goldens.update(self.folder, RESULTS, texts)


def _patch_lines(result: dict) -> str:
    """Return the JSON of one changed object, with one operation on each line."""
    operations = ",\n".join(f"  {json.dumps(operation)}" for operation in result["patch"])
    return json.dumps(result | {"patch": []}).replace('"patch": []', f'"patch": [\n{operations}\n]') + "\n"


def all_cases() -> list[Case]:
    """Return a case for each folder, and for each example even if it has no folder yet."""
    folders = {path.name for path in GOLDEN.iterdir() if path.is_dir() and not path.name.startswith("__")}
    examples = {EXAMPLE + path.stem for path in EXAMPLES.glob("*.yaml")}
    return [Case(name) for name in sorted(folders | examples)]
