"""Find the package that `hab pkg build` has produced.

A build writes its .hart file and a report, `last_build.env`, into the `results` folder. It creates `pre_build.env` when
it starts, and removes that file when it succeeds (habitat-sh/habitat,
components/plan-build/bin/hab-plan-build-linux.sh).
"""

import re
from dataclasses import dataclass
from pathlib import Path

from webhook.common.manifests.encoding import read_text
from webhook.common.text import list_names, quote_value
from webhook.packages.images.habitat.defaults import TARGETS
from webhook.packages.images.habitat.errors import PackageError
from webhook.packages.images.habitat.hart import Hart
from webhook.packages.images.habitat.ident import Ident

_REPORT = "last_build.env"
_RELEASE = re.compile(r"-([0-9]{14})-")
_ARTIFACT = re.compile(r"""^[ \t]*(?:export[ \t]+)?pkg_artifact=["']?([^"'\s]+)""", re.MULTILINE)


@dataclass(frozen=True, slots=True)
class LocalBuild:
    """A package in a local file."""

    file: Path
    ident: Ident
    target: str
    """The platform in the file name, or "" if the name does not include one."""

    warning: str = ""
    """A warning for the user, or ""."""


def is_build_output(path: Path) -> bool:
    """Return whether a path is definitely build output, even if it also looks like a package name."""
    return (path / _REPORT).is_file() or (path.is_file() and path.suffix in {".hart", ".env"})


def find_build(path: Path) -> LocalBuild:
    """Return the build for a .hart file, a `results` folder, or a build report. Raises PackageError and OSError."""
    if (path / "results").is_dir() and not (path / _REPORT).is_file():
        path /= "results"
    warning = ""
    if path.is_dir():
        path, warning = (path / _REPORT, "") if (path / _REPORT).is_file() else _latest_build_in(path)
    file = path
    if path.suffix in {".env", ".ps1"}:
        file = _reported_artifact(path)
        if path.with_name("pre_build.env").exists():
            warning = f"a later build in {path.parent} has failed or is still running; using the previous build"
    if file.name.endswith("-windows.hart"):
        raise PackageError(f"{file} is a package for Windows, and the webhook supports only Linux")
    target = next((target for target in TARGETS if file.name.endswith(f"-{target}.hart")), "")
    return LocalBuild(file, Hart.open(file).ident(), target, warning)


def _reported_artifact(report: Path) -> Path:
    if report.suffix == ".ps1":
        raise PackageError(f"{report} describes a build for Windows, and the webhook supports only Linux")
    names = _ARTIFACT.findall(read_text(report))
    if not names:
        raise PackageError(f"{report} has no line pkg_artifact=FILE; run `hab pkg build`, or name the .hart file")
    file = report.parent / Path(names[-1]).name
    if not file.is_file():
        raise PackageError(
            f"{report} names {quote_value(file.name)}, which is not in its folder; run `hab pkg build` again"
        )
    return file


def _latest_build_in(folder: Path) -> tuple[Path, str]:
    """Return the latest build in a folder that has no report, and a warning. All builds must be of one package."""
    builds, damaged = [], {}
    for file in sorted(folder.glob("*.hart")):
        try:
            builds.append((Hart.open(file).ident(), file))
        except PackageError as error:
            damaged[file] = error
    builds.sort(key=lambda pair: pair[0].release)
    for file, cause in damaged.items():
        release = _RELEASE.search(file.name)
        if not (builds and release and release[1] < builds[-1][0].release):
            raise cause  # It may be the latest build.
    packages = sorted({str(ident.package) for ident, _ in builds})
    if not packages:
        raise PackageError(f"{folder} has neither {_REPORT} nor a .hart file; run `hab pkg build` first")
    if len(packages) > 1:
        raise PackageError(
            f"{folder} has no {_REPORT}, and several packages: {list_names(packages)}; name one .hart file"
        )
    names = list_names([file.name for file in damaged])
    return builds[-1][1], f"{names} cannot be read, so a later build in {folder} is used" if damaged else ""
