"""Read and write golden files. Each case has a folder, and an empty result has no file."""

from collections.abc import Iterable, Mapping
from pathlib import Path


def recorded(folder: Path, names: Iterable[str]) -> dict[str, str]:
    """Return the recorded texts by file name."""
    return {name: path.read_text() for name in names if (path := folder / name).exists()}


def update(folder: Path, names: Iterable[str], results: Mapping[str, str]) -> None:
    """Replace the recorded texts, and create the folder if it is missing."""
    folder.mkdir(exist_ok=True)
    for name in names:
        path = folder / name
        if name in results:
            path.write_text(results[name])
        else:
            path.unlink(missing_ok=True)
