"""Test that every code is in the documentation, with its meaning and its advice."""

from __future__ import annotations

import re
from collections.abc import Iterable

import pytest

from tools.docs.reference import expected_texts
from webhook.diagnosis.certificates import CertificateCode
from webhook.diagnosis.doctor.codes import DoctorCode
from webhook.diagnosis.rings.causes import Cause
from webhook.rings.finding_codes import RingCode
from webhook.runtime.findings import FindingKind

KINDS = (Cause, RingCode, DoctorCode, CertificateCode)


def test_codes_are_unique_words() -> None:
    codes = [kind.code for kinds in KINDS for kind in kinds]
    assert len(set(codes)) == len(codes)
    assert all(re.fullmatch("[A-Z][A-Za-z0-9]+", code) for code in codes)


@pytest.mark.parametrize("kinds", KINDS, ids=lambda kinds: kinds.__name__)
def test_reference_has_a_row_for_every_code(kinds: Iterable[FindingKind]) -> None:
    """`make docs-check` compares the pages with these texts."""
    pages = "".join(expected_texts().values())
    assert [kind.code for kind in kinds if f"| `{kind.code}` | {kind.severity.value} |" not in pages] == []
