"""Read the order of the manual from its index, docs/README.md."""

import posixpath
import re

INDEX = "docs/README.md"

Contents = dict[str, dict[str, str]]
"""For each part, the path of each page from the repository's root, by its title."""

_PAGE_LINK = re.compile(r"\[([^]]+)\]\(([^)#]+\.md)\)")


def read_contents(index: str) -> Contents:
    """Return a part for each second-level heading, with the pages that its table links to."""
    contents: Contents = {}
    for section in index.split("\n## ")[1:]:
        heading, *lines = section.splitlines()
        links = (link for line in lines if line.startswith("|") for link in _PAGE_LINK.findall(line))
        contents[heading] = {title: resolve(INDEX, target) for title, target in links}
    return contents


def resolve(page: str, target: str) -> str:
    """Return the path from the repository's root to which a relative link of a page leads."""
    return posixpath.normpath(posixpath.join(posixpath.dirname(page), target))
