"""Read from the API server's audit log which requests a user sent, and how they were answered.

with ControlPlane(apiserver_flags=audit.flags(tmp_path, user)) as cluster:
    ...
    calls = audit.calls(tmp_path, user)
    assert audit.forbidden(calls) == []
    assert audit.unused_rules(roles, calls) == []

`kubectl auth can-i` and a SelfSubjectAccessReview are separate requests, and do not count as a use of the rule that
they check. An impersonated request is attributed to the impersonator, because RBAC has checked the other user's
permissions by then.
"""

import json
import re
import time
import urllib.parse
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any, TypedDict

import yaml

REFUSED = (401, 403)
_LOG, _POLICY = "audit.log", "audit-policy.yaml"
_MAX_CALL_DURATION = timedelta(seconds=10)
_STAGE = re.compile(r'"auditID":"([^"]+)","stage":"(\w+)".*"requestReceivedTimestamp":"([^"]+)"')


class Reference(TypedDict, total=False):
    """The object that an audit event refers to. Empty fields are absent."""

    apiGroup: str
    resource: str
    subresource: str
    namespace: str
    name: str


@dataclass(frozen=True, slots=True, order=True)
class Call:
    """One request, with the verb as RBAC names it, and the HTTP status in `code`.

    `api_group` is empty for the core group, and `resource` is empty for a path such as /version. `name` is empty if
    RBAC sees no name, which is the case for every list and every create.
    """

    verb: str
    api_group: str
    resource: str
    subresource: str
    namespace: str
    name: str
    code: int
    path: str = field(default="", compare=False)
    message: str = field(default="", compare=False)  # set only for a refusal


@dataclass(frozen=True, slots=True, order=True)
class Permission:
    """One kind of request that a role allows. `resource` may include a subresource, and an empty `name` means any."""

    verb: str
    api_group: str
    resource: str
    name: str
    role: str


def flags(directory: Path, *users: str) -> list[str]:
    """Return kube-apiserver flags that log the requests of some users, and those with unknown tokens, to a folder.

    The level Metadata records status codes but no bodies. In blocking mode, a request is logged before it starts, and
    again before its response is complete, so a reader knows which requests are still pending (see `text`). Batches
    would be delayed, and dropped when the buffer is full, so a rule could look unused and a refusal could be missed.
    Blocking costs two writes to the page cache for each request. The log is never rotated, because the reader expects
    one file.
    """
    policy = {
        "apiVersion": "audit.k8s.io/v1",
        "kind": "Policy",
        "rules": [
            {"level": "Metadata", "users": list(users)},
            {"level": "None", "userGroups": ["system:authenticated", "system:unauthenticated"]},
            # The remaining requests have no user, and are refused with 401.
            {"level": "Metadata"},
        ],
    }
    (directory / _POLICY).write_text(yaml.safe_dump(policy))
    return [
        f"--audit-policy-file={directory / _POLICY}",
        f"--audit-log-path={log(directory)}",
        "--audit-log-mode=blocking",
        "--audit-log-maxsize=0",
    ]


def calls(directory: Path, user: str) -> list[Call]:
    """Return the requests of a user so far, in the order of their responses. A watch counts from its first byte.

    Requests with an unknown token are included, because they may come from the same user.
    """
    return parse(text(directory), user)


def text(directory: Path) -> str:
    """Return the log, after waiting for the responses to all requests that have started.

    A test can see the effect of a request before its response is logged.
    """
    pending = _unanswered(log(directory).read_text())
    deadline = time.monotonic() + _MAX_CALL_DURATION.total_seconds()
    while True:
        content = log(directory).read_text()
        # A request never gets a response if the API server was killed meanwhile.
        if not pending & _unanswered(content) or time.monotonic() > deadline:
            return content
        time.sleep(0.02)


def _unanswered(log: str) -> set[str]:
    """Return the IDs of recent requests that have no response yet."""
    open_since = {}
    for call, stage, timestamp in _STAGE.findall(log):
        if stage == "RequestReceived":
            open_since[call] = timestamp
        else:
            open_since.pop(call, None)
    oldest = datetime.now(UTC) - _MAX_CALL_DURATION
    return {call for call, timestamp in open_since.items() if datetime.fromisoformat(timestamp) > oldest}


def log(directory: Path) -> Path:
    """Return the path of the log that `flags` configures."""
    return directory / _LOG


def parse(log: str, user: str) -> list[Call]:
    """Return the requests of a user, as `calls` does, from lines of JSON. The last line may be incomplete."""
    by_id: dict[str, Call] = {}
    for line in log.splitlines(keepends=True):
        if not line.endswith("\n"):
            break
        event = json.loads(line)
        # A watch has an event when it starts and another when it ends.
        if "responseStatus" in event and _belongs_to(event, user):
            by_id[event["auditID"]] = _call(event)
    return list(by_id.values())


def _belongs_to(event: Mapping[str, Any], user: str) -> bool:
    name = event.get("user", {}).get("username", "")
    return name == user or (not name and event["responseStatus"].get("code") == 401)


def _call(event: Mapping[str, Any]) -> Call:
    reference: Reference = event.get("objectRef", {})
    status = event["responseStatus"]
    verb, subresource = event["verb"], reference.get("subresource", "")
    # The log fills in the name from the body; RBAC sees only a name in the path.
    nameless = verb == "create" and not subresource
    return Call(
        verb,
        reference.get("apiGroup", ""),
        reference.get("resource", ""),
        subresource,
        reference.get("namespace", ""),
        "" if nameless else reference.get("name", ""),
        status.get("code", 0),
        urllib.parse.urlsplit(event["requestURI"]).path,
        status.get("message", "") if status.get("code", 0) in REFUSED else "",
    )


def forbidden(calls: Iterable[Call]) -> list[Call]:
    """Return the distinct requests that RBAC or an admission policy refused with 401 or 403."""
    relevant = (c for c in calls if "because it is being terminated" not in c.message)  # no permission would help
    return sorted({c for c in relevant if c.code in REFUSED})


def unused_rules(roles: Sequence[Mapping[str, Any]], calls: Iterable[Call]) -> list[Permission]:
    """Return the permissions of ClusterRoles and Roles that no request has used.

    A Role counts only requests in its namespace, and a refused request uses nothing. Raises ValueError for a rule with
    "*" or with URLs, because its permissions cannot be listed.
    """
    used = {
        (c.verb, c.api_group, _resource(c), name, namespace)
        for c in calls
        if c.code not in REFUSED and c.resource
        for name in {c.name, ""}
        for namespace in {c.namespace, ""}
    }
    return sorted(
        permission
        for role in roles
        for permission in _permissions(role)
        if (permission.verb, permission.api_group, permission.resource, permission.name, _namespace(role)) not in used
    )


def _resource(call: Call) -> str:
    return f"{call.resource}/{call.subresource}" if call.subresource else call.resource


def _namespace(role: Mapping[str, Any]) -> str:
    """Return the namespace of a Role, or "" for a ClusterRole."""
    return str(role["metadata"]["namespace"]) if role["kind"] == "Role" else ""


def _permissions(role: Mapping[str, Any]) -> list[Permission]:
    name = f"{role['kind']} {role['metadata']['name']}"
    permissions = []
    for rule in role["rules"]:
        if "nonResourceURLs" in rule or any("*" in text for part in rule.values() for text in part):
            raise ValueError(f"{name}: {rule} has wildcards or URLs; name each verb, group and resource")
        permissions += [
            Permission(verb, group, resource, resource_name, name)
            for verb in rule["verbs"]
            for group in rule["apiGroups"]
            for resource in rule["resources"]
            for resource_name in rule.get("resourceNames", [""])
        ]
    return permissions
