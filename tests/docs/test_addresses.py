"""Tests for the URLs in messages and manifests, which all derive from the one repository setting."""

from __future__ import annotations

import re
from collections.abc import Iterable

import pytest

from testbed.compatibility.facts import RELEASES
from testbed.compatibility.links import LINKS_FILE, printed_links, string_literals
from testbed.manual.page import DOCS, anchors
from webhook import REPOSITORY
from webhook.annotations.context import DOCS_URL

ROOT = DOCS.parent
SOURCES = [path for package in ("webhook", "certs") for path in sorted((ROOT / package).rglob("*.py"))]
FILES_WITH_LINKS = [
    *SOURCES,
    ROOT / "pyproject.toml",
    *(ROOT / "deploy").rglob("*.yaml"),
    *(ROOT / "deploy").rglob("*.json"),
]


def test_messages_do_not_refer_to_pages_by_their_path() -> None:
    """An installed program has no docs/ folder."""
    literals = [(path.name, text) for path in SOURCES for text in string_literals(path.read_text())]
    assert [(name, text) for name, text in literals if re.search(r"\bdocs/[\w-]+\.md", text)] == []


def test_every_address_of_the_project_is_the_published_one() -> None:
    address = re.compile(r"https://(?:raw\.githubusercontent|github)\.com/[\w.-]+/habitat-webhook\b")
    addresses = {match for path in FILES_WITH_LINKS for match in address.findall(path.read_text())}
    assert {match.replace("raw.githubusercontent", "github") for match in addresses} == {REPOSITORY}


def broken(links: Iterable[str]) -> list[str]:
    """Return the links whose page or anchor the manual lacks."""
    parts = ((link, *link.partition("#")[::2]) for link in sorted(links))
    return [link for link, page, anchor in parts if not (DOCS / page).exists() or anchor not in {"", *anchors(page)}]


def test_every_linked_page_and_section_exists() -> None:
    """`printed_links` omits names that are not pages, so full addresses are searched, too."""
    address = re.compile(rf"(?:{re.escape(DOCS_URL)}|DOCS_URL}})/([\w-]+\.md(?:#[\w-]+)?)")
    linked = {match for path in FILES_WITH_LINKS for match in address.findall(path.read_text())}
    assert linked
    assert broken(linked | printed_links(ROOT)) == []


@pytest.mark.parametrize("release", sorted(folder.name for folder in RELEASES.iterdir()))
def test_links_that_a_release_prints_still_work(release: str) -> None:
    links = (RELEASES / release / LINKS_FILE).read_text().splitlines()
    assert {"annotations.md#group", "troubleshooting.md#invalid", "runbook.md#habitatwebhookabsent"} <= set(links)
    assert broken(links) == []
