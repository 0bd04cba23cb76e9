"""Tests for the URLs in messages and manifests, which all derive from the one repository setting."""

import re
from collections.abc import Iterable

from testbed.manual.links import printed_links, string_literals
from testbed.manual.page import DOCS, anchors, passage
from webhook import REPOSITORY
from webhook.common.findings.links import DOCS_URL

ROOT = DOCS.parent
SOURCES = [path for package in ("webhook", "certs") for path in sorted((ROOT / package).rglob("*.py"))]
FILES_WITH_LINKS = [
    *SOURCES,
    ROOT / "pyproject.toml",
    *(ROOT / "deploy").rglob("*.yaml"),
    *(ROOT / "deploy").rglob("*.json"),
]

SUBJECTS = {
    "README.md": "documentation",
    "clustered-services.md": "a service that clusters itself",
    "data-volumes.md#keep-the-folder-var": "--keep-var",
    "hardened-pods.md": "run without root",
    "move-in.md": "migrate from virtual machines",
    "node-maintenance.md": "drain and upgrade nodes",
    "operate-clusters.md": "operate etcd",
    "upgrade-uninstall.md": "upgrade, roll back, or uninstall",
}
"""What the reader of a link must find, if that is not the name of its anchor or page."""
MIN_PASSAGE_WORDS = 12


def test_messages_do_not_refer_to_pages_by_their_path() -> None:
    """An installed program has no docs/ folder."""
    sources = {path: source for path in SOURCES if "docs/" in (source := path.read_text())}
    literals = [(path.name, text) for path, source in sources.items() for text in string_literals(source)]
    assert [(name, text) for name, text in literals if re.search(r"\bdocs/[\w/-]+\.md", text)] == []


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
    address = re.compile(rf"(?:{re.escape(DOCS_URL)}|DOCS_URL}})/([\w/-]+\.md(?:#[\w-]+)?)")
    linked = {match for path in FILES_WITH_LINKS for match in address.findall(path.read_text())}
    assert linked
    assert broken(linked | printed_links(ROOT)) == []


def test_printed_links_reach_their_subject() -> None:
    links = sorted(printed_links(ROOT))
    assert {"reference/annotations.md#group", "reference/alerts.md#habitatwebhookabsent"} <= set(links)
    assert [link for link in links if not reaches_subject(link)] == []


def reaches_subject(link: str) -> bool:
    """Return whether a link leads to a passage that names and explains its subject."""
    page, _, anchor = link.partition("#")
    subject = SUBJECTS.get(link, anchor or page.rpartition("/")[2].removesuffix(".md"))
    text = passage(page, anchor)
    return letters(subject) in letters(text) and len(text.split()) >= MIN_PASSAGE_WORDS


def letters(text: str) -> str:
    return re.sub(r"[\W_]", "", text.lower())
