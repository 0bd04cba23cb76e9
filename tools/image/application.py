"""Assemble /app from the locked packages and our own, as the first stage of the Dockerfile does.

Wheels are unpacked instead of installed, because pip cannot install for another Python or platform, and because it
writes paths of this machine into files.
"""

import os
import shutil
import subprocess
import sys
from collections.abc import Sequence
from configparser import ConfigParser
from pathlib import Path
from zipfile import ZipFile

from tools.image import context
from tools.image.base import ImageBuildError, Platform
from tools.image.dockerfile import Stage
from tools.image.interpreter import Interpreter
from webhook.packages.images.oci.image import Layer
from webhook.packages.images.oci.tarball import FILE, FOLDER, SYMBOLIC_LINK, Tarball

_MIN_GLIBC_MINOR = 17
"""The oldest glibc that wheel tags name by version. `manylinux2014` means the same, and includes older ones."""

_CONSOLE_SCRIPT = """\
#!/app/bin/python
import sys
from {module} import {function}
sys.exit({function}())
"""


def assemble_application(
    tree: Path, stage: Stage, python: Interpreter, platform: Platform, revision: str, folder: Path
) -> Path:
    """Create /app of a source tree below `folder`, and return its path. Raises ImageBuildError.

    `stage` is the first stage of the Dockerfile, and `revision` is the commit that the program reports.
    """
    locked = _download_locked_wheels(tree, python, platform, folder / "wheels")
    own = _build_own_wheel(tree, revision, folder)
    app = folder / "app"
    site = _create_venv(app, python)
    # The Dockerfile removes files after each of the two installations.
    for wheels, cleanup in zip((locked, own), _cleanup_commands(stage), strict=True):
        for wheel in wheels:
            _unpack_wheel(wheel, site, app / "bin")
        _run("sh", "-euc", "\n".join(cleanup).replace("/app/", '"$APP"/'), APP=str(app))
    python.run("-m", "compileall", "-q", "--invalidation-mode", "unchecked-hash", "-s", folder, "-p", "/", app / "lib")
    return app


def write_layer(app: Path, file: Path) -> Layer:
    """Write the layer. The same files always give the same bytes."""
    with file.open("wb") as content:
        tarball = Tarball(content)
        for path in (app, *sorted(app.rglob("*"))):
            name = str(path.relative_to(app.parent))
            if path.is_symlink():
                tarball.add(name, SYMBOLIC_LINK, 0o777, link=str(path.readlink()))
            elif path.is_dir():
                tarball.add(name, FOLDER, 0o755)
            else:
                with path.open("rb") as source:
                    mode = 0o755 if path.parent == app / "bin" else 0o644
                    tarball.add(name, FILE, mode, size=path.stat().st_size, content=source)
        return tarball.finish(file)


def _cleanup_commands(stage: Stage) -> list[list[str]]:
    """Return the commands that remove files from /app, for each step that has some."""
    steps = ([part.strip() for part in run.text.split("&&")] for run in stage.all("RUN"))
    removals = ([part for part in step if part.startswith(("rm ", "find "))] for step in steps)
    return [commands for commands in removals if commands]


def _download_locked_wheels(tree: Path, python: Interpreter, platform: Platform, folder: Path) -> Sequence[Path]:
    """Download the wheels for the Python of the base image, with their hashes checked."""
    tags = [f"manylinux_2_{minor}_{platform.machine}" for minor in range(python.glibc, _MIN_GLIBC_MINOR - 1, -1)]
    platforms = [f"--platform={tag}" for tag in (*tags, f"manylinux2014_{platform.machine}")]
    selection = ("--only-binary=:all:", "--implementation=cp", f"--python-version={python.version}", *platforms)
    _pip("download", "--no-deps", *selection, f"--dest={folder}", "--require-hashes", "-r", tree / "requirements.lock")
    return sorted(folder.iterdir())


def _build_own_wheel(tree: Path, revision: str, folder: Path) -> Sequence[Path]:
    """Build our own package from the files of the build context."""
    tools, source, output = folder / "tools", folder / "source", folder / "wheel"
    _pip("install", "--no-deps", f"--target={tools}", "--require-hashes", "-r", tree / "requirements-build.lock")
    for file in context.files(tree):
        (source / file).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(tree / file, source / file)
    variables = {"PYTHONPATH": str(tools), "REVISION": revision}
    _pip("wheel", "--no-build-isolation", "--no-deps", "--no-index", f"--wheel-dir={output}", source, **variables)
    return list(output.iterdir())


def _create_venv(app: Path, python: Interpreter) -> Path:
    """Create a virtual environment, and return its site-packages folder."""
    site = app / "lib" / f"python{python.version}" / "site-packages"
    site.mkdir(parents=True)
    (app / "bin").mkdir()
    (app / "bin/python3").symlink_to(f"{python.folder}/python3")
    for name in ("python", f"python{python.version}"):
        (app / "bin" / name).symlink_to("python3")
    (app / "pyvenv.cfg").write_text(f"home = {python.folder}\ninclude-system-site-packages = false\n")
    return site


def _unpack_wheel(wheel: Path, site: Path, bin_folder: Path) -> None:
    """Unpack a wheel: https://packaging.python.org/en/latest/specifications/binary-distribution-format/.

    Only modules are taken from its `.data` folder, which otherwise holds manuals and headers.
    """
    with ZipFile(wheel) as archive:
        for entry in archive.infolist():
            first, _, rest = entry.filename.partition("/")
            if first.endswith(".data"):
                kind, _, entry.filename = rest.partition("/")
                if kind not in ("purelib", "platlib"):
                    continue
            archive.extract(entry, site)
            if entry.filename.endswith(".dist-info/entry_points.txt"):
                _write_console_scripts((site / entry.filename).read_text(), bin_folder)


def _write_console_scripts(entry_points: str, bin_folder: Path) -> None:
    parser = ConfigParser(delimiters="=")
    parser.read_string(entry_points)
    for name, target in parser.items("console_scripts") if parser.has_section("console_scripts") else ():
        module, _, function = target.partition(":")
        (bin_folder / name).write_text(_CONSOLE_SCRIPT.format(module=module, function=function))


def _pip(command: str, *arguments: str | Path, **variables: str) -> None:
    _run(sys.executable, "-m", "pip", command, "--quiet", "--disable-pip-version-check", *arguments, **variables)


def _run(*command: str | Path, **variables: str) -> None:
    result = subprocess.run(command, env={**os.environ, **variables}, capture_output=True, text=True, check=False)
    if result.returncode:
        name = " ".join(map(str, command[:4]))
        raise ImageBuildError(f"{name} failed with exit code {result.returncode}:\n{result.stdout}{result.stderr}")
