"""Programs come from conda-forge where it has them, and are compiled elsewhere; both once for all checkouts."""

import io
import os
import subprocess
import sys
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace
from typing import TYPE_CHECKING

import pytest

from testbed import ROOT
from testbed.controlplane import build, packages, toolchain
from testbed.controlplane.cache import GUARD_VARIABLE, ProgramError, cache_root, content_key
from testbed.controlplane.locks import FileLock
from testbed.controlplane.packages import install_programs, locked_packages
from testbed.controlplane.programs import (
    ASSETS,
    ASSETS_VARIABLE,
    PROGRAMS,
    RELEASE_VARIABLE,
    ensure_binaries,
    ensure_program,
    kubernetes_version,
)
from testbed.controlplane.progress import Progress

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence


def empty_program(path: Path) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.touch(mode=0o700)


@pytest.fixture
def downloaded(cache: Path, monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """The names of the packages that would be downloaded on x86_64 Linux. Each fake download creates empty files."""
    files: list[str] = []

    def download(command: Sequence[str], *, progress: Progress, environment: Mapping[str, str]) -> tuple[int, str]:
        folder, *arguments = command[command.index("install") + 1 :]
        for file in arguments[1::2]:
            files.append(Path(file).name.rsplit("-", 2)[0])
            for program in packages.PROGRAMS[files[-1]]:
                empty_program(Path(folder, Path(file).name, "bin", program))
        return 0, ""

    monkeypatch.setattr(packages, "run_leashed", download)
    monkeypatch.setattr(packages, "install_tool", lambda name, *, stream: cache)
    monkeypatch.setattr(packages.platform, "system", lambda: "Linux")
    monkeypatch.setattr(packages.platform, "machine", lambda: "x86_64")
    monkeypatch.setattr(packages.platform, "libc_ver", lambda: ("glibc", "2.36"))
    return files


@pytest.fixture
def compiled(cache: Path, monkeypatch: pytest.MonkeyPatch) -> list[list[str]]:
    """The compiler commands that would run. Each fake compilation creates empty files."""
    commands: list[list[str]] = []

    def compile_nothing(
        command: list[str], directory: Path, environment: Mapping[str, str], progress: Progress
    ) -> None:
        commands.append(command)
        target = command.index("-o") + 1
        for package in command[target + 1 :]:
            empty_program(Path(command[target], package.removesuffix("/v3").rpartition("/")[2]))

    monkeypatch.setattr(build, "_compile", compile_nothing)
    monkeypatch.setattr(build, "find_toolchain", lambda minimum, *, stream: toolchain.Toolchain(Path("go"), minimum))
    return commands


def test_control_plane_is_downloaded_once(downloaded: list[str], compiled: list[list[str]], cache: Path) -> None:
    paths = ensure_binaries()
    assert set(paths) == set(PROGRAMS)
    assert all(path.exists() and path.is_relative_to(cache) for path in paths.values())
    assert ensure_binaries() == paths
    assert sorted(downloaded) == ["etcd", "kubernetes-client", "kubernetes-server"]
    assert "k8s.io/kubernetes" not in str(compiled)


def test_newer_release_is_compiled_by_one_command(
    downloaded: list[str], compiled: list[list[str]], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv(RELEASE_VARIABLE, ".".join(build.kubernetes_source()[1:].split(".")[:2]))
    assert set(ensure_binaries()) == set(PROGRAMS)
    assert downloaded == ["etcd"]
    (command,) = compiled
    assert f"-X k8s.io/component-base/version.gitVersion={build.kubernetes_source()}" in " ".join(command)


def test_everything_is_compiled_where_nothing_is_packaged(
    downloaded: list[str], compiled: list[list[str]], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(packages.platform, "machine", lambda: "riscv64")
    assert kubernetes_version() == build.kubernetes_source()
    assert set(ensure_binaries()) == set(PROGRAMS)
    assert (downloaded, len(compiled)) == ([], 1)


def test_unknown_release_is_refused_with_the_known_ones(downloaded: list[str], monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv(RELEASE_VARIABLE, "1.2")
    with pytest.raises(ProgramError, match=r"KUBERNETES=1\.2 is not one of 1\.30, 1\.\d+, 1\.\d+"):
        ensure_binaries()


def test_test_without_the_fixture_programs_gets_none(
    downloaded: list[str], compiled: list[list[str]], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv(GUARD_VARIABLE, "none")
    with pytest.raises(ProgramError, match="must use the fixture `programs`"):
        ensure_binaries()
    assert (downloaded, compiled) == ([], [])


def test_tools_are_installed_on_demand(downloaded: list[str], compiled: list[list[str]]) -> None:
    assert ensure_program("helm").name == "helm"
    assert (downloaded, compiled) == (["kubernetes-helm"], [])
    assert ensure_program("promtool").name == "promtool"
    assert (downloaded, len(compiled)) == (["kubernetes-helm"], 1)


def test_package_with_another_content_is_refused(programs: object) -> None:
    helm = next(package for package in locked_packages() if package.name == "kubernetes-helm")
    with pytest.raises(ProgramError, match=f"helm.* has the SHA-256 {helm.sha256}, not 00"):
        install_programs({"helm": replace(helm, sha256="00")})


def test_programs_of_kubebuilder_assets_are_preferred(
    downloaded: list[str], compiled: list[list[str]], cache: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    for name in ASSETS:
        empty_program(tmp_path / "assets" / name)
    monkeypatch.setenv(ASSETS_VARIABLE, str(tmp_path / "assets"))
    paths = ensure_binaries()
    assert {name for name, path in paths.items() if path.is_relative_to(tmp_path / "assets")} == ASSETS
    assert {name for name, path in paths.items() if path.is_relative_to(cache)} == set(PROGRAMS) - ASSETS
    assert downloaded == ["kubernetes-server"]


def test_kubebuilder_assets_without_any_program_is_an_error(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv(ASSETS_VARIABLE, str(tmp_path))
    with pytest.raises(ProgramError, match="holds none of etcd, kube-apiserver, kubectl; point it at a folder"):
        ensure_binaries()


def test_relative_cache_home_is_ignored(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setenv("XDG_CACHE_HOME", "relative")
    assert cache_root() == tmp_path / ".cache" / "habitat-webhook" / "programs"


@pytest.mark.parametrize("changed", ["go.mod", "go.sum"])
def test_key_changes_with_the_content_of_each_file(tmp_path: Path, changed: str) -> None:
    files = [tmp_path / "go.mod", tmp_path / "go.sum"]
    for file in files:
        file.write_text("same")
    before = content_key(["flag"], files)
    assert content_key(["flag"], files) == before
    assert content_key(["other flag"], files) != before
    (tmp_path / changed).write_text("other")
    assert content_key(["flag"], files) != before


def test_lock_is_held_by_one_and_waited_for_by_another(tmp_path: Path) -> None:
    path = tmp_path / "lock"
    holder, other = FileLock(path), FileLock(path)
    assert holder.try_acquire()
    assert not other.try_acquire()
    waits: list[str] = []

    def let_go() -> None:
        waits.append("waited")
        holder.release()

    other.acquire(while_waiting=let_go)
    assert waits == ["waited"]
    assert not holder.try_acquire()
    other.release()


class Terminal(io.StringIO):
    def isatty(self) -> bool:
        return True


def test_progress_is_silent_for_two_seconds(monkeypatch: pytest.MonkeyPatch) -> None:
    now = 100.0
    monkeypatch.setattr("testbed.controlplane.progress.time", SimpleNamespace(monotonic=lambda: now))
    log = io.StringIO()
    with Progress("building word", log) as progress:
        now += 1.9
        progress.tick()
    assert log.getvalue() == ""


def test_progress_counts_seconds_in_one_line_of_a_terminal_and_in_few_lines_of_a_log(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    now = 0.0
    monkeypatch.setattr("testbed.controlplane.progress.time", SimpleNamespace(monotonic=lambda: now))
    terminal, log = Terminal(), io.StringIO()
    with Progress("building word", terminal) as in_terminal, Progress("building word", log) as in_log:
        for _ in range(8):
            now += 2.5
            in_terminal.tick()
            in_log.tick()
    assert terminal.getvalue().startswith("\r  building word … 2 s\r  building word … 5 s\r")
    assert terminal.getvalue().endswith("\r  building word: done after 20.0 s\n")
    assert log.getvalue() == ("  building word … 2 s\n  building word … 18 s\n  building word: done after 20.0 s\n")


def test_install_only_prints_the_path_of_every_program(cache: Path, tmp_path: Path) -> None:
    environment = {name: value for name, value in os.environ.items() if name != "XDG_CACHE_HOME"}
    for program in PROGRAMS:
        empty_program(tmp_path / "assets" / program)
    environment[ASSETS_VARIABLE] = str(tmp_path / "assets")
    command = [sys.executable, "-m", "testbed.controlplane", "--install-only"]
    printed = subprocess.run(command, cwd=ROOT, env=environment, capture_output=True, text=True, check=True)
    assert printed.stdout.split()[::2] == list(PROGRAMS)
