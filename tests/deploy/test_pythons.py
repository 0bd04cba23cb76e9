"""`make` finds the Python of .python-version, and says why it cannot install the locked packages."""

import os
import runpy
import socket
import subprocess
import sys
from pathlib import Path

import pytest

from testbed import ROOT
from testbed.controlplane.packages import read_lock

VERSION = (ROOT / ".python-version").read_text().strip()
VENV = runpy.run_path(str(ROOT / ".ci" / "venv"))
LOCK = f"example==1.0 \\\n    --hash=sha256:{'0' * 64}\n"


@pytest.fixture
def download_error(tmp_path, monkeypatch):
    def download(**variables):
        for name in [name for name in os.environ if name.startswith("PIP_") or name.lower().endswith("_proxy")]:
            monkeypatch.delenv(name)
        for name, value in {"PIP_CONFIG_FILE": os.devnull, "PATH": str(tmp_path), **variables}.items():
            monkeypatch.setenv(name, value)
        with pytest.raises(VENV["InstallError"]) as error:
            VENV["download"](Path(sys.executable), LOCK, tmp_path, wheels_only=True)
        return str(error.value)

    return download


def test_missing_wheel_names_the_package(tmp_path, download_error):
    (tmp_path / "example-1.0-cp27-cp27m-manylinux1_x86_64.whl").touch()
    message = download_error(PIP_NO_INDEX="1", PIP_FIND_LINKS=str(tmp_path))
    assert f"pip finds no build of example==1.0 for Python {VERSION} " in message


def test_unreachable_index_is_not_blamed_on_python(download_error):
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        message = download_error(PIP_INDEX_URL=f"http://127.0.0.1:{closed.getsockname()[1]}", PIP_RETRIES="1")
    assert "cannot reach its package index" in message
    assert "no build" not in message


RIGHT = f'exec "{sys.executable}" "$@"'
NEWER = f"""exec "{sys.executable}" -c "import sys; sys.version_info = (3, 99); $2" "$3" """
INACTIVE_SHIM = "echo 'pyenv: command not found' >&2; exit 127"


def search(folder, programs, **variables):
    for name, script in {"dirname": 'echo "${1%/*}"', "cat": 'exec /bin/cat "$@"', **programs}.items():
        (folder / name).write_text(f"#!/bin/sh\n{script}\n")
        (folder / name).chmod(0o755)
    environment = {"PATH": str(folder), "HOME": str(folder), "CDPATH": ".:/", **variables}
    return subprocess.run([".ci/python"], cwd=ROOT, env=environment, capture_output=True, text=True)


@pytest.mark.parametrize(
    "programs",
    [
        {"python3": NEWER, f"python{VERSION}": RIGHT},
        {"python3": RIGHT, f"python{VERSION}": INACTIVE_SHIM},
        {"python3": NEWER, "uv": f'echo "{sys.executable}"'},
    ],
)
def test_search_finds_the_python_of_the_project(tmp_path, programs):
    result = search(tmp_path, programs)
    assert (result.returncode, result.stdout, result.stderr) == (0, f"{sys.executable}\n", "")


def test_named_python_may_be_in_the_home_folder(tmp_path):
    assert search(tmp_path, {"mine": RIGHT}, PYTHON="~/mine").stdout == f"{sys.executable}\n"


@pytest.mark.parametrize(
    ("variables", "advice"),
    [({}, f"uv python install {VERSION}"), ({"PYTHON": "python3"}, f"PYTHON=python3 does not start Python {VERSION}")],
)
def test_search_says_what_to_do_without_that_python(tmp_path, variables, advice):
    result = search(tmp_path, {"python3": NEWER}, **variables)
    assert (result.returncode, result.stdout) == (1, "")
    assert advice in result.stderr


def test_python_for_windows_has_the_version_of_the_project():
    packages = read_lock(ROOT / "testbed/windows/conda-forge.lock")
    [locked] = (package.version for package in packages if package.name == "python")
    assert locked.startswith(f"{VERSION}."), "run make lock UPGRADE=1"
