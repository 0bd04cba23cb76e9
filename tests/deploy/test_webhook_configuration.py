"""The shipped webhook configuration: what keeps pods away from the webhook, and how the API server calls it."""

from typing import Any

import pytest

from testbed.installation.webhook_config import shipped
from webhook.common.objects.selectors import parse_selector
from webhook.inject.decide import EXCLUDED_NAMESPACES, INJECTION_LABEL

SHIPPED_WEBHOOKS: list[dict[str, Any]] = shipped()["webhooks"]
OWN_NAMESPACE = "habitat-webhook"


@pytest.mark.parametrize("webhook", SHIPPED_WEBHOOKS, ids=lambda w: w["name"])
def test_every_entry_is_called_as_the_contract_says(webhook: dict[str, Any]) -> None:
    assert webhook["admissionReviewVersions"] == ["v1"]
    assert webhook["matchPolicy"] == "Equivalent"
    assert webhook["sideEffects"] == "NoneOnDryRun", "Events"
    assert webhook["reinvocationPolicy"] == "IfNeeded"
    assert webhook["timeoutSeconds"] == 5
    [rule] = webhook["rules"]
    assert (rule["operations"], rule["resources"]) == (["CREATE"], ["pods"])


@pytest.mark.parametrize("webhook", SHIPPED_WEBHOOKS, ids=lambda w: w["name"])
@pytest.mark.parametrize("name", sorted({*EXCLUDED_NAMESPACES, OWN_NAMESPACE}))
@pytest.mark.parametrize("label", ["enabled", "disabled", None])
def test_no_entry_selects_an_excluded_namespace(webhook: dict[str, Any], name: str, label: str | None) -> None:
    labels = {"kubernetes.io/metadata.name": name} | ({INJECTION_LABEL: label} if label else {})
    assert not parse_selector(webhook["namespaceSelector"]).matches(labels)


@pytest.mark.parametrize(("label", "entries"), [("enabled", 1), (None, 1), ("other", 1), ("disabled", 0)])
def test_exactly_one_entry_selects_any_other_namespace(label: str | None, entries: int) -> None:
    labels = {"kubernetes.io/metadata.name": "shop"} | ({INJECTION_LABEL: label} if label else {})
    assert sum(parse_selector(w["namespaceSelector"]).matches(labels) for w in SHIPPED_WEBHOOKS) == entries
