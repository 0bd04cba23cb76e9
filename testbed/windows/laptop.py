"""A user's Windows under Wine, on which `pipx install .` has installed the command line from this checkout."""

import contextlib
import os
import shutil
import signal
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from testbed import ROOT
from testbed.windows.downloads import downloads

_SECONDS = 600
_ON_PATH = ("bin", "pipx/venvs/habitat-webhook/Scripts")
"""Wine 8 only pretends to create symbolic links, so pipx's own folder for programs stays empty."""


def windows_path(path: Path) -> str:
    """Return the name under which Wine shows a file of this machine."""
    return "Z:" + str(path).replace("/", "\\")


@dataclass(frozen=True, slots=True)
class Laptop:
    """Runs programs in `folder`. Its subfolder `bin` is on their PATH."""

    folder: Path

    @contextlib.contextmanager
    def running(self, *command: str, **variables: str) -> Iterator[subprocess.Popen[bytes]]:
        """Start a program for Windows. The variables are added to its environment."""
        path = ";".join(windows_path(self.folder / name) for name in _ON_PATH)
        wine = {"WINEPREFIX": str(self.folder / "wine"), "WINEPATH": path}
        wine |= {"WINEDEBUG": "-all", "WINEDLLOVERRIDES": "winedbg.exe,mscoree,mshtml=d", "LC_ALL": "C.UTF-8"}
        environment = {"PATH": os.environ["PATH"], "HOME": str(self.folder), "NO_PROXY": "*"} | wine | variables
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
        with subprocess.Popen(command, cwd=self.folder, env=environment, process_group=0, **pipes) as process:
            try:
                yield process
            finally:
                if process.poll() is None:
                    os.killpg(process.pid, signal.SIGKILL)

    def run(self, *command: str, **variables: str) -> subprocess.CompletedProcess[bytes]:
        with self.running(*command, **variables) as process:
            output = process.communicate(timeout=_SECONDS)
        return subprocess.CompletedProcess(command, process.returncode, *output)


@contextlib.contextmanager
def windows_laptop(folder: Path) -> Iterator[Laptop]:
    """Set up Windows in a folder, and install the command line. At the end, stop all of its processes."""
    laptop, downloaded = Laptop(folder), downloads()
    for name in ("wine", "bin"):
        (folder / name).mkdir()
    _copy_checkout(folder / "checkout")
    # Wine's own processes inherit the streams of the command that starts them, and would keep its pipes open.
    start = "{ wineserver --persistent && wine winecfg -v win10; } </dev/null >wine.log 2>&1"
    try:
        assert laptop.run("sh", "-c", start).returncode == 0, (folder / "wine.log").read_text()
        shutil.copy(downloaded / "bcryptprimitives.dll", folder / "wine/drive_c/windows/system32")
        pip = {"PIP_NO_INDEX": "1", "PIP_FIND_LINKS": windows_path(downloaded / "wheels"), "PIP_NO_COMPILE": "0"}
        pipx = ("wine", str(downloaded / "python/python.exe"), "-m", "pipx", "install", r".\checkout")
        result = laptop.run(*pipx, PIPX_HOME=windows_path(folder / "pipx"), **pip)
        assert result.returncode == 0, (result.stdout + result.stderr).decode(errors="replace")
        yield laptop
    finally:
        laptop.run("wineserver", "--kill")


def _copy_checkout(target: Path) -> None:
    """Copy the files as Git for Windows writes them by default: a symbolic link becomes a file with its target."""
    command = ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"]
    for name in filter(None, subprocess.check_output(command, cwd=ROOT, text=True).split("\0")):
        source, copy = ROOT / name, target / name
        copy.parent.mkdir(parents=True, exist_ok=True)
        if source.is_symlink():
            copy.write_text(str(source.readlink()))
        elif source.exists():
            shutil.copyfile(source, copy)
