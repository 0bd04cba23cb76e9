"""A real API server accepts the controller's roles and its policies, and they grant no more than they say."""

import json

import pytest

from testbed.controlplane.client import Cluster
from testbed.installation.rights import (
    ACCOUNT,
    CERTIFICATES,
    CONFINEMENT,
    NAMESPACE,
    RIGHTS,
    SERVE,
    SERVE_ACCOUNT,
    WATCH_SECRETS,
    installed,
    shipped,
    user_name,
)
from tests.deploy.confined import Confined

ROLES = (RIGHTS, CERTIFICATES, WATCH_SECRETS)


def test_types_of_every_expression_are_right(confined: Confined) -> None:
    assert confined.type_warnings() == [{}] * 5


def test_policies_refuse_what_they_cannot_decide_and_only_their_account() -> None:
    documents = shipped(CONFINEMENT, SERVE)
    policies = {d["metadata"]["name"]: d["spec"] for d in documents if d["kind"] == "ValidatingAdmissionPolicy"}
    bindings = [d["spec"] for d in documents if d["kind"] == "ValidatingAdmissionPolicyBinding"]
    assert {b["policyName"] for b in bindings} == set(policies)
    assert all("Deny" in b["validationActions"] and "matchResources" not in b for b in bindings)
    for name, policy in policies.items():
        assert policy["failurePolicy"] == "Fail"
        [condition] = policy["matchConditions"]
        account = SERVE_ACCOUNT if name == "habitat-webhook-events" else ACCOUNT
        assert condition["expression"].endswith(f"request.userInfo.username == '{user_name(NAMESPACE, account)}'")
        # 403, so that a denial is counted with those of RBAC.
        assert {v["reason"] for v in policy["validations"]} == {"Forbidden"}


def test_roles_have_no_wildcard_and_are_bound_to_the_account_alone() -> None:
    for part in ROLES:
        documents = shipped(part)
        assert documents
        assert "*" not in json.dumps([d.get("rules") for d in documents])
        roles = {(d["kind"], d["metadata"]["name"]) for d in documents if d["kind"] in ("ClusterRole", "Role")}
        bindings = [d for d in documents if d["kind"].endswith("Binding")]
        assert {(b["roleRef"]["kind"], b["roleRef"]["name"]) for b in bindings} == roles
        for binding in bindings:
            assert binding["subjects"] == [{"kind": "ServiceAccount", "name": ACCOUNT, "namespace": NAMESPACE}]


@pytest.mark.parametrize(
    ("parts", "codes"),
    [((RIGHTS,), (403, 403)), ((RIGHTS, WATCH_SECRETS), (404, 200))],
    ids=["plain", "watch secrets"],
)
def test_controller_reads_other_secrets_only_with_watch_secrets(
    cluster: Cluster, namespace: str, parts: tuple[str, ...], codes: tuple[int, ...]
) -> None:
    with installed(cluster, *parts) as rights:
        token, secrets = rights.token(), f"/api/v1/namespaces/{namespace}/secrets"
        paths = ("/habitat-ring-shared-key", "")
        assert tuple(cluster.request("GET", secrets + path, token=token)[0] for path in paths) == codes
        assert cluster.request("GET", f"{secrets}/habitat-ring-default-key", token=token)[0] == 404
        own = f"/api/v1/namespaces/{rights.namespace}/secrets/habitat-webhook-ring-keys"
        assert cluster.request("GET", own, token=token)[0] == 404
