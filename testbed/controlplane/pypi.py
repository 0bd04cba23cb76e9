"""Install a tool from PyPI into the cache, so that no virtual environment has to include it."""

import sys
from pathlib import Path
from typing import TYPE_CHECKING

from testbed.controlplane.cache import ProgramError, content_key, make_once
from testbed.controlplane.processes import run_leashed
from testbed.controlplane.progress import Progress

if TYPE_CHECKING:
    from typing import TextIO


def install_tool(name: str, *, stream: TextIO | None = None) -> Path:
    """Return a folder with the packages of `name`.lock, and install them first if needed. Hashes are verified.

    Raises a ProgramError that contains pip's output.
    """
    lock = Path(__file__).with_name(f"{name}.lock")
    label = f"installing {name} from PyPI"

    def install(folder: Path) -> None:
        command = [sys.executable, "-m", "pip", "install", "--disable-pip-version-check", "--no-compile", "--no-deps"]
        command += ["--only-binary=:all:", "--require-hashes", "--target", str(folder), "-r", str(lock)]
        with Progress(label, stream) as progress:
            code, output = run_leashed(command, progress=progress)
        if code != 0:
            raise ProgramError(f"{label} failed:\n{output}\nMake sure that `{sys.executable} -m pip` works")

    return make_once(f"{name}-{content_key([sys.platform], [lock])}", install, label=label, stream=stream)
