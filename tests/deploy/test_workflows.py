"""The workflows of GitHub: what a release publishes is built, installed and run before there is a tag."""

import os
import re
import subprocess
from pathlib import Path
from typing import Any

import pytest
import yaml

from testbed import ROOT
from testbed.controlplane.build import kubernetes_source

SUITES = ("test", "test-cluster", "test-testbed", "test-go", "test-node", "test-faults")


def steps(workflow: str) -> list[dict[str, Any]]:
    jobs = yaml.safe_load((ROOT / ".github" / "workflows" / f"{workflow}.yaml").read_text())["jobs"]
    return [step for job in jobs.values() for step in job.get("steps", ())]


def test_ci_installs_and_runs_what_a_release_publishes() -> None:
    scripts = "".join(step.get("run", "") for step in steps("ci"))
    commands = ("make image\n", "docker run ", "-m tools.release ", "pipx install ", "helm install ")
    assert [scripts.index(command) for command in commands] == sorted(map(scripts.index, commands))
    assert "habitat-webhook check --wait" in scripts.partition("helm install ")[2]


def test_matrices_build_the_image_for_the_same_platforms_by_the_same_actions() -> None:
    def builds(workflow: str) -> list[tuple[str, str]]:
        matching = [step for step in steps(workflow) if "platforms" in step.get("with", {})]
        return [(step["uses"], step["with"]["platforms"]) for step in matching]

    assert builds("matrices") == builds("release") != []


def test_release_publishes_only_after_ci_and_the_matrices_have_passed() -> None:
    jobs = yaml.safe_load((ROOT / ".github" / "workflows" / "release.yaml").read_text())["jobs"]
    needed = [jobs[name]["uses"] for name in jobs["release"]["needs"]]
    assert needed == ["$/.github/workflows/ci.yaml", "$/.github/workflows/matrices.yaml"]
    assert jobs["site"]["needs"] == "release"


@pytest.mark.parametrize("path", sorted((ROOT / ".github" / "workflows").iterdir()), ids=lambda path: path.stem)
def test_job_that_tests_without_root_allows_the_sandbox_of_chromium_first(path: Path) -> None:
    for name, job in yaml.safe_load(path.read_text())["jobs"].items():
        scripts = "\n".join(step.get("run", "") for step in job.get("steps", ()))
        restricted = scripts.partition("sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0")[0]
        assert not re.search(r"^(make (test|\"?\$)|\.ci/run)", restricted, re.MULTILINE), name


def test_macos_and_windows_are_tried_in_a_workflow_that_a_release_cannot_wait_for() -> None:
    text = (ROOT / ".github" / "workflows" / "command-line.yaml").read_text()
    (job,) = yaml.safe_load(text)["jobs"].values()
    assert [runner.partition("-")[0] for runner in job["strategy"]["matrix"]["runner"]] == ["macos", "windows"]
    assert (ROOT / job["steps"][-1]["run"].removeprefix("python ")).is_file()
    assert "workflow_call" not in text


def run_ci(folder: Path, failing: str = "", **variables: str) -> tuple[subprocess.CompletedProcess[str], list[str]]:
    """Run .ci/run with a stand-in for make, and return the targets, too. The one for id keeps apt-get from running."""
    scripts = {"make": f'echo "$1" >>{folder}/calls; echo "output of $1"; [ "$1" != "{failing}" ]', "id": "echo 1000"}
    for name, script in scripts.items():
        (folder / name).write_text(f"#!/bin/sh\n{script}\n")
        (folder / name).chmod(0o755)
    environment = {"PATH": f"{folder}:{os.defpath}", **variables}
    run = subprocess.run([ROOT / ".ci" / "run"], env=environment, capture_output=True, text=True)
    first, *targets = (folder / "calls").read_text().split()
    assert first == "venv"
    return run, sorted(targets)


@pytest.mark.parametrize("failing", SUITES)
def test_ci_runs_each_suite_once_and_fails_if_one_has_failed(failing: str, tmp_path: Path) -> None:
    run, targets = run_ci(tmp_path, failing)
    assert (run.returncode, run.stderr, targets) == (1, f"These suites failed: {failing}\n", sorted(SUITES))
    assert all(f"output of {suite}\n" in run.stdout for suite in SUITES)


def test_schedule_tests_the_release_that_the_testbed_compiles() -> None:
    job = yaml.safe_load((ROOT / ".github" / "workflows" / "newest-kubernetes.yaml").read_text())["jobs"]["test"]
    assert kubernetes_source().startswith(f"v{job['env']['KUBERNETES']}.")
    assert "test-node" in job["strategy"]["matrix"]["suite"]


@pytest.mark.parametrize(
    ("selected", "code", "expected"),
    [("test", 0, ["test"]), ("test-node test-go", 0, ["test-go", "test-node"]), ("tests", 1, [])],
)
def test_ci_runs_only_the_selected_suites(selected: str, code: int, expected: list[str], tmp_path: Path) -> None:
    run, targets = run_ci(tmp_path, SUITES=selected)
    assert (run.returncode, targets) == (code, expected)


def test_workflow_runs_each_suite_once() -> None:
    jobs = yaml.safe_load((ROOT / ".github" / "workflows" / "ci.yaml").read_text())["jobs"]
    assert [job["strategy"]["matrix"] for job in jobs.values() if "strategy" in job] == [{"suite": list(SUITES)}]


def test_nightly_run_adds_the_tests_under_wine(tmp_path: Path) -> None:
    _, targets = run_ci(tmp_path, NIGHTLY="1")
    assert targets == sorted((*SUITES, "test-windows"))
    job = yaml.safe_load((ROOT / ".github" / "workflows" / "matrices.yaml").read_text())["jobs"]["nightly"]
    assert {*job["strategy"]["matrix"]["suite"], "test-faults"} == set(targets)
    assert any(" NIGHTLY=1 " in step.get("run", "") for step in job["steps"])


def test_nightly_tests_name_tests_that_run_for_each_commit() -> None:
    texts = [(path.name, path.read_text()) for path in (ROOT / "tests").rglob("test_*.py")]
    named = {like for _, text in texts for like in re.findall(r'mark\.nightly\(\s*"([^"]+)"', text)}
    daily = {
        f"{name}::{test}"
        for name, text in texts
        for block in text.split("\n\n\n")
        if "mark.nightly" not in block
        for test in re.findall(r"^def (test_\w+)", block, re.MULTILINE)
    }
    assert named
    assert named - daily == set()
