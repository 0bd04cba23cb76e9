"""Write the versions of Python from the classifiers of pyproject.toml into each file that names them."""

import json
import re
from pathlib import Path

_CLASSIFIER = re.compile(r'"Programming Language :: Python :: (3\.\d+)"')
_PAGES = ("README.md", "CONTRIBUTING.md", "docs/install.md", "docs/quick-start.md")


def expected_texts(root: Path) -> dict[Path, str]:
    """Return the text that each file should have. Raises ValueError for a file that no longer names the versions."""
    versions = _CLASSIFIER.findall((root / "pyproject.toml").read_text())
    oldest, newest = versions[0], versions[-1]
    replacements = dict.fromkeys(_PAGES, (r"(?<=Python )3\.\d+ to 3\.\d+", f"{oldest} to {newest}")) | {
        "pyproject.toml": (r'(?<=requires-python = ">=)[\d.]+', oldest),
        ".github/workflows/matrices.yaml": (r"(?<= python: )\[.*\]", json.dumps(versions)),
    }
    texts = {}
    for name, (pattern, replacement) in replacements.items():
        texts[root / name], count = re.subn(pattern, replacement, (root / name).read_text())
        if not count:
            raise ValueError(f"{name} has no match for {pattern}: restore it, or change tools/docs/pythons.py")
    return texts
