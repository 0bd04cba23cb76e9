"""Test which of an entry's selectors, rules and conditions decides."""

import sys
from typing import Any

import pytest

from webhook.diagnosis.explain import conditions
from webhook.diagnosis.explain.entries import WebhookEntry, webhook_entries
from webhook.diagnosis.explain.matching import ApiRequest, Match, Verdict, match_entries
from webhook.diagnosis.explain.resources import DEPLOYMENT, POD

PODS = {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["pods"], "scope": "*"}


def entry(**changed: Any) -> WebhookEntry:
    webhook = {"name": "x.habitat.sh", "rules": [PODS], "clientConfig": {"url": "https://127.0.0.1"}} | changed
    raw = {"kind": "MutatingWebhookConfiguration", "metadata": {"name": "x"}, "webhooks": [webhook]}
    return webhook_entries([raw])[0]


def request(**metadata: Any) -> ApiRequest:
    return ApiRequest(POD, "shop", {"env": "test"}, {"metadata": metadata})


def verdict(webhook: WebhookEntry, api_request: ApiRequest) -> Verdict:
    """Return the verdict on a pod. The second request is for a Deployment, which no rule matches."""
    [result] = match_entries([webhook], [api_request, ApiRequest(DEPLOYMENT, "shop", {}, {})])
    return result


def condition(expression: str) -> dict[str, str]:
    return {"name": "custom", "expression": expression}


def selector(key: str, value: str) -> dict[str, Any]:
    return {"matchLabels": {key: value}}


@pytest.mark.parametrize(
    ("field", "value", "reason"),
    [
        ("namespaceSelector", selector("env", "live"), "it requires env=live; namespace shop has env=test"),
        ("namespaceSelector", selector("x", "y"), "it requires x=y; namespace shop has no label x"),
        ("objectSelector", selector("app", "web"), "it requires app=web; the Pod has no label app"),
        ("rules", [PODS | {"operations": ["UPDATE"]}], "they match UPDATE pods; this is CREATE pods"),
        ("rules", [PODS | {"resources": ["pods/status"]}], "they match CREATE pods/status; this is CREATE pods"),
        ("rules", [PODS | {"apiGroups": ["apps"]}], "they match CREATE pods; this is CREATE pods"),
        ("rules", [PODS | {"scope": "Cluster"}], "they match CREATE pods; this is CREATE pods"),
        ("rules", [], "they match nothing; this is CREATE pods"),
        ("matchConditions", [condition("1 ==\n  2")], "custom is false: 1 == 2"),
    ],
)
def test_verdict_names_the_field_that_decides(field: str, value: Any, reason: str) -> None:
    result = verdict(entry(**{field: value}), request())
    assert (result.match, result.decided_by, result.reason) == (Match.NOT_SENT, field, reason)


def test_verdict_follows_the_order_of_the_api_server() -> None:
    everything = {
        "namespaceSelector": selector("env", "live"),
        "objectSelector": selector("app", "web"),
        "rules": [],
        "matchConditions": [condition("false")],
    }
    deciding = []
    for name in everything:
        deciding.append(verdict(entry(**everything), request()).decided_by)
        everything[name] = {} if name.endswith("Selector") else [PODS]
    assert deciding == ["namespaceSelector", "objectSelector", "rules", "matchConditions"]


@pytest.mark.parametrize(
    "rule", [{"resources": ["*"]}, {"resources": ["*/*"]}, {"operations": ["*"]}, {"apiGroups": ["*"]}]
)
def test_rule_matches_by_wildcards(rule: dict[str, Any]) -> None:
    assert verdict(entry(rules=[PODS | rule]), request()).match is Match.SENT


def test_rule_matches_other_versions_unless_the_policy_is_exact() -> None:
    rules = [PODS | {"apiVersions": ["v2"]}]
    assert verdict(entry(rules=rules), request()).match is Match.SENT
    assert verdict(entry(rules=rules, matchPolicy="Exact"), request()).decided_by == "rules"


def test_verdict_is_unknown_if_it_needs_unknown_labels() -> None:
    unknown = ApiRequest(POD, "shop", None, {})
    assert verdict(entry(), unknown).match is Match.SENT
    result = verdict(entry(namespaceSelector=selector("env", "live")), unknown)
    assert (result.match, result.decided_by) == (Match.UNKNOWN, "namespaceSelector")


ANNOTATED, UNGUARDED = "has(object.metadata.annotations)", "object.metadata.annotations['a'] == 'b'"


@pytest.mark.parametrize("metadata", [{}, {"annotations": None}, {"annotations": {}}, {"annotations": {"a": ""}}])
def test_conditions_see_no_null_or_empty_annotations(metadata: dict[str, Any]) -> None:
    expected = Match.SENT if metadata.get("annotations") else Match.NOT_SENT
    assert verdict(entry(matchConditions=[condition(ANNOTATED)]), request(**metadata)).match is expected


@pytest.mark.parametrize(
    ("expressions", "match", "reason"),
    [
        (["request.operation == 'CREATE' && oldObject == null", "request.resource.resource == 'pods'"], Match.SENT, ""),
        ([UNGUARDED], Match.REFUSED, "failurePolicy refuses the request"),
        ([UNGUARDED, "false"], Match.NOT_SENT, "custom is false: false"),
        (["object.spec.dnsPolicy == 'None'"], Match.UNKNOWN, "the API server's defaults are not known"),
        (["object.metadata.?annotations.orValue({}) == {}"], Match.UNKNOWN, "custom is not evaluated: "),
        (["authorizer.group('').resource('pods').check('get').allowed()"], Match.UNKNOWN, "custom is not evaluated: "),
        (["(("], Match.UNKNOWN, "custom is not evaluated: "),
    ],
)
def test_conditions_are_evaluated_and_never_guessed(expressions: list[str], match: Match, reason: str) -> None:
    written = list(map(condition, expressions))
    result = verdict(entry(matchConditions=written), request())
    assert (result.match, result.decided_by) == (match, reason and "matchConditions")
    assert reason in result.reason
    ignoring = verdict(entry(matchConditions=written, failurePolicy="Ignore"), request())
    assert ignoring.match is (Match.NOT_SENT if match is Match.REFUSED else match)


def test_conditions_name_the_missing_library(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "cel", None)
    result = verdict(entry(matchConditions=[condition("true")]), request())
    assert result.match is Match.UNKNOWN
    assert conditions.INSTALL_CEL in result.reason
