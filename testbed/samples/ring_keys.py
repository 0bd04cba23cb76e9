"""Read the ring key in a Secret the way a Supervisor does."""

import base64
from collections.abc import Mapping
from typing import Any

from testbed.supervisor.startup import ring_key_name
from webhook.rings.core.keys import RingKey


def read(secret: Mapping[str, Any]) -> RingKey:
    """Return the key in a Secret, and assert that a Supervisor would accept it."""
    text = base64.b64decode(secret["data"]["ring-key"], validate=True).decode()
    lines = text.split("\n")
    assert ring_key_name(text) == lines[1].rpartition("-")[0]
    return RingKey(lines[1], base64.b64decode(lines[3].strip(), validate=True))
