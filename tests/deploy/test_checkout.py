"""A checkout works however Git writes it. Git for Windows prefers CRLF, and writes a symlink as a file."""

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path
from zipfile import ZipFile

import pytest

from testbed import ROOT
from testbed.manual.page import shows, transcript
from tools.image import context
from webhook.diagnosis.web.playground.page import EXAMPLES

pytestmark = pytest.mark.skipif(not (ROOT / ".git").exists(), reason="these tests need a Git repository")

_INVALID_ON_WINDOWS = re.compile(r'[<>:"\\|?*]|[. ](/|$)|(^|/)(con|prn|aux|nul|com\d|lpt\d)([./]|$)', re.IGNORECASE)


def git(*arguments: str) -> list[str]:
    return subprocess.check_output(["git", *arguments], cwd=ROOT, text=True).splitlines()


def python(*arguments: str, cwd: Path) -> str:
    environment = {name: value for name, value in os.environ.items() if name != "PYTHONPATH"}
    result = subprocess.run([sys.executable, *arguments], cwd=cwd, env=environment, capture_output=True, text=True)
    assert result.returncode == 0, result.stderr
    return result.stdout


def test_git_writes_the_same_bytes_with_the_settings_of_windows(tmp_path: Path) -> None:
    git("-c", "core.autocrlf=true", "-c", "core.symlinks=false", "checkout-index", "--all", f"--prefix={tmp_path}/")
    entries = [line.split(maxsplit=3) for line in git("-c", "core.quotePath=false", "ls-files", "--stage")]
    written = git("hash-object", "--no-filters", *(str(tmp_path / name) for *_, name in entries))
    assert [name for (_, stored, _, name), actual in zip(entries, written, strict=True) if stored != actual] == []


def test_only_symlink_is_a_released_path_that_no_code_needs() -> None:
    links = [line.partition("\t")[2] for line in git("ls-files", "--stage") if line.startswith("120000")]
    assert links == ["deploy/dashboards"]


def test_windows_and_macos_can_create_each_file() -> None:
    names = git("-c", "core.quotePath=false", "ls-files")
    assert [name for name in names if _INVALID_ON_WINDOWS.search(name)] == []
    assert len({name.casefold() for name in names}) == len(set(names))


def test_wheel_from_an_sdist_has_the_examples_of_the_playground(tmp_path: Path) -> None:
    source, installed = tmp_path / "source", tmp_path / "installed"
    for file in (*context.files(ROOT), "MANIFEST.in"):
        (source / file).parent.mkdir(parents=True, exist_ok=True)
        shutil.copyfile(ROOT / file, source / file)
    build = "from setuptools import build_meta; build_meta.build_{}('..')"
    python("-c", build.format("sdist"), cwd=source)
    subprocess.run(["tar", "-xf", next(tmp_path.glob("*.tar.gz"))], cwd=tmp_path, check=True)
    python("-c", build.format("wheel"), cwd=next(tmp_path.glob("habitat_webhook-*/")))
    with ZipFile(next(tmp_path.glob("*.whl"))) as wheel:
        wheel.extractall(installed)

    def shown(folder: Path) -> dict[Path, bytes]:
        paths = (*folder.glob("*.yaml"), *folder.glob("policies/*.yaml"))
        return {path.relative_to(folder): path.read_bytes() for path in paths}

    found = python("-c", "from webhook.diagnosis.web.playground.page import EXAMPLES; print(EXAMPLES)", cwd=installed)
    packaged = Path(found.strip())
    assert packaged.is_relative_to(installed / "webhook")
    assert shown(packaged) == shown(EXAMPLES) == shown(ROOT / "deploy" / "examples") != {}


def test_readme_shows_what_make_test_prints() -> None:
    one_test = f"PYTEST={__file__}::{test_windows_and_macos_can_create_each_file.__name__}"
    command = ["make", "--old-file=venv", "test", "LINTERS=", "WORKERS=0", f"VENV={sys.prefix}", one_test]
    printed = subprocess.check_output(command, cwd=ROOT, text=True)
    assert shows(dict(transcript("../README.md"))["make test"], printed), printed


@pytest.mark.nightly("test_checkout.py::test_wheel_from_an_sdist_has_the_examples_of_the_playground")
@pytest.mark.cluster  # It downloads the dependencies.
@pytest.mark.skipif(not shutil.which("pipx"), reason="pipx not found: apt-get install pipx")
def test_pages_show_what_pipx_prints(tmp_path: Path) -> None:
    steps = {step for page in ("../README.md", "quick-start.md") for step in transcript(page) if "pipx" in step[0]}
    [(command, shown)] = steps
    git("checkout-index", "--all", f"--prefix={tmp_path}/checkout/")
    environment = os.environ | {f"PIPX_{name}": str(tmp_path / name) for name in ("HOME", "BIN_DIR", "MAN_DIR")}
    environment |= {"PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}", "PIP_COMPILE": "false"}
    printed = subprocess.check_output(command.split(), cwd=tmp_path / "checkout", env=environment, text=True)
    assert shows(shown, printed), printed
    assert subprocess.check_output([tmp_path / "BIN_DIR/habitat-webhook", "--version"])
