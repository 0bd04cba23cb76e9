"""Identify the commit that this program was built from, and the image of its release. setup.py also uses this."""

import re
import subprocess
from functools import cache
from pathlib import Path

COMMIT_FILE = Path(__file__).with_name("commit")
"""Contains the commit. setup.py writes this file into wheels, and a checkout does not have it."""

IMAGE_FILE = COMMIT_FILE.with_name("image")
"""Contains the image and its digest in the wheel of a release. In other wheels, setup.py leaves it empty."""

_DIRTY = "-dirty"


@cache
def commit() -> str:
    """Return the abbreviated commit, or "" if it is unknown. "-dirty" is appended if there are uncommitted changes."""
    if COMMIT_FILE.exists():
        return COMMIT_FILE.read_text("ascii")
    checkout = COMMIT_FILE.parents[3]
    if not (checkout / ".git").exists():  # A repository in a parent directory belongs to another project.
        return ""
    command = ["git", "-C", str(checkout), "describe", "--always", f"--dirty={_DIRTY}", "--abbrev=40", "--exclude=*"]
    try:
        return abbreviate_revision(
            subprocess.run(command, capture_output=True, encoding="ascii", errors="replace", check=True).stdout.strip()
        )
    except OSError, subprocess.CalledProcessError:
        return ""


def abbreviate_revision(revision: str) -> str:
    """Return the first 12 digits of a commit hash with its "-dirty" suffix, or "" for any other text."""
    match = re.fullmatch(f"([0-9a-f]{{12}})[0-9a-f]{{28}}({_DIRTY})?", revision)
    return "".join(match.groups("")) if match else ""


def is_same_build(other: str) -> bool:
    """Return whether another program's commit proves that it was built from the same source as this one."""
    return other == commit() != "" and not other.endswith(_DIRTY)


def released_image() -> str:
    """Return the published image that belongs to this build, or "" if it was built from source.

    The version does not tell: a checkout has the number of a release before any image of it is published.
    """
    return IMAGE_FILE.read_text("ascii") if IMAGE_FILE.exists() else ""


def version_text(version: str, revision: str) -> str:
    """Return a text such as "0.2.0 (3f2a9c1b7d40)"."""
    return f"{version} ({revision})" if revision else version
