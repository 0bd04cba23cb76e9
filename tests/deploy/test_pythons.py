"""What `make` says if it cannot install the locked packages with this Python."""

import os
import runpy
import socket
import sys
from pathlib import Path

import pytest

from testbed import ROOT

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


def test_missing_wheel_names_the_package_and_an_installed_python(tmp_path, download_error):
    other = next(version for version in VENV["SUPPORTED"] if version != VENV["VERSION"])
    (tmp_path / f"python{other}").touch(0o755)
    (tmp_path / "example-1.0-cp27-cp27m-manylinux1_x86_64.whl").touch()
    message = download_error(PIP_NO_INDEX="1", PIP_FIND_LINKS=str(tmp_path))
    assert f"pip finds no build of example==1.0 for Python {VENV['VERSION']} " in message
    assert message.endswith(f"make run PYTHON=python{other}")


def test_unreachable_index_is_not_blamed_on_python(download_error):
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        message = download_error(PIP_INDEX_URL=f"http://127.0.0.1:{closed.getsockname()[1]}", PIP_RETRIES="1")
    assert "cannot reach its package index" in message
    assert "PYTHON=" not in message
