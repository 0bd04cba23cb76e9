"""Label selectors behave as they do in apimachinery."""

from typing import Any

import pytest

from webhook.common.objects.selectors import SelectorError, parse_selector

LABELS = {"app": "web", "tier": "front"}


@pytest.mark.parametrize(
    ("raw", "selected"),
    [
        (None, True),
        ({}, True),
        ({"matchLabels": {"app": "web"}}, True),
        ({"matchLabels": {"app": "web", "tier": "back"}}, False),
        ({"matchExpressions": [{"key": "app", "operator": "In", "values": ["x", "web"]}]}, True),
        ({"matchExpressions": [{"key": "none", "operator": "In", "values": ["web"]}]}, False),
        ({"matchExpressions": [{"key": "none", "operator": "NotIn", "values": ["web"]}]}, True),
        ({"matchExpressions": [{"key": "app", "operator": "NotIn", "values": ["web"]}]}, False),
        ({"matchExpressions": [{"key": "app", "operator": "Exists"}]}, True),
        ({"matchExpressions": [{"key": "app", "operator": "Exists", "values": []}]}, True),
        ({"matchExpressions": [{"key": "none", "operator": "Exists"}]}, False),
        ({"matchExpressions": [{"key": "app", "operator": "DoesNotExist"}]}, False),
        ({"matchExpressions": [{"key": "none", "operator": "DoesNotExist"}]}, True),
        ({"matchLabels": {"app": "web"}, "matchExpressions": [{"key": "tier", "operator": "DoesNotExist"}]}, False),
    ],
)
def test_selector_matches_labels(raw: dict[str, Any] | None, selected: bool) -> None:
    assert parse_selector(raw).matches(LABELS) is selected


def test_first_requirement_that_is_not_met_is_named() -> None:
    selector = parse_selector(
        {
            "matchLabels": {"app": "web"},
            "matchExpressions": [
                {"key": "tier", "operator": "NotIn", "values": ["front", "edge"]},
                {"key": "more", "operator": "Exists"},
            ],
        }
    )
    assert str(selector.unmet(LABELS)) == "tier notin (front, edge)"
    assert str(selector) == "app=web, tier notin (front, edge), more"
    assert str(parse_selector({})) == "everything"


@pytest.mark.parametrize(
    ("raw", "message"),
    [
        ({"matchLables": {}}, "'matchLables' is unknown"),
        ({"matchLabels": {"a": 1}}, "matchLabels must map names of labels to strings"),
        ({"matchExpressions": {"key": "a"}}, "matchExpressions must be a list"),
        ({"matchExpressions": ["a"]}, r"matchExpressions\[0\] has no key"),
        ({"matchExpressions": [{"key": "a", "operator": "Is"}]}, "allowed: In, NotIn, Exists, DoesNotExist"),
        ({"matchExpressions": [{"key": "a", "operator": "In"}]}, "In needs at least one value"),
        ({"matchExpressions": [{"key": "a", "operator": "In", "values": [1]}]}, "must be a list of strings"),
        ({"matchExpressions": [{"key": "a", "operator": "Exists", "values": ["b"]}]}, "Exists takes no values"),
    ],
)
def test_invalid_selector_is_refused(raw: dict[str, Any], message: str) -> None:
    with pytest.raises(SelectorError, match=message):
        parse_selector(raw)
