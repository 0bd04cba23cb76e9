"""Check the links between pages, and how they name versions."""

import re
from pathlib import Path

import pytest

from testbed import ROOT
from testbed.manual.page import anchors
from testbed.releases import LAST_COMMIT

PAGES = [*sorted((ROOT / "docs").rglob("*.md")), *sorted(ROOT.glob("*.md")), *sorted(ROOT.glob("testbed/**/*.md"))]
PAGES += sorted(ROOT.glob("webhook/**/*.md"))
_LINK = re.compile(r"\]\(([^)#\s]*)(?:#([^)\s]*))?\)")


@pytest.mark.parametrize("page", PAGES, ids=lambda p: p.name)
def test_every_internal_link_resolves(page: Path) -> None:
    for target, anchor in _LINK.findall(page.read_text()):
        if "://" in target:
            continue
        path = (page.parent / target).resolve() if target else page
        assert path.exists(), f"{page.name} links to {target}"
        assert not anchor or anchor in anchors(path), f"{page.name} links to {target}#{anchor}"


def test_every_page_can_be_reached_from_the_index() -> None:
    reached, pending = set(), [ROOT / "docs" / "README.md"]
    while pending:
        page = pending.pop().resolve()
        if page.suffix == ".md" and page not in reached:
            reached.add(page)
            pending += [page.parent / target for target, _ in _LINK.findall(page.read_text()) if "://" not in target]
    unreached = set((ROOT / "docs").rglob("*.md")) - reached
    assert [page.name for page in unreached] == []


def test_manual_names_no_release_by_its_commit() -> None:
    manual = [ROOT / "README.md", ROOT / "CHANGELOG.md", *(ROOT / "docs").rglob("*.md")]
    assert [page.name for page in manual if LAST_COMMIT in page.read_text()] == []
