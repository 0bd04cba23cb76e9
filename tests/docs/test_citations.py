"""Check that the pages and sections that the code cites exist."""

import re

import pytest

from testbed.compatibility import RECORD
from testbed.manual.page import DOCS, anchors

ROOT = DOCS.parent
_CITED = re.compile(r"\b((?:docs|testbed)/[a-z/-]+\.md)(?:#([\w-]+))?")
SOURCES = sorted(
    file
    for folder in ("webhook", "certs", "bench", "deploy", "testbed", "tests", "tools")
    for file in (ROOT / folder).rglob("*")
    if file.suffix in (".py", ".yaml", ".sh", ".txt", ".toml") and file.is_file()
    if RECORD not in file.parents  # The record cites the manual of its own release.
)
CITED = {(page, anchor): file for file in SOURCES for page, anchor in _CITED.findall(file.read_text())}


@pytest.mark.parametrize(("page", "anchor"), sorted(CITED), ids=lambda part: part or "page")
def test_cited_page_has_the_cited_heading(page: str, anchor: str) -> None:
    source = CITED[page, anchor].relative_to(ROOT)
    assert (ROOT / page).exists(), f"{source} cites {page}"
    assert not anchor or anchor in anchors(ROOT / page), f"{source} cites {page}#{anchor}"


def test_citations_are_found() -> None:
    assert ("testbed/supervisor.md", "peers") in CITED
