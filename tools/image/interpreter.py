"""Run the Python of an image on this machine, without root and without a container."""

import errno
import shutil
import subprocess
import tarfile
from os.path import relpath
from pathlib import Path

from tools.image.base import ImageBuildError, Platform, environment_of
from webhook.packages.images.oci.image import Image, Layer

_LIBRARIES = ("lib", "lib64", "lib/*-linux-gnu", "usr/lib", "usr/lib64", "usr/lib/*-linux-gnu", "usr/local/lib")
_WHITEOUT_PREFIX, _OPAQUE_WHITEOUT = ".wh.", ".wh..wh..opq"
"""A layer uses these file names to remove one file, or all files of a folder, from the layers below it.

https://github.com/opencontainers/image-spec/blob/v1.1.1/layer.md#whiteouts
"""


class Interpreter:
    """The first `python3` on an image's PATH, started by the image's own loader with the image's own libraries.

    `folder` is its location in the image, `version` is such as "3.14", and `glibc` is the minor version of the C
    library.
    """

    def __init__(self, image: Image, platform: Platform, root: Path) -> None:
        """Unpack the image below `root`, and find its Python. Raises ImageBuildError."""
        for layer in image.layers:
            unpack_layer(layer, root)
        variables = environment_of(image)
        folders = [
            folder for folder in variables.get("PATH", "").split(":") if (root / folder[1:] / "python3").exists()
        ]
        if not folders or not (root / platform.loader).exists():
            raise ImageBuildError(
                f"the base image has no {'glibc' if folders else 'python3 on its PATH'}; choose another one"
            )
        self.folder = folders[0]
        self._program = root / self.folder[1:] / "python3"
        libraries = ":".join(str(path) for pattern in _LIBRARIES for path in sorted(root.glob(pattern)))
        self._command = (root / platform.loader, "--library-path", libraries, self._program)
        try:
            output = self.run("-c", "import os, sys; print(*sys.version_info[:2], os.confstr('CS_GNU_LIBC_VERSION'))")
        except OSError as error:
            if error.errno != errno.ENOEXEC:
                raise
            raise ImageBuildError(
                f"this machine cannot run the base image's Python for {platform}. Install an emulator (on Debian, "
                "qemu-user-static), or omit PLATFORM if your nodes have the platform of this machine"
            ) from None
        major, minor, _, glibc = output.split()
        self.version = f"{major}.{minor}"
        self.glibc = int(glibc.split(".")[1])

    def run(self, *arguments: str | Path, site_packages: Path | None = None) -> str:
        """Run Python, and return its standard output. Raises ImageBuildError."""
        variables = {
            "PYTHONHOME": str(self._program.parent.parent),
            "PYTHONPATH": str(site_packages or ""),
            "PYTHONDONTWRITEBYTECODE": "1",
            "PYTHONSAFEPATH": "1",  # the current folder may have another version of the program
            "PYTHONHASHSEED": "0",  # compiled files must not differ
        }
        result = subprocess.run(
            [*self._command, *arguments], env=variables, capture_output=True, text=True, check=False
        )
        if result.returncode:
            raise ImageBuildError(f"the Python of the base image failed:\n{result.stdout}{result.stderr}")
        return result.stdout


def unpack_layer(layer: Layer, root: Path) -> None:
    """Unpack a layer below `root`. Devices are skipped, and absolute links are made relative to stay below it."""
    root = root.resolve()
    try:
        with tarfile.open(layer.file, "r|*") as archive:
            for entry in archive:
                _unpack_entry(archive, entry, root)
    except tarfile.TarError as error:
        raise ImageBuildError(
            f"a layer of the base image cannot be read ({error}); write the image to a file with `skopeo copy "
            "docker://IMAGE docker-archive:FILE`, and use that"
        ) from None


def _unpack_entry(archive: tarfile.TarFile, entry: tarfile.TarInfo, root: Path) -> None:
    path = _resolve_below(entry.name, root)
    if path.name == _OPAQUE_WHITEOUT:
        for child in path.parent.iterdir():
            _remove(child)
    elif path.name.startswith(_WHITEOUT_PREFIX):
        _remove(path.with_name(path.name.removeprefix(_WHITEOUT_PREFIX)))
    elif entry.isdir():
        if not path.is_dir():
            _remove(path)
            path.mkdir(parents=True)
    elif entry.isfile() or entry.issym() or entry.islnk():
        _remove(path)
        path.parent.mkdir(parents=True, exist_ok=True)
        if entry.issym():
            absolute = entry.linkname.startswith("/")
            path.symlink_to(relpath(f"{root}{entry.linkname}", path.parent) if absolute else entry.linkname)
        elif entry.islnk():
            path.hardlink_to(_resolve_below(entry.linkname, root))
        elif content := archive.extractfile(entry):
            with path.open("wb") as file:
                shutil.copyfileobj(content, file)
            path.chmod(entry.mode & 0o777 | 0o600)


def _resolve_below(name: str, root: Path) -> Path:
    """Return the path of a file in the image. Raises ImageBuildError if it is outside of the root."""
    path = root / name.lstrip("/")
    resolved = path.parent.resolve() / path.name
    if path.name == ".." or not resolved.is_relative_to(root):
        raise ImageBuildError(f"a layer of the base image has {name!r}, which is not below its root")
    return resolved


def _remove(path: Path) -> None:
    if path.is_dir() and not path.is_symlink():
        shutil.rmtree(path)
    else:
        path.unlink(missing_ok=True)
