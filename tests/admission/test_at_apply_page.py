"""Check that the examples in docs/troubleshooting.md are what kubectl prints.

`pytest tests/admission --update` writes them into the page.
"""

import re

import pytest

from testbed import ROOT
from tests.admission.test_kubectl import TEXTS

PAGE = ROOT / "docs" / "troubleshooting.md"
_BLOCK = re.compile(r"(<!-- text: ([\w ]+) -->\n).*?(<!-- end -->)", re.DOTALL)


def example(name: str) -> str:
    text = (TEXTS / f"{name.replace(' ', '-')}.txt").read_text().strip()
    lines = "\n".join(line.rstrip() for line in text.splitlines())
    return f"```\n{lines}\n```\n"


def regenerate(page: str) -> str:
    """Return the page with all of its generated blocks up to date."""
    return _BLOCK.sub(lambda match: match[1] + example(match[2]) + match[3], page)


def test_page_is_current(request: pytest.FixtureRequest) -> None:
    page = PAGE.read_text()
    assert len(_BLOCK.findall(page)) == 2
    if request.config.getoption("--update"):
        PAGE.write_text(regenerate(page))
    assert PAGE.read_text() == regenerate(page), "docs/troubleshooting.md is stale: run pytest tests/admission --update"
