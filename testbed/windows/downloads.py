"""Download Python for Windows, and the wheels that `pipx install .` needs there.

`python -m testbed.windows.downloads` does that beforehand, because the tests on nodes reach no other network.
With `lock`, it updates conda-forge.lock to the version of this Python instead.
"""

import shutil
import subprocess
import sys
import sysconfig
from pathlib import Path

from testbed import ROOT
from testbed.controlplane.cache import ProgramError, cache_root, content_key, make_once
from testbed.controlplane.packages import query, read_lock, unpack, write_lock

HERE = Path(__file__).parent
_PYTHON_LOCK, _PIPX_LOCK = HERE / "conda-forge.lock", HERE / "pipx.lock"
_WHEEL_LOCKS = (ROOT / "requirements.lock", ROOT / "requirements-build.lock", _PIPX_LOCK)
_LABEL = "installing Python for Windows"
_UNUSED = ("ca-certificates", "python_abi", "tk", "tzdata", "ucrt", "vc", "vcomp14")
"""Dependencies of Python that the command line does not load, or that Wine has itself."""
_DEBIAN_PACKAGES = {"wine": "wine and wine64", "ld": "binutils"}

_PROCESS_PRNG = "LIBRARY bcryptprimitives.dll\nEXPORTS\nProcessPrng = advapi32.SystemFunction036\n"
"""Wine 8 lacks this source of random numbers, which Rust's standard library calls. The older one has its signature."""


def downloads() -> Path:
    """Return the folder that `download` fills: `python`, which has pipx, `wheels`, and a library that Wine lacks."""
    return cache_root() / f"windows-{content_key([], [Path(__file__), _PYTHON_LOCK, *_WHEEL_LOCKS])}"


def download() -> None:
    """Fill the folder, unless it exists. Raises ProgramError."""
    for program, package in _DEBIAN_PACKAGES.items():
        if not shutil.which(program):
            raise ProgramError(f"{program} was not found; install Debian's {package}")
    make_once(downloads().name, _fill, label=_LABEL)


def lock() -> None:
    version = sysconfig.get_python_version()
    packages = query("solve", "win-64", f"python {version}.* *_cp{version.replace('.', '')}")
    write_lock(_PYTHON_LOCK, [package for package in packages if package.name not in _UNUSED])


def _fill(folder: Path) -> None:
    packages = read_lock(_PYTHON_LOCK)
    for unpacked in unpack(packages, folder, label=_LABEL).values():
        shutil.copytree(unpacked, folder / "python", dirs_exist_ok=True)
        shutil.rmtree(unpacked)
    _avoid_what_wine_lacks(folder / "python")
    [version] = (package.version for package in packages if package.name == "python")
    options = ["--quiet", "--disable-pip-version-check", "--no-deps", "--require-hashes", "--only-binary=:all:"]
    options += ["--platform=win_amd64", f"--python-version={version}"]
    for wheels in _WHEEL_LOCKS:
        _run(sys.executable, "-m", "pip", "download", *options, "--dest", folder / "wheels", "-r", wheels)
    _run(sys.executable, "-m", "pip", "install", *options, "-t", folder / "python/Lib/site-packages", "-r", _PIPX_LOCK)
    (definition := folder / "bcryptprimitives.def").write_text(_PROCESS_PRNG)
    _run("ld", "-m", "i386pep", "--shared", "--entry=0", "-o", definition.with_suffix(".dll"), definition)


def _avoid_what_wine_lacks(python: Path) -> None:
    """Remove two optional parts of Python in which Wine 8 aborts. `shutil` and `platform` then use older functions."""
    with (python / "Lib/shutil.py").open("a") as module:
        module.write("\ndel _winapi.CopyFile2\n")
    (python / "DLLs/_wmi.pyd").unlink()


def _run(*command: str | Path) -> None:
    result = subprocess.run(command, capture_output=True, text=True)
    if result.returncode != 0:
        raise ProgramError(f"{_LABEL} failed:\n{result.stdout}{result.stderr}")


if __name__ == "__main__":
    try:
        lock() if sys.argv[1:] == ["lock"] else download()
    except ProgramError as error:
        sys.exit(f"make test-windows cannot run here: {error}")
