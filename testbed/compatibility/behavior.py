"""Run the documented commands and Helm values of a release with a source tree, and compare the results.

The record holds everything that a comparison needs, so it works without the release's commit.
"""

import json
import lzma
import os
import shlex
import subprocess
import sys
import tempfile
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Any

import yaml

from testbed.compatibility import RECORD
from testbed.compatibility.documented import documented_commands, documented_values, example_files
from testbed.compatibility.results import ACCEPTED, VALIDITY, ManifestChecker, Result, describe_archive, describe_pushed
from testbed.compatibility.situations import Run, Situation, Surroundings, situations_of, surroundings
from testbed.controlplane.client import Cluster
from testbed.installation.chart import NAMESPACE, RELEASE, run_helm

EXIT_CODE = "the exit code"

_DRIVER = Path(__file__).with_name("driver.py")
_RESULTS, _INPUTS = RECORD / "behavior.yaml", RECORD / "inputs.json.xz"


@dataclass(frozen=True, slots=True)
class Outcome:
    """What a case has produced, and what it has printed on standard error."""

    result: Result
    messages: str


@dataclass(frozen=True, slots=True)
class Difference:
    """A result that has changed since a release. `messages` is what the case prints today."""

    text: str
    messages: str


@dataclass(slots=True)
class Record:
    """What a release documented, and the results that it had."""

    commands: list[str]
    values: dict[str, dict[str, Any]]
    examples: dict[str, str]
    pushed: dict[str, Any] = field(default_factory=dict)
    """The content of the registry before each repeated run, by the name of that case."""

    results: dict[str, Result] = field(default_factory=dict)
    """The result of each case that worked. A failure promises nothing."""

    def write(self) -> None:
        inputs = {name: value for name, value in asdict(self).items() if name != "results"}
        _INPUTS.write_bytes(lzma.compress(json.dumps(inputs).encode()))
        _RESULTS.write_text(yaml.safe_dump(self.results, sort_keys=False, width=1000))

    @classmethod
    def read(cls) -> Record:
        inputs = json.loads(lzma.decompress(_INPUTS.read_bytes()))
        return cls(**inputs, results=yaml.load(_RESULTS.read_text(), yaml.CSafeLoader))

    def runs(self) -> Iterator[tuple[str, list[str], Situation]]:
        """Yield the name, the arguments, and the situation of each case of a command."""
        for command in self.commands:
            arguments = shlex.split(command)[1:]
            for situation in situations_of(arguments, self.examples):
                has_variants = situation != Situation() or arguments[0] == "image"
                yield (
                    f"{shlex.join(arguments)} ({situation})" if has_variants else shlex.join(arguments),
                    arguments,
                    situation,
                )

    def renders(self) -> Iterator[tuple[str, Mapping[str, Any]]]:
        """Yield the name and the values of each case of the chart."""
        return ((f"the chart with {origin}", values) for origin, values in self.values.items())


@dataclass(frozen=True, slots=True)
class Driver:
    """A process that has imported a source tree, and runs its commands."""

    process: subprocess.Popen[str]

    def send(self, run: Run) -> list[Any]:
        """Return the exit code, the output and the messages of a command."""
        assert self.process.stdin
        assert self.process.stdout
        print(json.dumps(asdict(run)), file=self.process.stdin, flush=True)
        return json.loads(self.process.stdout.readline())


class Runner:
    """Runs commands and renders the chart of one source tree."""

    def __init__(self, tree: Path, driver: Driver, around: Surroundings, checker: ManifestChecker) -> None:
        self._tree, self._driver, self._surroundings, self._checker = tree, driver, around, checker
        self._chart = tree / "deploy" / "chart"
        self._version = yaml.safe_load((self._chart / "Chart.yaml").read_text())["appVersion"]

    def record(self) -> Record:
        """Return the record of this tree."""
        record = Record(documented_commands(self._tree), documented_values(self._tree), example_files(self._tree))
        renders = {name: self._render(values).result for name, values in record.renders()}
        results = {name: result for name, result in renders.items() if result[EXIT_CODE] == "0"}
        for name, arguments, situation in record.runs():
            if situation.is_repeated:
                record.pushed[name] = self._surroundings.registry.dump()
            results[name] = self._run(arguments, situation, record.examples, record.pushed.get(name, {})).result
        for name, result in results.items():
            if result.get(VALIDITY, ACCEPTED) != ACCEPTED:
                del result[VALIDITY]
            if result[EXIT_CODE] in ("0", "1"):  # A command exits with 1 if it has worked, and has found a problem.
                record.results[name] = result
        return record

    def differences(self, record: Record) -> Iterator[Difference]:
        """Yield the recorded results that this tree does not reproduce. Additional results do not count."""
        for name, values in record.renders():
            if name in record.results:
                yield from _compare(name, record.results[name], self._render(values))
        for name, arguments, situation in record.runs():
            if name in record.results:
                outcome = self._run(arguments, situation, record.examples, record.pushed.get(name, {}))
                yield from _compare(name, record.results[name], outcome)

    def _run(
        self, arguments: list[str], situation: Situation, examples: Mapping[str, str], pushed: Mapping[str, Any]
    ) -> Outcome:
        registry = self._surroundings.registry
        registry.restore(pushed)
        run = self._surroundings.prepare(arguments, situation, examples)
        exit_code, output, messages = self._driver.send(run)
        result = {
            EXIT_CODE: str(exit_code),
            **self._checker.describe(output, self._version, arguments),
            **describe_pushed(registry),
        }
        for archive in Path(run.directory).glob("*.tar"):
            result |= describe_archive(archive)
        return Outcome(result, messages)

    def _render(self, values: Mapping[str, Any]) -> Outcome:
        file = self._surroundings.directory / "values.json"
        file.write_text(json.dumps(values))
        helm = run_helm("template", RELEASE, str(self._chart), f"--namespace={NAMESPACE}", f"--values={file}")
        result = {EXIT_CODE: str(helm.returncode), **self._checker.describe(helm.stdout, self._version)}
        return Outcome(result, helm.stderr)


def _compare(name: str, recorded: Result, outcome: Outcome) -> Iterator[Difference]:
    for aspect, before in recorded.items():
        if (now := outcome.result.get(aspect, "nothing")) != before:
            yield Difference(f"{name}: {aspect}: {before} -> {now}", outcome.messages)
            if aspect == EXIT_CODE:
                return  # The other differences follow from this one.


@contextmanager
def running_driver(tree: Path) -> Iterator[Driver]:
    """Start a process that imports the tree."""
    variables = {"PATH": os.environ["PATH"], "PYTHONPATH": str(tree), "NO_PROXY": "*", "SSL_CERT_FILE": os.devnull}
    with subprocess.Popen(
        [sys.executable, "-P", _DRIVER], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, env=variables
    ) as process:
        yield Driver(process)


@contextmanager
def runner_for(tree: Path, cluster: Cluster) -> Iterator[Runner]:
    """Start the stand-ins, and a process that imports the tree. `cluster` validates manifests."""
    with (
        tempfile.TemporaryDirectory() as directory,
        surroundings(Path(directory)) as around,
        cluster.namespace() as namespace,
        running_driver(tree) as driver,
    ):
        yield Runner(tree, driver, around, ManifestChecker(cluster, namespace))
