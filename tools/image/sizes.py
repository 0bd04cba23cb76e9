"""Report how much each package adds to the image, and how much dropping a direct dependency would save."""

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from importlib.metadata import Distribution, distributions
from importlib.util import cache_from_source
from pathlib import Path

PROJECT = "habitat-webhook"

_PINNED = re.compile(r"^([A-Za-z0-9._-]+)==\S+")
_VIA = re.compile(r"^    # (?:via)?\s*([A-Za-z0-9._-]+)?")


@dataclass(frozen=True, slots=True)
class PackageSize:
    """The size of a package in bytes, including its compiled files."""

    name: str
    size: int
    saved_if_dropped: int | None
    """Includes the packages that only this one needs. It is 0 if another package needs it, and None if we do not."""


def package_sizes(site: Path, lock: Path) -> list[PackageSize]:
    """Return the packages of a site-packages folder, largest first. The lock file provides their dependencies."""
    sizes = {normalize_name(distribution.name): _size(distribution) for distribution in distributions(path=[str(site)])}
    dependencies = _dependency_graph(lock)
    direct = dependencies[PROJECT]
    everything = _reachable(dependencies, PROJECT)

    def saved_if_dropped(name: str) -> int | None:
        if name not in direct:
            return None
        remaining = _reachable({**dependencies, PROJECT: direct - {name}}, PROJECT)
        return sum(sizes[dropped] for dropped in everything - remaining)

    return sorted(
        (PackageSize(name, size, saved_if_dropped(name)) for name, size in sizes.items()),
        key=lambda package: (-package.size, package.name),
    )


def site_packages(layer: Path) -> Path:
    """Return the site-packages folder in the unpacked application layer."""
    (folder,) = layer.glob("app/lib/python3*/site-packages")
    return folder


def markdown_table(packages: list[PackageSize]) -> str:
    """Return a table of the sizes in MB (10^6 bytes), with their total."""
    lines = ["| package | MB | MB saved without it |", "|---|---|---|"]
    for package in packages:
        saved = "" if package.saved_if_dropped is None else _mb(package.saved_if_dropped)
        lines.append(f"| {package.name} | {_mb(package.size)} | {saved} |")
    total = sum(package.size for package in packages)
    return "\n".join([*lines, f"| {len(packages)} packages | {_mb(total)} | |"])


def _dependency_graph(lock: Path) -> dict[str, set[str]]:
    """Return the dependencies of each package, from the `# via` comments that pip-compile writes."""
    dependencies: dict[str, set[str]] = {}
    name = ""
    for line in lock.read_text().splitlines():
        if pinned := _PINNED.match(line):
            name = normalize_name(pinned[1])
            dependencies.setdefault(name, set())
        elif name and (via := _VIA.match(line)) and via[1]:
            dependencies.setdefault(normalize_name(via[1]), set()).add(name)
    return dependencies


def _reachable(dependencies: Mapping[str, set[str]], start: str) -> set[str]:
    reached, pending = {start}, [start]
    while pending:
        new = dependencies.get(pending.pop(), set()) - reached
        reached |= new
        pending += new
    return reached


def _size(distribution: Distribution) -> int:
    return sum(path.stat().st_size for path in set(_files(distribution)) if path.is_file())


def _files(distribution: Distribution) -> Iterator[Path]:
    for entry in distribution.files or ():
        path = Path(str(entry.locate()))
        yield path
        if path.suffix == ".py":
            yield Path(cache_from_source(str(path), optimization=""))


def normalize_name(name: str) -> str:
    """Normalize the name of a package according to PEP 503."""
    return re.sub(r"[-_.]+", "-", name).lower()


def _mb(size: int) -> str:
    return f"{size / 1e6:.1f}"
