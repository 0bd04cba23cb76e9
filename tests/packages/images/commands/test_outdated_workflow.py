"""Run the scripts of deploy/workflows/follow-a-channel.yaml with a real Git repository and a fake `gh`."""

import os
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest
import yaml

from testbed import ROOT
from testbed.servers.builder import FakeBuilder
from tests.packages.images.commands.conftest import LATEST, NEW, OLD
from tests.packages.images.commands.test_outdated import manifest

WORKFLOW: dict[str, Any] = yaml.safe_load((ROOT / "deploy/workflows/follow-a-channel.yaml").read_text())
STEPS = {step["name"]: step for step in WORKFLOW["jobs"]["update"]["steps"] if "name" in step}
UPDATE, REQUEST = "Update the tags", "Open a pull request, or update the open one"

GH = """\
#!/bin/sh
echo "$@" >>"$RUNNER_TEMP/calls"
case "$1 $2" in
  "pr list") cat "$RUNNER_TEMP/requests" ;;
  "pr create") echo OPEN >"$RUNNER_TEMP/requests" ;;
  "pr close") echo CLOSED >"$RUNNER_TEMP/requests" && git push --quiet origin --delete "$3" ;;
esac
"""


class Repository:
    """A repository with manifests, of which each run of the workflow gets a fresh clone."""

    def __init__(self, folder: Path, builder: FakeBuilder) -> None:
        self.folder, self.origin, self.temp = folder, folder / "origin", folder / "temp"
        programs = folder / "bin"
        for path in (self.temp, programs, self.origin / "manifests" / "shop"):
            path.mkdir(parents=True)
        (programs / "gh").write_text(GH)
        (programs / "gh").chmod(0o755)
        (self.temp / "requests").touch()
        self.environment = {
            **os.environ,
            **WORKFLOW["env"],
            "PATH": os.pathsep.join([str(programs), str(Path(sys.executable).parent), os.environ["PATH"]]),
            "RUNNER_TEMP": str(self.temp),
            "HAB_BLDR_URL": builder.url,
            "GIT_CONFIG_GLOBAL": os.devnull,
        }
        self.git("init", "--quiet", "--initial-branch=main")
        self.commit(manifest())

    def git(self, *arguments: str) -> str:
        command = ["git", "-c", "user.name=a", "-c", "user.email=a@example.com", *arguments]
        return subprocess.check_output(command, cwd=self.origin, env=self.environment, text=True)

    def commit(self, text: str) -> None:
        (self.origin / "manifests" / "shop" / "web.yaml").write_text(text)
        self.git("add", ".")
        self.git("commit", "--quiet", "--message", "change")

    def run(self) -> tuple[int, list[str]]:
        """Run the workflow. Return the status of the first step, and the calls that change pull requests."""
        clone = self.folder / f"clone-{len(list(self.folder.iterdir()))}"
        self.git("clone", "--quiet", "--depth=1", f"file://{self.origin}", str(clone))
        (self.temp / "calls").write_text("")
        statuses = []
        for name, options in ((UPDATE, "-eo pipefail"), (REQUEST, "-e")):
            command = ["bash", *options.split(), "-c", STEPS[name]["run"]]
            outcome = "failure" if any(statuses) else "success"
            environment = self.environment | {"OUTCOME": outcome}
            process = subprocess.run(command, cwd=clone, env=environment, capture_output=True, text=True)
            statuses.append(process.returncode)
        assert statuses[1] == 0, process.stderr
        calls = (self.temp / "calls").read_text().splitlines()
        return statuses[0], [call.split(" --")[0] for call in calls if not call.startswith(("auth", "pr list"))]

    def branch(self) -> str:
        return self.git("show", "follow-a-channel:manifests/shop/web.yaml")


@pytest.fixture
def repository(builder: FakeBuilder, promoted: None, tmp_path: Path) -> Repository:
    return Repository(tmp_path, builder)


def test_workflow_keeps_one_pull_request_up_to_date(repository: Repository, builder: FakeBuilder) -> None:
    assert repository.run() == (0, ["pr create"])
    assert repository.branch() == manifest(f"acme/web:{NEW}")
    assert f"updated: acme/web:{OLD}; stable has {NEW}" in (repository.temp / "report").read_text()
    repository.commit(f"# far from the image\n{manifest()}")
    assert repository.run() == (0, [])
    conflicting = f"{manifest()}          tty: true\n"
    repository.commit(conflicting)
    assert repository.run() == (0, ["pr edit follow-a-channel"])
    assert repository.branch() == conflicting.replace(OLD, NEW)
    builder.faults.append(lambda request: request.send(403, b""))
    assert repository.run() == (2, []), "Builder did not say that the release is gone"
    builder.demote(LATEST)
    assert repository.run() == (0, ["pr close follow-a-channel"])
    assert repository.run() == (0, [])
    builder.promote(LATEST)
    assert repository.run() == (0, ["pr create"]), "the branch of the closed one was deleted"


def test_workflow_leaves_a_pull_request_closed_until_another_release(
    repository: Repository, builder: FakeBuilder
) -> None:
    repository.commit(f"{manifest()}---\n{manifest(name='api', follow='none')}")
    assert repository.run() == (2, ["pr create"]), "an error of one package does not stop the others"
    assert STEPS[UPDATE]["continue-on-error"] is True
    assert STEPS["Report errors"]["if"] == "steps.update.outcome == 'failure'"
    (repository.temp / "requests").write_text("CLOSED\n")
    repository.commit(f"# unrelated\n{manifest()}          tty: true\n")
    assert repository.run() == (0, [])
    builder.promote("acme/web/1.5.0/20261202000000")
    assert repository.run() == (0, ["pr create"])
    assert "acme/web:1.5.0-20261202000000" in repository.branch()
