"""tests/support/audit.py: what the API server's audit log says about one user, and what follows for its rights."""

from __future__ import annotations

import json
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import pytest

from tests.support import audit
from tests.support.audit import Call, Right, forbidden, unused_rules

USER = "system:serviceaccount:here:controller"


def call(verb: str, resource: str, *, code: int = 200, **known: str) -> Call:
    """A call of the core group; keyword arguments name what else is known."""
    parts = {"api_group": "", "subresource": "", "namespace": "", "name": ""} | known
    return Call(verb, resource=resource, code=code, **parts)


def role(*rules: dict[str, list[str]], kind: str = "ClusterRole", **metadata: str) -> dict[str, Any]:
    return {"kind": kind, "metadata": {"name": "r", **metadata}, "rules": list(rules)}


def pods(*verbs: str) -> dict[str, list[str]]:
    return {"apiGroups": [""], "resources": ["pods"], "verbs": list(verbs)}


def event(**parts: Any) -> str:
    whole = {
        "auditID": "1",
        "stage": "ResponseComplete",
        "requestURI": "/api/v1/pods?watch=1",
        "verb": "list",
        "user": {"username": USER},
        "objectRef": {"resource": "pods", "apiVersion": "v1"},
        "responseStatus": {"code": 200},
    }
    return json.dumps(whole | parts) + "\n"


def test_refused_calls_are_found_each_kind_once() -> None:
    refused = [call("get", "secrets", code=403, name="a"), call("list", "pods", code=401)]
    assert forbidden([call("list", "pods"), *refused, *refused, call("get", "pods", code=404)]) == refused


def test_right_is_used_by_a_call_of_its_verb_group_and_resource() -> None:
    rights = role(pods("list", "watch"), {"apiGroups": ["apps"], "resources": ["pods"], "verbs": ["list"]})
    assert unused_rules([rights], [call("list", "pods")]) == [
        Right("list", "apps", "pods", "", "ClusterRole r"),
        Right("watch", "", "pods", "", "ClusterRole r"),
    ]
    others = [call("watch", "pods", namespace="shop", name="x"), call("list", "pods", api_group="apps")]
    assert unused_rules([rights], [call("list", "pods"), *others]) == []


def test_refused_call_uses_nothing() -> None:
    assert unused_rules([role(pods("list"))], [call("list", "pods", code=403)])
    assert not unused_rules([role(pods("list"))], [call("list", "pods", code=404)])


def test_subresource_is_another_resource() -> None:
    rights = role({"apiGroups": [""], "resources": ["pods", "pods/status"], "verbs": ["patch"]})
    [unused] = unused_rules([rights], [call("patch", "pods", subresource="status")])
    assert unused.resource == "pods"


def test_each_name_of_a_rule_has_to_be_used() -> None:
    rights = role({"apiGroups": [""], "resources": ["secrets"], "resourceNames": ["a", "b"], "verbs": ["get"]})
    [unused] = unused_rules([rights], [call("get", "secrets", name="b"), call("get", "secrets", name="c")])
    assert unused.name == "a"


def test_role_is_used_in_its_namespace_only() -> None:
    rights = role(pods("get"), kind="Role", namespace="here")
    assert unused_rules([rights], [call("get", "pods", namespace="there", name="x"), call("get", "pods")])
    assert not unused_rules([rights], [call("get", "pods", namespace="here", name="x")])


@pytest.mark.parametrize(
    "rule",
    [pods("*"), {"nonResourceURLs": ["/metrics"], "verbs": ["get"]}, pods("get") | {"resources": ["*/scale"]}],
)
def test_rule_that_allows_what_nobody_can_list_is_refused(rule: dict[str, list[str]]) -> None:
    with pytest.raises(ValueError, match="name each verb, group and resource"):
        unused_rules([role(rule)], [])


def test_watch_counts_once_and_a_half_written_line_not_at_all() -> None:
    started = event(stage="ResponseStarted", verb="watch")
    half = event(auditID="2")[:40]
    [only] = audit.parse(started + event(verb="watch") + half, USER)
    assert (only, only.path) == (call("watch", "pods"), "/api/v1/pods")


def test_calls_that_have_begun_are_waited_for(tmp_path: Path) -> None:
    """Their changes are there before their answers are."""

    def line(call: str, stage: str, begun: datetime) -> str:
        parts = {"auditID": call, "stage": stage, "verb": "list", "user": {"username": USER}, "requestURI": "/"}
        answer = {"responseStatus": {"code": 200}} if stage == "ResponseComplete" else {}
        times = {"requestReceivedTimestamp": begun.isoformat()}
        return json.dumps(parts | answer | times, separators=(",", ":")) + "\n"

    now = datetime.now(UTC)
    cut_off = line("old", "RequestReceived", now - timedelta(minutes=1))
    log = audit.log(tmp_path)
    log.write_text(cut_off + line("new", "RequestReceived", now))
    with ThreadPoolExecutor(1) as reader:
        calls = reader.submit(audit.calls, tmp_path, USER)
        with pytest.raises(TimeoutError):
            calls.result(timeout=0.1)
        with log.open("a") as end:
            end.write(line("new", "ResponseComplete", now))
        assert len(calls.result()) == 1


def test_other_users_do_not_count_but_an_unknown_token_does() -> None:
    other = event(auditID="2", user={"username": "admin"})
    unknown = event(auditID="3", user={}, responseStatus={"code": 401, "message": "Unauthorized"})
    anonymous = event(auditID="4", user={}, responseStatus={"code": 200})
    [only] = audit.parse(other + unknown + anonymous, USER)
    assert (only.code, only.message) == (401, "Unauthorized")


def test_name_of_what_is_created_is_none_that_rbac_knew() -> None:
    made = {"resource": "pods", "name": "web", "namespace": "shop"}
    bound = made | {"subresource": "binding"}
    log = event(verb="create", objectRef=made) + event(auditID="2", verb="create", objectRef=bound)
    assert [c.name for c in audit.parse(log, USER)] == ["", "web"]
