"""Test the part of the layering that an import contract cannot express."""

import re
from pathlib import Path

from webhook.rings import leaders

PACKAGE = Path(leaders.__file__).parent
STATUS = re.compile(r"\bpod\.(ready|ready_since|unready_since|has_been_ready|has_started|running_since|node_lost)\b")


def test_only_evidence_interprets_the_status_of_a_pod() -> None:
    modules = (path for path in PACKAGE.rglob("*.py") if path.parent.name != "evidence")
    uses = [(path.name, field) for path in modules for field in STATUS.findall(path.read_text())]
    assert uses == [("record.py", "running_since")]  # A copy stores it as the identity of its container.
