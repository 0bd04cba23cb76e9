"""Locate the programs that tests start. Prefer the user's own, then prebuilt ones, and compile the rest."""

import os
from pathlib import Path
from typing import TYPE_CHECKING

from testbed.controlplane.build import CONTROL_PLANE, build_programs, kubernetes_source
from testbed.controlplane.cache import ProgramError
from testbed.controlplane.packages import OLDER_HELM, PER_RELEASE, install_programs, locked_packages
from testbed.controlplane.packages import PROGRAMS as PACKAGED

if TYPE_CHECKING:
    from collections.abc import Sequence
    from typing import TextIO

ASSETS_VARIABLE = "KUBEBUILDER_ASSETS"
RELEASE_VARIABLE = "KUBERNETES"
PROGRAMS = tuple(CONTROL_PLANE.packages)
# envtest ships these programs in a KUBEBUILDER_ASSETS folder. The others are also taken from there if they exist.
ASSETS = frozenset({"etcd", "kube-apiserver", "kubectl"})


def kubernetes_version() -> str:
    """Return the version of the release that $KUBERNETES selects, such as `v1.34.3` for `1.34`.

    The default is the newest prebuilt release. Raises ProgramError for an unknown release.
    """
    packaged = [f"v{package.version}" for package in locked_packages() if package.name == "kubernetes-server"]
    versions = {version.rpartition(".")[0].removeprefix("v"): version for version in [kubernetes_source(), *packaged]}
    chosen = os.environ.get(RELEASE_VARIABLE) or list(versions)[-1]
    if chosen not in versions:
        raise ProgramError(f"{RELEASE_VARIABLE}={chosen} is not one of {', '.join(sorted(versions))}")
    return versions[chosen]


def ensure_binaries(*, stream: TextIO | None = None) -> dict[str, Path]:
    """Return the path of every program of the control plane by name; download or compile those that are missing.

    Programs of the folder $KUBEBUILDER_ASSETS are preferred, whatever their version. Progress goes to `stream`
    (standard error when None). Raises ProgramError.
    """
    provided = _from_assets(os.environ.get(ASSETS_VARIABLE, ""))
    return provided | _ensure([name for name in PROGRAMS if name not in provided], stream)


def ensure_program(name: str, *, stream: TextIO | None = None) -> Path:
    """Return the path of `helm`, `promtool` or a program of the control plane; see ensure_binaries."""
    return _ensure([name], stream)[name]


def ensure_older_helm() -> Path | None:
    """Return the path of Helm 3, or None on a machine without prebuilt programs. Raises ProgramError."""
    package = next((package for package in locked_packages() if OLDER_HELM in package.file), None)
    return install_programs({"helm": package})["helm"] if package else None


def ensure_node_binaries(*, stream: TextIO | None = None) -> dict[str, Path]:
    """Return the paths of kubelet, kube-proxy, and CoreDNS, which is only available prebuilt. Raises ProgramError."""
    names = (*PACKAGED["kubernetes-node"], *PACKAGED["coredns"])
    programs = _ensure(names, stream)
    if missing := [name for name in names if name not in programs]:
        raise ProgramError(
            f"{' and '.join(missing)} cannot be downloaded for this machine; "
            "use Linux on x86-64, or pass KUBECONFIG=FILE"
        )
    return programs


def _from_assets(folder: str) -> dict[str, Path]:
    """Return the programs of a KUBEBUILDER_ASSETS folder ("" for none)."""
    if not folder:
        return {}
    candidates = {name: Path(folder).absolute() / name for name in PROGRAMS}
    provided = {name: path for name, path in candidates.items() if os.access(path, os.X_OK) and path.is_file()}
    if not provided:
        raise ProgramError(
            f"{ASSETS_VARIABLE}={folder} holds none of {', '.join(sorted(ASSETS))}; point it at a folder with these "
            f"programs, or unset it to have them installed"
        )
    return provided


def _ensure(names: Sequence[str], stream: TextIO | None) -> dict[str, Path]:
    kubernetes = kubernetes_version().removeprefix("v")
    packaged = {
        program: package
        for package in locked_packages()
        if package.name not in PER_RELEASE or package.version == kubernetes
        if OLDER_HELM not in package.file
        for program in PACKAGED[package.name]
        if program in names
    }
    installed = install_programs(packaged, stream=stream)
    return installed | build_programs([name for name in names if name not in packaged], stream=stream)
