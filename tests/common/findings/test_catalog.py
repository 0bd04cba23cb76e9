"""Test that each code is declared once, has a detector, and has a row in the manual."""

import re
from collections import Counter

from tools.docs.reference import DOCS, ROOT, expected_texts
from tools.docs.same_condition import SAME_CONDITION, same_condition
from webhook.cli.output.codes import ALL_KINDS
from webhook.common.findings.check_codes import CheckCode
from webhook.common.findings.links import reference_link
from webhook.common.findings.writes import Write


def test_codes_are_words() -> None:
    codes = [kind.code for kind in ALL_KINDS if not isinstance(kind, CheckCode)]
    assert [code for code in codes if not re.fullmatch("[A-Z][A-Za-z0-9]+", code)] == []


def test_code_is_shared_only_for_the_same_condition() -> None:
    declared = Counter(kind.code for kind in ALL_KINDS)
    for kind in ALL_KINDS:
        group = next((kinds for kinds in SAME_CONDITION if kind in kinds), (kind,))
        assert declared[kind.code] == sum(other.code == kind.code for other in group), kind.code


def test_no_code_is_also_reported_as_itself() -> None:
    assert [kind.code for kind in ALL_KINDS if kind.code in {other.code for other in same_condition(kind)}] == []


def test_every_kind_is_used_outside_of_its_declaration() -> None:
    files = (path for path in (ROOT / "webhook").rglob("*.py") if path.parent.name != "findings")
    used = {name for path in files for name in re.findall(r"\b[A-Z]\w+\.[A-Z][A-Z0-9_]+", path.read_text())}
    used |= {f"{type(write.reason).__name__}.{write.reason.name}" for write in Write if f"Write.{write.name}" in used}
    assert {f"{type(kind).__name__}.{kind.name}" for kind in ALL_KINDS} - used == set()


def test_reference_link_leads_to_the_row_of_its_kind() -> None:
    """`make docs-check` compares the pages with these texts."""
    pages = expected_texts()
    for kind in ALL_KINDS:
        page, _, anchor = reference_link(kind).partition("#")
        assert f'| <a id="{anchor}"></a>`{kind.code}` |' in pages[DOCS / page]
