"""Pack this machine's Python into a base image, as a substitute for the one that the Dockerfile names.

It contains no shell and no package manager, so a test on it also shows that the product needs neither.
Like the real one, it has no .pyc files (3.14/slim-trixie/Dockerfile in docker-library/python).
"""

import io
import json
import re
import shutil
import subprocess
import sys
import sysconfig
import tarfile
from collections.abc import Mapping
from pathlib import Path

from tools.image.base import PLATFORMS, host_platform
from webhook.packages.images.oci.image import Layer, digest
from webhook.packages.images.oci.tarball import FILE, Tarball

_PYTHON = f"python{sysconfig.get_python_version()}"
_STDLIB = Path(sysconfig.get_path("stdlib"))
_STDLIB_IN_IMAGE = f"usr/local/lib/{_PYTHON}"

_TEST_PROGRAMS = ("env", "setpriv", "true")
"""Tests use these programs to start a container."""

_WHEEL_LIBRARIES = ("libgcc_s.so.1", "libstdc++.so.6", "libpthread.so.0", "libdl.so.2", "librt.so.1")
"""Wheels expect these libraries on every system."""

_EXCLUDED = re.compile(r"site-packages|dist-packages|tests?|idlelib|ensurepip|__pycache__|config-.+|.*tkinter.*")


def tar_archive(files: Mapping[str, bytes], **symlinks: str) -> bytes:
    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w") as archive:
        for name, content in files.items():
            entry = tarfile.TarInfo(name)
            entry.size = len(content)
            archive.addfile(entry, io.BytesIO(content))
        for name, target in symlinks.items():
            entry = tarfile.TarInfo(name)
            entry.type, entry.linkname = tarfile.SYMTYPE, target
            archive.addfile(entry)
    return buffer.getvalue()


def write_base_image(path: Path) -> Path:
    """Write the image in the format of `docker save` before version 25, and return the path."""
    layer = _python_layer()
    config = {
        "os": "linux",
        "architecture": host_platform().architecture,
        "config": {"Env": ["PATH=/usr/local/bin:/usr/bin"], "Cmd": ["python3"]},
        "rootfs": {"type": "layers", "diff_ids": [digest(layer)]},
    }
    manifest = [{"Config": "config.json", "RepoTags": ["python:test"], "Layers": ["layer.tar"]}]
    documents = {"config.json": json.dumps(config).encode(), "manifest.json": json.dumps(manifest).encode()}
    path.write_bytes(tar_archive({"layer.tar": layer, **documents}))
    return path


def _python_layer() -> bytes:
    """Return a layer with Python, the test programs, and their libraries. It is the same in every run."""
    programs = {f"usr/local/bin/{name}": Path(sys.base_prefix, "bin", _PYTHON) for name in (_PYTHON, "python3")}
    programs |= {f"usr/bin/{name}": Path(path) for name in _TEST_PROGRAMS if (path := shutil.which(name))}
    libraries = shared_libraries([*programs.values(), *_STDLIB.glob("lib-dynload/*.so")])
    # A relocatable Python, such as conda's, finds its own libraries by a relative path. Keep them there, because a
    # later layer may replace those in /usr/lib with this machine's older ones.
    libraries |= {f"usr/local/lib/{file.name}": file for file in libraries.values() if ".." in file.parts}
    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w") as archive:
        archive.add(_STDLIB, _STDLIB_IN_IMAGE, filter=_unless_excluded)
        for name, file in sorted((programs | libraries).items()):
            archive.add(file.resolve(), name)
        for mount_point in ("dev", "mnt", "proc", "tmp"):
            entry = tarfile.TarInfo(mount_point)
            entry.type, entry.mode = tarfile.DIRTYPE, 0o755
            archive.addfile(entry)
    return buffer.getvalue()


def write_bytecode_layer(file: Path) -> Layer:
    """Write a layer with the compiled standard library, which the base image lacks."""
    with file.open("wb") as content:
        tarball = Tarball(content)
        for path in sorted(_STDLIB.rglob(f"*.{sys.implementation.cache_tag}.pyc")):
            name = path.relative_to(_STDLIB)
            if not any(map(_EXCLUDED.fullmatch, name.parent.parent.parts)):
                with path.open("rb") as source:
                    tarball.add(f"{_STDLIB_IN_IMAGE}/{name}", FILE, 0o644, size=path.stat().st_size, content=source)
        return tarball.finish(file)


def _unless_excluded(entry: tarfile.TarInfo) -> tarfile.TarInfo | None:
    return None if _EXCLUDED.fullmatch(Path(entry.name).name) else entry


def shared_libraries(binaries: list[Path]) -> dict[str, Path]:
    """Return the libraries that programs and extension modules load, by their path in the image."""
    included = [binary for binary in binaries if not _EXCLUDED.fullmatch(binary.name)]
    output = subprocess.run(["ldd", *included], check=True, capture_output=True, text=True).stdout
    libraries = {Path(path) for path in re.findall(r"(/\S+) \(0x", output)}
    [system_folder] = (library.parent for library in libraries if library.name == "libc.so.6")
    libraries |= {path for name in _WHEEL_LIBRARIES if (path := system_folder / name).exists()}
    loaders = {Path(platform.loader).name: platform.loader for platform in PLATFORMS}
    return {loaders.get(library.name, f"usr/lib/{library.name}"): library for library in sorted(libraries)}
