"""The audit log shows which requests a user sent, and which of the user's permissions they used."""

import json
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import pytest

from testbed.installation import audit
from testbed.installation.audit import Call, forbidden, unused_rules

USER = "system:serviceaccount:here:controller"


def call(verb: str, resource: str, *, code: int = 200, **known: str) -> Call:
    """A call of the core group; keyword arguments name what else is known."""
    parts = {"api_group": "", "subresource": "", "namespace": "", "name": ""} | known
    return Call(verb, resource=resource, code=code, **parts)


def role(verbs: str, resources: str = "pods", namespace: str = "", **more: list[str]) -> dict[str, Any]:
    rule = {"apiGroups": [""], "resources": resources.split(), "verbs": verbs.split()} | more
    metadata = {"name": "r", "namespace": namespace}
    return {"kind": "Role" if namespace else "ClusterRole", "metadata": metadata, "rules": [rule]}


def event(number: int = 1, stage: str = "ResponseComplete", **parts: Any) -> str:
    fields = {"auditID": str(number), "stage": stage, "requestURI": "/api/v1/pods?watch=1", "verb": "watch"}
    fields |= {"user": {"username": USER}, "objectRef": {"resource": "pods"}}
    response = {} if stage == "RequestReceived" else {"responseStatus": {"code": 200}}
    return json.dumps(fields | response | parts, separators=(",", ":")) + "\n"


def test_refused_calls_are_found_each_kind_once() -> None:
    refused = [call("get", "secrets", code=403, name="a"), call("list", "pods", code=401)]
    assert forbidden([call("list", "pods"), *refused, *refused, call("get", "pods", code=404)]) == refused


@pytest.mark.parametrize(
    ("rights", "calls", "unused"),
    [
        (role("list watch"), [call("list", "pods")], ["watch pods "]),
        (role("watch"), [call("watch", "pods", namespace="shop", name="x")], []),
        (role("list", apiGroups=["apps"]), [call("list", "pods")], ["list pods "]),
        (role("list", apiGroups=["apps"]), [call("list", "pods", api_group="apps")], []),
        (role("list get"), [call("list", "pods", code=403), call("get", "pods", code=404)], ["list pods "]),
        (role("patch", "pods pods/status"), [call("patch", "pods", subresource="status")], ["patch pods "]),
        (role("get", resourceNames=["a", "b"]), [call("get", "pods", name=name) for name in "bc"], ["get pods a"]),
        (role("get", namespace="here"), [call("get", "pods", namespace=n) for n in ("there", "")], ["get pods "]),
        (role("get", namespace="here"), [call("get", "pods", namespace="here", name="x")], []),
    ],
)
def test_right_is_used_only_by_a_call_that_it_allows(rights: Any, calls: list[Call], unused: list[str]) -> None:
    assert [f"{right.verb} {right.resource} {right.name}" for right in unused_rules([rights], calls)] == unused


@pytest.mark.parametrize("rights", [role("*"), role("get", nonResourceURLs=["/metrics"]), role("get", "*/scale")])
def test_rule_whose_rights_cannot_be_listed_is_refused(rights: Any) -> None:
    with pytest.raises(ValueError, match="name each verb, group and resource"):
        unused_rules([rights], [])


def test_log_has_each_call_of_the_user_once_as_rbac_saw_it() -> None:
    created = {"resource": "pods", "name": "web"}
    bound = created | {"subresource": "x"}
    lines = {
        event(1, "ResponseStarted"): None,
        event(1): call("watch", "pods"),
        event(2, user={"username": "admin"}): None,
        event(3, user={}, responseStatus={"code": 401}): call("watch", "pods", code=401),  # an unknown token
        event(4, user={}): None,
        event(5, verb="create", objectRef=created): call("create", "pods"),
        event(6, verb="create", objectRef=bound): call("create", "pods", subresource="x", name="web"),
        event(7)[:40]: None,
    }
    parsed = audit.parse("".join(lines), USER)
    assert (parsed, parsed[0].path) == (list(filter(None, lines.values())), "/api/v1/pods")


def test_calls_that_have_begun_are_waited_for(tmp_path: Path) -> None:
    """The effect of a request is visible before its response is logged."""
    now, log = datetime.now(UTC), audit.log(tmp_path)
    begun = [event(n, "RequestReceived", requestReceivedTimestamp=str(now - timedelta(minutes=n))) for n in (1, 0)]
    log.write_text("".join(begun))  # the older one was cut off with its API server
    with ThreadPoolExecutor(1) as reader:
        calls = reader.submit(audit.calls, tmp_path, USER)
        with pytest.raises(TimeoutError):
            calls.result(timeout=0.1)
        with log.open("a") as end:
            end.write(event(0, requestReceivedTimestamp=str(now)))
        assert len(calls.result()) == 1


def test_other_users_do_not_count_but_an_unknown_token_does() -> None:
    other = event(auditID="2", user={"username": "admin"})
    unknown = event(auditID="3", user={}, responseStatus={"code": 401, "message": "Unauthorized"})
    anonymous = event(auditID="4", user={}, responseStatus={"code": 200})
    [only] = audit.parse(other + unknown + anonymous, USER)
    assert (only.code, only.message) == (401, "Unauthorized")


def test_create_has_a_name_only_for_a_subresource() -> None:
    created = {"resource": "pods", "name": "web", "namespace": "shop"}
    bound = created | {"subresource": "binding"}
    log = event(verb="create", objectRef=created) + event(auditID="2", verb="create", objectRef=bound)
    assert [c.name for c in audit.parse(log, USER)] == ["", "web"]
