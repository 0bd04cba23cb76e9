"""Keep the version and the repository the same in all files that name them."""

import re
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
DECLARING_FILE = "webhook/__init__.py"
CHART = "deploy/chart/Chart.yaml"
_TAG = r"(?<=habitat-webhook:)\d+\.\d+\.\d+(?:-dev)?"
VERSION_PATTERNS = {
    DECLARING_FILE: r'(?<=^__version__ = ")[^"]+',
    CHART: r'(?:(?<=^version: )|(?<=^appVersion: "))[^"\n]+',
    "deploy/install.yaml": _TAG,
    "docs/quick-start.md": _TAG,
}
"""The pattern that finds the version in each file."""

REPOSITORY = re.compile(r'(?<=^REPOSITORY = "https://github.com/)[^"]+', re.MULTILINE)
_HOME = re.compile(r"(?<=^home: https://github.com/).+", re.MULTILINE)
_FILES_WITH_LINKS = (
    "pyproject.toml",
    "docs/limits.md",
    "webhook/**/*.py",
    "deploy/**/*.yaml",
    "deploy/**/*.json",
    "tests/**/*.txt",
)


class ReleaseError(ValueError):
    """The release cannot be made; the message says what to change."""


def to_semver(version: str) -> str:
    """Return a Python version as Helm and image tags write it, such as 0.2.0-dev for 0.2.0.dev0."""
    return version.replace(".dev0", "-dev")


def sync_version(root: Path = ROOT) -> None:
    """Write the declared version and repository into all other files. `make install-yaml` calls this."""
    declared = (root / DECLARING_FILE).read_text()
    version = re.findall(VERSION_PATTERNS[DECLARING_FILE], declared, re.MULTILINE)[0]
    for file, pattern in VERSION_PATTERNS.items():
        if file != DECLARING_FILE:
            text = (root / file).read_text()
            (root / file).write_text(re.sub(pattern, to_semver(version), text, flags=re.MULTILINE))
    [old], [new] = _HOME.findall((root / CHART).read_text()), REPOSITORY.findall(declared)
    if old != new:
        _rewrite_links(old, new, root)


def _rewrite_links(old: str, new: str, root: Path) -> None:
    """Replace one repository, such as acme/habitat-webhook, with another in all links."""
    link = re.compile(rf"(?<=github\.com/){re.escape(old)}\b|(?<=githubusercontent\.com/){re.escape(old)}\b")
    for file in (file for pattern in _FILES_WITH_LINKS for file in root.glob(pattern)):
        text = file.read_text()
        if link.search(text):
            file.write_text(link.sub(new, text))


def check_version(version: str, source: str, root: Path = ROOT) -> None:
    """Raise a ReleaseError that lists every file with another version or repository."""
    problems = []
    [declared] = REPOSITORY.findall((root / DECLARING_FILE).read_text())
    if declared.lower() != source.lower().removeprefix("https://github.com/"):
        problems.append(
            f"{DECLARING_FILE} has the repository https://github.com/{declared} instead of {source}, so links would "
            "lead there: change it, and run make install-yaml docs"
        )
    for file, pattern in VERSION_PATTERNS.items():
        versions = set(re.findall(pattern, (root / file).read_text(), re.MULTILINE))
        if set(map(to_semver, versions)) != {to_semver(version)}:
            problems.append(f"{file} has version {' and '.join(sorted(versions)) or 'unknown'} instead of {version}")
    try:
        changelog_section(version, root)
    except ReleaseError as error:
        problems.append(str(error))
    if problems:
        raise ReleaseError("\n".join([*problems, "CONTRIBUTING.md lists what to change before a tag."]))


def changelog_section(version: str, root: Path = ROOT) -> str:
    """Return the version's section of CHANGELOG.md, [Unreleased] for a development version. Raises ReleaseError."""
    heading = "[Unreleased]" if "dev" in version else f"[{version}] - YYYY-MM-DD"
    pattern = re.escape(heading).replace("YYYY\\-MM\\-DD", r"\d{4}-\d\d-\d\d")
    section = re.search(
        rf"^## {pattern}\n(.*?)(?=^## |\Z)", (root / "CHANGELOG.md").read_text(), re.MULTILINE | re.DOTALL
    )
    if section is None or not section[1].strip():
        raise ReleaseError(f"CHANGELOG.md has no section with text under `## {heading}`")
    return section[1].strip()
