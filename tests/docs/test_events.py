"""Check that the manual explains every Event reason in the code."""

from __future__ import annotations

import re

import pytest

from testbed.manual.page import DOCS
from webhook.admission.events import POLICY_REFUSED, REASONS
from webhook.controller import missing_shell
from webhook.controller.uninjected import REASON

_EVENT_REASON = re.compile(r'"(?:Normal|Warning)",\s*"([A-Z]\w+)"')
_SOURCES = sorted((DOCS.parent / "webhook").rglob("*.py"))
SOURCE_BY_REASON = (
    {
        reason: path.name
        for path in _SOURCES
        for reason in _EVENT_REASON.findall(path.read_text())
        if reason != "Warning"
    }
    | dict.fromkeys(REASONS, "events.py")
    | {REASON: "uninjected.py", missing_shell.REASON: "missing_shell.py", POLICY_REFUSED: "run.py"}
)


def test_reasons_are_found_in_the_code() -> None:
    assert {"RingFormed", "CaBundleRepaired", "InjectionWarning"} <= set(SOURCE_BY_REASON)


@pytest.mark.parametrize("reason", sorted(SOURCE_BY_REASON))
def test_event_is_explained(reason: str) -> None:
    assert any(f"`{reason}`" in page.read_text() for page in DOCS.glob("*.md")), (
        f"{reason} of {SOURCE_BY_REASON[reason]}"
    )
