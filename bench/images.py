"""Measure `habitat-webhook image` beside buildah, on the same packages: `python -m bench.images`.

The packages consist of the programs, libraries, and documents of this machine. Both tools write an OCI archive with
gzip layers. buildah cannot read .hart files, so `xz` and `tar` unpack them first, which is measured separately.
"""

import argparse
import io
import lzma
import os
import shutil
import statistics
import subprocess
import sys
import tarfile
import tempfile
import time
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

from testbed.samples.harts import SERVICE, Origins, supervisor

_SERVICE = "acme/service/1.0.0/20261201000000"
_PACKAGE_BYTES = 40_000_000
_SOURCES = ("/usr/bin", "/usr/sbin", "/usr/include", "/usr/lib", "/usr/share")
_XZ = [{"id": lzma.FILTER_LZMA2, "preset": 0, "dict_size": 8 << 20}]
"""The dictionary of `xz -6`, which `hab pkg build` uses, with a faster search."""

_UNPACK = 'for file in "$1"/*.hart; do tail -n +6 "$file" | xz -d | tar -xC "$2"; done'
_BUILDAH = """\
set -e
buildah() { command buildah --root "$2/storage" --runroot "$2/run" --storage-driver "$1" "${@:3}"; }
container=$(buildah "$1" "$2" from scratch)
buildah "$1" "$2" copy --quiet "$container" "$3" /
buildah "$1" "$2" commit --quiet --rm --disable-compression=false "$container" "oci-archive:$4"
"""


@dataclass(frozen=True, slots=True)
class Measurement:
    """One run of a command. `peak_bytes` is the largest resident memory of any of its processes."""

    seconds: float
    cpu_seconds: float
    peak_bytes: int


def measure(*command: str | Path) -> Measurement:
    """Run a command under GNU time, whose own memory is small. A child of this process would inherit its peak."""
    with tempfile.NamedTemporaryFile("r") as report:
        start = time.monotonic()
        result = subprocess.run(
            ["time", "-f", "%U %S %M", "-o", report.name, *command], capture_output=True, check=False
        )
        seconds = time.monotonic() - start
        if result.returncode:
            sys.exit(f"{command[0]} failed: {result.stderr.decode(errors='replace')}")
        user, system, kibibytes = report.read().split()
    return Measurement(seconds, float(user) + float(system), int(kibibytes) * 1024)


def write_packages(folder: Path, total_bytes: int) -> int:
    """Write a service and its dependencies, and return their unpacked size."""
    origins, files = Origins(folder), _files()
    supervisor(origins)
    dependencies: list[str] = []
    written = 0
    while written < total_bytes:
        ident, content = f"core/part{len(dependencies)}/1.0.0/20261101000000", io.BytesIO()
        with tarfile.open(fileobj=content, mode="w", format=tarfile.GNU_FORMAT) as tar:
            target = tarfile.TarInfo(f"hab/pkgs/{ident}/TARGET")
            target.size = len(b"x86_64-linux")
            tar.addfile(target, io.BytesIO(b"x86_64-linux"))
            while content.tell() < min(_PACKAGE_BYTES, total_bytes - written):
                file = next(files, None) or sys.exit("this machine has too few files; lower --megabytes")
                tar.add(file, f"hab/pkgs/{ident}{file}")
        origins.signed_compressed(ident, lzma.compress(content.getvalue(), filters=_XZ))
        dependencies.append(ident)
        written += content.tell()
    origins.package(_SERVICE, SERVICE, *dependencies)
    return written


def _files() -> Iterator[Path]:
    for source in _SOURCES:
        for file in sorted(Path(source).rglob("*")):
            if not file.is_symlink() and file.is_file() and os.access(file, os.R_OK):
                yield file


def _row(name: str, runs: Sequence[Measurement], archive: Path | None) -> str:
    seconds = sorted(run.seconds for run in runs)
    size = f"{archive.stat().st_size / 1e6:.1f}" if archive else ""
    return (
        f"| {name} | {statistics.median(seconds):.1f} ({seconds[0]:.1f} to {seconds[-1]:.1f}) "
        f"| {statistics.median(run.cpu_seconds for run in runs):.1f} | {size} "
        f"| {max(run.peak_bytes for run in runs) / 1e6:.0f} |"
    )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--megabytes", type=int, default=1000, help="the unpacked size of the packages")
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--storage-driver", default="overlay", help="buildah's driver; vfs works without privileges")
    arguments = parser.parse_args()
    if missing := [program for program in ("buildah", "time", "xz") if not shutil.which(program)]:
        sys.exit(f"install {', '.join(missing)}")
    with tempfile.TemporaryDirectory() as name:
        packages, scratch, ours, theirs = (Path(name, part) for part in ("packages", "scratch", "a.tar", "b.tar"))
        packages.mkdir()
        size = write_packages(packages, arguments.megabytes * 1_000_000)
        os.environ["XDG_CACHE_HOME"] = str(scratch)
        program = Path(sys.executable).with_name("habitat-webhook")
        runs = []
        for _ in range(arguments.runs):  # Alternate the tools, so that other load affects both.
            (scratch / "root").mkdir(parents=True)
            image = measure(program, "image", _SERVICE, "--from", packages, "--offline", "--output", ours)
            unpack = measure("bash", "-c", _UNPACK, "-", packages, scratch / "root")
            buildah = measure("bash", "-c", _BUILDAH, "-", arguments.storage_driver, scratch, scratch / "root", theirs)
            runs.append((image, unpack, buildah))
            shutil.rmtree(scratch)
        print(f"{size / 1e6:.0f} MB of packages, {os.cpu_count()} processors, {arguments.runs} runs\n")
        print("| | seconds, median (range) | CPU seconds | archive, MB | peak memory, MB |\n|---|---|---|---|---|")
        print(_row("`habitat-webhook image`", [run[0] for run in runs], ours))
        print(_row("`buildah copy` and `commit`", [run[2] for run in runs], theirs))
        print(_row("`xz` and `tar`, which buildah needs first", [run[1] for run in runs], None))


if __name__ == "__main__":
    main()
