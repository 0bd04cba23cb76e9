"""Install the prebuilt programs that conda-forge.lock names.

`python -m testbed.controlplane.packages` updates that file to the newest packages.
"""

from __future__ import annotations

import itertools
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


@dataclass(frozen=True, slots=True)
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
    return [Package(*line.split()) for line in LOCK.read_text().splitlines() if not line.startswith("#")]


def install_programs(programs: Mapping[str, Package], *, stream: TextIO | None = None) -> dict[str, Path]:
    """Return the path of each program; download the packages once. Raises ProgramError."""
    if not programs:
        return {}
    packages = sorted({(package.sha256, package.file) for package in programs.values()})
    label = "installing " + ", ".join(sorted({f"{package.name} {package.version}" for package in programs.values()}))

    def install(folder: Path) -> None:
        environment = os.environ | {"PYTHONPATH": str(install_tool("py-rattler", stream=stream))}
        command = [sys.executable, "-P", str(CONDA), "install", str(folder), *itertools.chain(*packages)]
        with Progress(label, stream) as progress:
            code, output = run_leashed(command, progress=progress, environment=environment)
        if code != 0:
            raise ProgramError(
                f"{label} from the conda channel conda-forge failed:\n{output}\n"
                "Check the network, and the variable HTTPS_PROXY if you have a proxy. "
                "testbed/controlplane/README.md says how to use a mirror, or programs of your own"
            )
        for program, package in programs.items():
            (folder / Path(package.file).name / "bin" / program).rename(folder / program)
        for _, file in packages:
            shutil.rmtree(folder / Path(file).name)

    key = content_key([*programs, *(digest for digest, _ in packages)])
    folder = make_once(f"packages-{key}", install, label=label, stream=stream)
    return {program: folder / program for program in programs}


def main() -> None:
    specs = [f"{name} {release}.*" for release in RELEASES for name in PER_RELEASE]
    specs += [name for name in PROGRAMS if name not in PER_RELEASE]
    specs.append("kubernetes-helm 3.*")
    environment = os.environ | {"PYTHONPATH": str(install_tool("py-rattler"))}
    command = [sys.executable, "-P", CONDA, "lock", "linux-64", *specs]
    lines = subprocess.run(command, env=environment, check=True, stdout=subprocess.PIPE, text=True).stdout
    LOCK.write_text(f"# Made by `make lock UPGRADE=1`: packages of the conda channel conda-forge\n{lines}")


if __name__ == "__main__":
    main()
