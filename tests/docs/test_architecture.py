"""Check that the architecture page lists the current packages and layers, and names files that exist."""

import re

from testbed import ROOT
from tools.docs.architecture_page import PAGE, page


def test_table_of_packages_is_current() -> None:
    assert PAGE.read_text() == page(), "docs/architecture.md is stale: run make docs"


def test_every_path_on_the_page_exists() -> None:
    contributing = (ROOT / "CONTRIBUTING.md").read_text()
    leadership = (ROOT / "webhook" / "rings" / "leaders" / "README.md").read_text()
    text = PAGE.read_text() + leadership + contributing[contributing.index("## Find your way") :]
    paths = re.findall(r"`((?:\.\./)?[a-z]+/[\w/]*(?:\.py|\.md)?)`", text)
    folders = (ROOT, ROOT / "webhook", ROOT / "tests" / "controller" / "rings")
    assert len(paths) > 50
    assert [path for path in paths if not any((folder / path).exists() for folder in folders)] == []
