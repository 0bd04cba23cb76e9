"""Manage the cache folder, which holds downloaded packages and the layers of builds in progress."""

import contextlib
import os
import shutil
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

_ABANDONED_AFTER_SECONDS = 24 * 3600
"""Temporary files of this age are assumed to belong to a process that was killed."""


def user_cache() -> Path:
    """Return the user's cache folder. Raises RuntimeError if the user has no home folder."""
    return Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "habitat-webhook"


@contextlib.contextmanager
def temporary_layer_directory(cache: Path) -> Iterator[Path]:
    """Create a temporary folder for layers inside the cache, because the system's one can be backed by memory."""
    cache.mkdir(mode=0o700, parents=True, exist_ok=True)
    remove_unfinished(cache, _ABANDONED_AFTER_SECONDS)
    with tempfile.TemporaryDirectory(prefix="layers-", dir=cache) as folder:
        yield Path(folder)


def remove_unfinished(cache: Path, min_age_seconds: float = 0.0) -> None:
    """Remove the layers and partial downloads that killed processes have left behind."""
    for leftover in (*cache.glob("layers-*"), *cache.glob("*/*.part")):
        with contextlib.suppress(OSError):
            if time.time() - leftover.stat().st_mtime < min_age_seconds:
                continue
            if leftover.is_dir():
                shutil.rmtree(leftover)
            else:
                leftover.unlink()


def evict_oldest_packages(cache: Path, max_bytes: int) -> None:
    """Remove the oldest packages until the remaining ones fit into `max_bytes`."""
    packages = sorted((file.stat().st_mtime, file.stat().st_size, file) for file in cache.glob("*/*.hart"))
    total = sum(size for _, size, _ in packages)
    for _, size, file in packages:
        if total <= max_bytes:
            return
        file.unlink()
        total -= size
