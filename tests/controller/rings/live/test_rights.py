"""Check, after all other tests of this folder, that the shipped roles are exact and that no secret has leaked."""

import base64
import json
import re

import pytest

from testbed.installation import audit
from testbed.rings.installation import Installation, roles
from tests.support.lookback import token_parts
from webhook.rings.core.keys import RingKey

KEY = re.compile(
    r"(?<![A-Za-z0-9+/])[A-Za-z0-9+/]{43}=(?![A-Za-z0-9+/=])|" + base64.b64encode(b"SYM-SEC-1\n")[:12].decode()
)
"""This matches any ring key: 32 bytes in base64, or the encoded first line of a key in a Secret."""

QUOTA_EXCEEDED = "exceeded quota"
"""This text marks the requests that were forbidden by a quota that a test has set up."""


def test_no_request_of_a_controller_was_forbidden(rings: Installation) -> None:
    assert [c for c in rings.forbidden() if QUOTA_EXCEEDED not in c.message] == []


@pytest.mark.usefixtures("whole")
def test_every_permission_of_the_shipped_roles_was_used(rings: Installation) -> None:
    assert audit.unused_rules(roles(), rings.api_calls()) == []


@pytest.mark.usefixtures("whole")
def test_no_ring_key_and_no_token_is_in_any_log_event_or_audit_line(rings: Installation) -> None:
    key = RingKey("any.default-20260301120000", bytes(range(200, 232)))
    for written in (key.text, base64.b64encode(key.text.encode()).decode()):
        assert KEY.search(written), "the pattern must match a real key"
    assert any((c.verb, c.resource, c.code) == ("create", "secrets", 201) for c in rings.api_calls())
    logs = [*rings.directory.glob("controllers/*/controller.log"), rings.directory / "webhook" / "log"]
    assert len(logs) > 10
    events = json.dumps(rings.cluster.get("events", "--all-namespaces"))
    token = token_parts(rings.kubeconfig)
    for text in (*(path.read_text() for path in logs), events, audit.log(rings.directory).read_text()):
        assert not KEY.search(text)
        assert not any(part in text for part in token)
