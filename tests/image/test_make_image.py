"""`make image` chooses a builder, and passes the right arguments to it."""

import os
import subprocess
from pathlib import Path

import pytest

from testbed import ROOT
from testbed.manual.page import commands, shows, transcript

REQUIRED_PROGRAMS = ("sh", "dirname", "sed", "git", "rm")


@pytest.fixture
def programs(tmp_path: Path) -> Path:
    """A PATH with what the script itself needs, and no builder."""
    folder = tmp_path / "bin"
    folder.mkdir()
    for name in REQUIRED_PROGRAMS:
        for directory in os.environ["PATH"].split(":"):
            if (program := Path(directory, name)).is_file() and not (folder / name).exists():
                (folder / name).symlink_to(program)
    return folder


def fake_builder(programs: Path, name: str, *, works: bool = True, inspect: str = "echo linux/arm64") -> None:
    """Write a program that reports whether it works and what it has built, and otherwise prints its arguments."""
    inspection = "inspect --type" if name == "buildah" else "image inspect"
    (programs / name).write_text(
        f'#!/bin/sh\n[ "$1" = info ] && exit {0 if works else 1}\n'
        f'[ "$1 $2" = "{inspection}" ] && {{ {inspect}; exit; }}\n'
        f'echo "{name}:$(printf " <%s>" "$@")"\n'
    )
    (programs / name).chmod(0o755)


def builder_calls(result: subprocess.CompletedProcess[str]) -> list[str]:
    """Return the lines that the builder has printed. Those of the script are indented."""
    return [line for line in result.stdout.splitlines() if not line.startswith(" ")]


def make_image(programs: Path, **variables: str) -> subprocess.CompletedProcess[str]:
    command = [ROOT / ".ci" / "image"]
    return subprocess.run(command, capture_output=True, text=True, env={"PATH": str(programs), **variables})


@pytest.fixture
def python(programs: Path, tmp_path: Path) -> dict[str, str]:
    """Variables for a Python and an environment that print how they are called. `search` answers .ci/python."""
    (tmp_path / "search").write_text(f'#!/bin/sh\necho "{tmp_path}/python"\n')
    (tmp_path / "search").chmod(0o755)
    for name in ("python", "made-run/bin/python"):
        program = tmp_path / name
        program.parent.mkdir(parents=True, exist_ok=True)
        program.write_text(f'#!/bin/sh\necho "{program.parent.name}:$(printf " <%s>" "$@")"\n')
        program.chmod(0o755)
    return {"PYTHON": str(tmp_path / "search"), "VENV": str(tmp_path / "made")}


def test_image_is_built_without_a_builder_where_none_works(programs: Path, python: dict[str, str]) -> None:
    fake_builder(programs, "docker", works=False)
    result = make_image(programs, **python, OUTPUT="a file.tar", BASE="python:3", PLATFORM="linux/arm64")
    assert result.returncode == 0, result.stderr
    assert "docker is installed, but 'docker info' fails" in result.stderr
    environment, build = result.stdout.splitlines()
    assert environment.endswith(f" <.ci/venv> <{python['VENV']}-run> <--playground>")
    assert build.startswith("bin: <-m> <tools.image> <habitat-webhook:0.")
    assert build.endswith(" <--base> <python:3> <--platform> <linux/arm64> <--output> <a file.tar>")


def test_archive_to_build_on_needs_no_builder(programs: Path, python: dict[str, str], tmp_path: Path) -> None:
    fake_builder(programs, "docker")
    (tmp_path / "python.tar").touch()
    result = make_image(programs, **python, BASE=str(tmp_path / "python.tar"), PUSH="registry.example.com/a:1")
    build = result.stdout.splitlines()[-1]
    assert build.startswith("bin: <-m> <tools.image> <registry.example.com/a:1> ")
    assert build.endswith(f" <--base> <{tmp_path}/python.tar> <--push>")


def test_named_builder_that_does_not_work_is_reported(programs: Path) -> None:
    fake_builder(programs, "docker", works=False)
    result = make_image(programs, BUILDER="docker")
    assert (result.returncode, result.stdout) == (1, "")
    assert "docker is installed, but 'docker info' fails" in result.stderr
    assert "docker cannot build here; BUILDER=none builds without" in result.stderr


@pytest.mark.parametrize("name", ["docker", "podman", "buildah"])
def test_installed_builder_is_used(programs: Path, name: str) -> None:
    fake_builder(programs, name)
    result = make_image(programs)
    assert result.returncode == 0, result.stderr
    (last,) = builder_calls(result)
    assert last.startswith(f"{name}: <build> <--tag> <habitat-webhook:0.")
    assert "<--build-arg> <VERSION=0." in last
    assert last.endswith(" <.>")


def test_first_working_builder_is_used(programs: Path) -> None:
    fake_builder(programs, "docker", works=False)
    fake_builder(programs, "buildah")
    fake_builder(programs, "podman")
    assert builder_calls(make_image(programs))[-1].startswith("podman:")


@pytest.mark.parametrize(
    ("name", "saved"),
    [
        ("docker", "<save> <--output> "),
        ("podman", "<save> <--output> "),
        ("buildah", "<push> <example.com/a:0."),
    ],
)
def test_builder_also_writes_and_pushes(programs: Path, name: str, saved: str, tmp_path: Path) -> None:
    fake_builder(programs, name)
    result = make_image(programs, OUTPUT=f"{tmp_path}/a.tar", PUSH="example.com/a")
    build, save, push = builder_calls(result)
    assert build.startswith(f"{name}: <build> <--tag> <example.com/a:0.")
    assert save.startswith(f"{name}: {saved}")
    assert push.startswith(f"{name}: <push> <example.com/a:0.")


def test_builder_tag_and_base_can_be_named(programs: Path) -> None:
    fake_builder(programs, "docker")
    fake_builder(programs, "buildah")
    result = make_image(programs, BUILDER="buildah", TAG="shop/webhook:1", BASE="python@sha256:00")
    (last,) = builder_calls(result)
    assert last.startswith("buildah: <build> <--tag> <shop/webhook:1>")
    assert "<--build-arg> <BASE=python@sha256:00>" in last


@pytest.mark.parametrize("name", ["docker", "podman", "buildah"])
def test_builder_keeps_its_default_platform_and_reports_it(programs: Path, name: str) -> None:
    fake_builder(programs, name)
    result = make_image(programs, PUSH="example.com/a:1")
    assert "--platform" not in result.stdout
    built, advice = result.stdout.splitlines()[-2:]
    assert built == "  built example.com/a:1 for linux/arm64"
    assert "PLATFORM=linux/amd64" in advice


@pytest.mark.parametrize("name", ["docker", "podman", "buildah"])
def test_command_of_the_readme_builds_for_amd64_on_arm64(programs: Path, name: str) -> None:
    fake_builder(programs, name)
    (line,) = [line for lines in commands("../README.md").values() for line in lines if line.startswith("make image")]
    result = make_image(programs, **dict(word.split("=") for word in line.split()[2:]))
    assert " <--platform> <linux/amd64> " in builder_calls(result)[0]
    assert result.stdout.endswith(" for linux/amd64\n")


@pytest.mark.parametrize("inspect", ["false", "echo /"])
def test_build_succeeds_if_the_builder_does_not_report_a_platform(programs: Path, inspect: str) -> None:
    fake_builder(programs, "docker", inspect=inspect)
    result = make_image(programs, TAG="a:1")
    assert result.returncode == 0
    assert "  built a:1 for the default platform of docker\n" in result.stdout


@pytest.mark.parametrize("page", ["../README.md", "quick-start.md"])
def test_page_shows_what_make_image_prints(page: str, programs: Path) -> None:
    fake_builder(programs, "docker", inspect="echo linux/amd64")
    [(command, shown)] = (step for step in transcript(page) if step[0].startswith("make image"))
    result = make_image(programs, **dict(word.split("=") for word in command.split()[2:]))
    assert shows(shown, result.stdout), result.stdout
