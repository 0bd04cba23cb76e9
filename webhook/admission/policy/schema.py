"""Derive the JSON Schema of a policy from its grammar, for editors."""

from typing import Any

from webhook import REPOSITORY
from webhook.admission.policy.grammar import DOCUMENT

URL = f"{REPOSITORY.replace('//github.com', '//raw.githubusercontent.com')}/main/deploy/policy.schema.json"


def schema() -> dict[str, Any]:
    """Return a JSON Schema, draft 2020-12."""
    return {
        "$schema": "https://json-schema.org/draft/2020-12/schema",
        "$id": URL,
        "title": "Cluster-wide policy of habitat-webhook",
        **DOCUMENT.schema,
    }
