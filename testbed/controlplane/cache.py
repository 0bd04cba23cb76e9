"""Cache downloaded and compiled programs outside the checkout, in one folder per user."""

import hashlib
import os
import shutil
from pathlib import Path
from typing import TYPE_CHECKING

from testbed.controlplane.locks import exclusive
from testbed.controlplane.progress import Progress

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable
    from typing import TextIO

KEY_DIGITS = 16
GUARD_VARIABLE = "HABITAT_TESTS_PROGRAMS"
"""Set to "none" while a test of `make test` runs, because those tests must need neither a cluster nor a compiler."""


class ProgramError(RuntimeError):
    """A program could not be found, downloaded or compiled; the message says why, and what to do."""


def cache_root() -> Path:
    """Return ${XDG_CACHE_HOME:-~/.cache}/habitat-webhook/programs, and create it if it is missing.

    A relative XDG_CACHE_HOME is ignored, as the XDG base directory specification requires.
    """
    configured = Path(os.environ.get("XDG_CACHE_HOME", ""))
    base = configured if configured.is_absolute() else Path.home() / ".cache"
    root = base / "habitat-webhook" / "programs"
    root.mkdir(parents=True, exist_ok=True)
    return root


def content_key(settings: Iterable[str], files: Iterable[Path] = ()) -> str:
    """Return a short digest of settings, of the files' names and of their content."""
    digest = hashlib.sha256()
    for setting in settings:
        digest.update(f"setting {len(setting)} {setting}\n".encode())
    for file in files:
        content = file.read_bytes()
        digest.update(f"file {file.name} {len(content)}\n".encode() + content)
    return digest.hexdigest()[:KEY_DIGITS]


def make_once(name: str, make: Callable[[Path], None], *, label: str, stream: TextIO | None = None) -> Path:
    """Return the cache folder `name`. If it is missing, `make` fills it first.

    If several processes call this at once, one of them fills the folder and the others wait.
    """
    if os.environ.get(GUARD_VARIABLE) == "none":
        raise ProgramError(f"{label}: a test that needs a program must use the fixture `programs`")
    folder = cache_root() / name
    if folder.exists():
        return folder
    with exclusive(folder.with_name(f"{name}.lock"), Progress(f"waiting for another run that is {label}", stream)):
        if not folder.exists():
            unfinished = folder.with_name(f"{name}.part")
            shutil.rmtree(unfinished, ignore_errors=True)
            unfinished.mkdir()
            make(unfinished)
            unfinished.rename(folder)
    return folder
