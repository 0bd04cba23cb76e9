"""Check that docs/at-apply.md lists the declared warnings, and that its examples are what kubectl prints.

`pytest tests/admission --update` writes both into the page.
"""

from __future__ import annotations

import re

import pytest

from testbed import ROOT
from tests.admission.test_kubectl import TEXTS
from webhook.admission.workloads import ALL_CHECKS, WARNING_OUTLINES

PAGE = ROOT / "docs" / "at-apply.md"
NOT_INJECTABLE = (
    "The workload already had these problems, so your change is accepted, but its new pods are refused. "
    "`habitat-webhook inject -f FILE -o report` lists the problems."
)
_BLOCK = re.compile(r"(<!-- (text: [\w ]+|warnings) -->\n).*?(<!-- end -->)", re.DOTALL)


def warnings_table() -> str:
    """Return a table with a row for each warning."""
    explanations = {check.code: check.explanation for check in ALL_CHECKS} | {"NotInjectable": NOT_INJECTABLE}
    lines = [
        f'| <a id="{code.lower()}"></a>{code} | `{text}` | {explanations[code]} |\n'
        for code, text in WARNING_OUTLINES.items()
    ]
    return "".join(["\n| code | warning | what to do |\n|---|---|---|\n", *lines, "\n"])


def example(name: str) -> str:
    text = (TEXTS / f"{name.replace(' ', '-')}.txt").read_text().strip()
    lines = "\n".join(line.rstrip() for line in text.splitlines())
    return f"```\n{lines}\n```\n"


def regenerate(page: str) -> str:
    """Return the page with all of its generated blocks up to date."""

    def block(match: re.Match[str]) -> str:
        kind = match[2]
        return match[1] + (warnings_table() if kind == "warnings" else example(kind.removeprefix("text: "))) + match[3]

    return _BLOCK.sub(block, page)


def test_page_is_current(request: pytest.FixtureRequest) -> None:
    page = PAGE.read_text()
    assert len(_BLOCK.findall(page)) == 4
    if request.config.getoption("--update"):
        PAGE.write_text(regenerate(page))
    assert PAGE.read_text() == regenerate(page), "docs/at-apply.md is stale: run pytest tests/admission --update"
