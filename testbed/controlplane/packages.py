"""Install the prebuilt programs that conda-forge.lock names.

`python -m testbed.controlplane.packages` updates that file to the newest packages.
"""

import os
import platform
import shutil
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

from testbed.controlplane.cache import ProgramError, content_key, make_once
from testbed.controlplane.processes import run_leashed
from testbed.controlplane.progress import Progress
from testbed.controlplane.pypi import install_tool

if TYPE_CHECKING:
    from collections.abc import Mapping
    from typing import TextIO

HERE = Path(__file__).parent
CONDA = HERE / "conda.py"
LOCK = HERE / "conda-forge.lock"
MACHINE = ("Linux", "x86_64", "glibc")
"""The only platform for which conda-forge has Kubernetes. Its name there is linux-64."""
PROGRAMS = {
    "kubernetes-server": ("kube-apiserver", "kube-controller-manager", "kube-scheduler"),
    "kubernetes-client": ("kubectl",),
    "kubernetes-node": ("kubelet", "kube-proxy"),
    "etcd": ("etcd",),
    "kubernetes-helm": ("helm",),
    "coredns": ("coredns",),
    "argocd-cli": ("argocd",),
}
PER_RELEASE = ("kubernetes-server", "kubernetes-client", "kubernetes-node")
"""The packages that are locked once for each of RELEASES."""
RELEASES = ("1.30", "1.34")
"""The oldest Kubernetes release that the product supports, and the newest that conda-forge has."""
OLDER_HELM = "kubernetes-helm-3."
"""The start of the file of a second Helm, with which some tests of the chart run, too."""


@dataclass(frozen=True, slots=True, order=True)
class Package:
    """A line of conda-forge.lock."""

    sha256: str
    file: str

    @property
    def name(self) -> str:
        return Path(self.file).name.rsplit("-", 2)[0]

    @property
    def version(self) -> str:
        return self.file.rsplit("-", 2)[1]


def locked_packages() -> list[Package]:
    """Return the packages for this machine, or an empty list if its programs must be compiled."""
    if (platform.system(), platform.machine(), platform.libc_ver()[0]) != MACHINE:
        return []
    return read_lock(LOCK)


def read_lock(lock: Path) -> list[Package]:
    return [Package(*line.split()) for line in lock.read_text().splitlines() if not line.startswith("#")]


def unpack(packages: list[Package], folder: Path, *, label: str, stream: TextIO | None = None) -> dict[Package, Path]:
    """Download the packages, and return the subfolder with the files of each. Raises ProgramError."""
    environment = os.environ | {"PYTHONPATH": str(install_tool("py-rattler", stream=stream))}
    command = [sys.executable, "-P", str(CONDA), "install", str(folder)]
    command += [word for package in packages for word in (package.sha256, package.file)]
    with Progress(label, stream) as progress:
        code, output = run_leashed(command, progress=progress, environment=environment)
    if code != 0:
        raise ProgramError(
            f"{label} from the conda channel conda-forge failed:\n{output}\n"
            "Check the network, and the variable HTTPS_PROXY if you have a proxy. "
            "testbed/controlplane/README.md says how to use a mirror, or programs of your own"
        )
    return {package: folder / Path(package.file).name for package in packages}


def install_programs(programs: Mapping[str, Package], *, stream: TextIO | None = None) -> dict[str, Path]:
    """Return the path of each program; download the packages once. Raises ProgramError."""
    if not programs:
        return {}
    packages = sorted(set(programs.values()))
    label = "installing " + ", ".join(sorted(f"{package.name} {package.version}" for package in packages))

    def install(folder: Path) -> None:
        unpacked = unpack(packages, folder, label=label, stream=stream)
        for program, package in programs.items():
            (unpacked[package] / "bin" / program).rename(folder / program)
        for rest in unpacked.values():
            shutil.rmtree(rest)

    key = content_key([*programs, *(package.sha256 for package in packages)])
    folder = make_once(f"packages-{key}", install, label=label, stream=stream)
    return {program: folder / program for program in programs}


def query(*arguments: str) -> list[Package]:
    """Return the packages that conda.py prints for these arguments."""
    environment = os.environ | {"PYTHONPATH": str(install_tool("py-rattler"))}
    output = subprocess.check_output([sys.executable, "-P", CONDA, *arguments], env=environment, text=True)
    return [Package(*line.split()) for line in output.splitlines()]


def write_lock(lock: Path, packages: list[Package]) -> None:
    lines = "".join(f"{package.sha256}  {package.file}\n" for package in packages)
    lock.write_text(f"# Made by `make lock UPGRADE=1`: packages of the conda channel conda-forge\n{lines}")


def main() -> None:
    specs = [f"{name} {release}.*" for release in RELEASES for name in PER_RELEASE]
    specs += [name for name in PROGRAMS if name not in PER_RELEASE]
    specs.append("kubernetes-helm 3.*")
    write_lock(LOCK, query("lock", "linux-64", *specs))


if __name__ == "__main__":
    main()
