"""Run the manual's lines for CI, with the real Helm and the kustomize of kubectl."""

import json
import shlex
import subprocess
from pathlib import Path

import pytest

from testbed.installation.chart import helm
from testbed.manual.page import commands
from testbed.processes.command_line import run
from tests.admission.workloads import CASES

LINES = commands("integrations.md")["Check manifests in CI"]
PROJECT = {
    "chart/Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
    "overlays/staging/kustomization.yaml": "{namePrefix: staging-, resources: [web.yaml]}",
}
WORKLOADS = ("manifests/web/web.yaml", "chart/templates/web.yaml", "overlays/staging/web.yaml")


@pytest.mark.parametrize("line", LINES, ids=lambda line: line.split()[0])
@pytest.mark.parametrize(("case", "status"), [("a valid workload", 0), ("a leader that can lose data", 1)])
def test_line_fails_on_a_warning(
    line: str, case: str, status: int, programs: dict[str, Path], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    for name, text in (PROJECT | dict.fromkeys(WORKLOADS, json.dumps(CASES[case], indent=1))).items():
        Path(name).parent.mkdir(parents=True, exist_ok=True)
        Path(name).write_text(text)
    producer, _, check = line.rpartition(" | ")
    match shlex.split(producer):
        case ["helm", *arguments]:
            manifests = helm(*arguments)
        case ["kustomize", "build", folder]:
            manifests = subprocess.check_output([programs["kubectl"], "kustomize", folder], text=True)
        case _:
            manifests = None
    result = run(*shlex.split(check)[1:], stdin=manifests)
    assert (result.exit_code, "rollouts can lose all data" in result.stdout) == (status, status == 1), result.output
