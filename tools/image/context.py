"""List the build context: the files that .dockerignore does not exclude, by the rules of Docker's reference."""

import fnmatch
import os
from collections.abc import Iterator, Sequence
from pathlib import Path, PurePosixPath


def files(directory: Path) -> list[PurePosixPath]:
    """Return the sorted, relative paths of all files in the build context."""
    return sorted(_walk(directory))


def _walk(directory: Path) -> Iterator[PurePosixPath]:
    rules = _read_rules(directory / ".dockerignore")
    included_roots = {pattern[0] for includes, pattern in rules if includes}
    # Excluded top-level folders, such as .git and .venv, are large. Skip them unless a `!` rule starts with their name.
    for root, folders, names in os.walk(directory):
        relative = PurePosixPath(Path(root).relative_to(directory))
        if not relative.parts:
            folders[:] = [
                name for name in folders if name in included_roots or not _is_excluded(PurePosixPath(name), rules)
            ]
        yield from (relative / name for name in names if not _is_excluded(relative / name, rules))


def _read_rules(path: Path) -> list[tuple[bool, tuple[str, ...]]]:
    """Return, for each rule, whether it includes files again (`!`), and the segments of its pattern."""
    lines = [line.strip() for line in path.read_text().splitlines()]
    rules = [line for line in lines if line and not line.startswith("#")]
    return [(rule.startswith("!"), tuple(rule.removeprefix("!").strip("/").split("/"))) for rule in rules]


def _is_excluded(path: PurePosixPath, rules: Sequence[tuple[bool, tuple[str, ...]]]) -> bool:
    """Return the verdict of the last rule that matches the path or a folder above it."""
    excluded = False
    for includes, pattern in rules:
        ancestors = (path.parts[:length] for length in range(1, len(path.parts) + 1))
        if any(_matches(parts, pattern) for parts in ancestors):
            excluded = not includes
    return excluded


def _matches(parts: Sequence[str], pattern: Sequence[str]) -> bool:
    if not pattern:
        return not parts
    if pattern[0] == "**":
        return any(_matches(parts[skipped:], pattern[1:]) for skipped in range(len(parts) + 1))
    return bool(parts) and fnmatch.fnmatchcase(parts[0], pattern[0]) and _matches(parts[1:], pattern[1:])
