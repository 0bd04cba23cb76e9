"""Compile programs from their Go modules, once per user, version, flags and platform."""

import platform
import re
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

from testbed.controlplane.cache import ProgramError, content_key, make_once
from testbed.controlplane.processes import run_leashed
from testbed.controlplane.progress import Progress
from testbed.controlplane.toolchain import find_toolchain, required_version

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence
    from typing import TextIO

MODULES = Path(__file__).parent / "modules"

_STRIP_FLAG = "-ldflags=-s -w"
# Third-party programs are compiled once and run only briefly. Without inlining, they compile in a third less time.
_FAST_BUILD_FLAG = "-gcflags=all=-l -c=1"
# The compiler collects garbage only when it reaches the memory limit, which saves another sixth.
_COMPILER_ENVIRONMENT = {"GOGC": "off", "GOMEMLIMIT": "2GiB", "GOMAXPROCS": ""}


@dataclass(frozen=True, slots=True)
class Module:
    """A Go module below MODULES. `packages` has the package of each program by name, and `tags` has build tags."""

    name: str
    packages: Mapping[str, str]
    tags: str = ""


# These programs share one module, so that their common packages are compiled once.
CONTROL_PLANE = Module(
    "controlplane",
    {
        "etcd": "go.etcd.io/etcd/server/v3",
        "kubectl": "k8s.io/kubernetes/cmd/kubectl",
        "kube-apiserver": "k8s.io/kubernetes/cmd/kube-apiserver",
        "kube-controller-manager": "k8s.io/kubernetes/cmd/kube-controller-manager",
        "kube-scheduler": "k8s.io/kubernetes/cmd/kube-scheduler",
    },
)
NODE = Module(CONTROL_PLANE.name, {name: f"k8s.io/kubernetes/cmd/{name}" for name in ("kubelet", "kube-proxy")})
HELM = Module("helm", {"helm": "helm.sh/helm/v4/cmd/helm"})
# The tag omits service discovery, whose clients for every cloud would take most of the build time.
PROMTOOL = Module("promtool", {"promtool": "github.com/prometheus/prometheus/cmd/promtool"}, tags="remove_all_sd")


def kubernetes_source() -> str:
    """Return the version that modules/controlplane builds, such as `v1.37.0`."""
    go_mod = (MODULES / CONTROL_PLANE.name / "go.mod").read_text()
    match = re.search(r"^\s*k8s\.io/kubernetes (v\S+)", go_mod, re.MULTILINE)
    if match is None:
        raise ProgramError("testbed/controlplane/modules/controlplane/go.mod does not require k8s.io/kubernetes")
    return match[1]


def build_programs(names: Sequence[str], *, stream: TextIO | None = None) -> dict[str, Path]:
    """Compile programs of the modules above, and return their paths by name. Raises ProgramError."""
    programs: dict[str, Path] = {}
    for module in (CONTROL_PLANE, NODE, HELM, PROMTOOL):
        packages = {name: package for name, package in module.packages.items() if name in names}
        if packages:
            programs |= _build_module(module, packages, stream)
    return programs


def build_go(module: Path, output_name: str, *, package: str = ".", stream: TextIO | None = None) -> Path:
    """Compile a Go program of this repository, whose go.mod is in the folder `module`. Raises ProgramError.

    The result is cached until a source file of the module, go.mod, or go.sum changes.
    """
    if not (module / "go.mod").is_file():
        raise ProgramError(f"{module} has no go.mod; create one with `go mod init`")
    sources = sorted(path for path in module.rglob("*") if path.suffix in {".go", ".s", ".mod", ".sum"})
    names = [str(path.relative_to(module)) for path in sources]
    key = content_key([package, _STRIP_FLAG, *_platform(), *names], sources)
    return _build(f"{output_name}-{key}", {output_name: package}, module, [_STRIP_FLAG], stream)[output_name]


def _build_module(module: Module, packages: Mapping[str, str], stream: TextIO | None) -> dict[str, Path]:
    directory = MODULES / module.name
    # Without the stamp, the API server reports the version v0.0.0, which clients refuse or misread.
    is_kubernetes = module.name == CONTROL_PLANE.name
    stamp = f" -X k8s.io/component-base/version.gitVersion={kubernetes_source()}" if is_kubernetes else ""
    flags = [_STRIP_FLAG + stamp, _FAST_BUILD_FLAG, f"-tags={module.tags}"]
    key = content_key([*flags, *_platform(), *packages], [directory / "go.mod", directory / "go.sum"])
    return _build(f"{module.name}-{key}", packages, directory, flags, stream)


def _platform() -> tuple[str, str]:
    return platform.system(), platform.machine()


def _build(
    name: str, packages: Mapping[str, str], directory: Path, flags: Sequence[str], stream: TextIO | None
) -> dict[str, Path]:
    """Compile `packages` with one command into the cache folder `name`."""
    label = f"compiling {', '.join(packages)}"

    def build(folder: Path) -> None:
        toolchain = find_toolchain(required_version(directory / "go.mod"), stream=stream)
        command = [str(toolchain.go), "build", "-trimpath", *flags, "-o", f"{folder}/", *packages.values()]
        with Progress(label, stream) as progress:
            _compile(command, directory, toolchain.environment() | _COMPILER_ENVIRONMENT, progress)
        for program, package in packages.items():
            (folder / _binary_name(package, directory)).rename(folder / program)

    folder = make_once(name, build, label=label, stream=stream)
    return {program: folder / program for program in packages}


def _binary_name(package: str, directory: Path) -> str:
    """Return the name that `go build` gives to a program: the last path segment that is not a major version."""
    if package == ".":
        package = (directory / "go.mod").read_text().split()[1]
    return re.sub(r"/v\d+$", "", package).rpartition("/")[2]


def _compile(command: list[str], directory: Path, environment: Mapping[str, str], progress: Progress) -> None:
    code, output = run_leashed(command, progress=progress, cwd=directory, environment=environment)
    if code != 0:
        raise ProgramError(
            f"{progress.label} failed in {directory} with exit code {code}:\n{output}\n"
            f"The command was: {' '.join(command)}\n"
            f"Modules come through GOPROXY; Kubernetes needs about 6 GB of disk below `go env GOCACHE GOMODCACHE`"
        )
