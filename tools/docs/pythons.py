"""Write the version in .python-version into each file that cannot read it from there."""

import re
from pathlib import Path

_FILES = (
    "pyproject.toml",
    "Dockerfile",
    "README.md",
    "CONTRIBUTING.md",
    "deploy/workflows/follow-a-channel.yaml",
    "docs/install.md",
    "docs/quick-start.md",
)
_VERSION = re.compile(r"""([Pp]ython(?:|:| | :: | = ">=|-version: "))3\.\d+""")


def expected_texts(root: Path) -> dict[Path, str]:
    """Return the text that each file should have. Raises ValueError for a file that no longer names the version."""
    version = (root / ".python-version").read_text().strip()
    texts = {}
    for name in _FILES:
        texts[root / name], count = _VERSION.subn(rf"\g<1>{version}", (root / name).read_text())
        if not count:
            raise ValueError(f"{name} names no version of Python: restore it, or change tools/docs/pythons.py")
    return texts
