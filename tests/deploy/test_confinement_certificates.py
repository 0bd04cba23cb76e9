"""The policies limit which certificate Secrets and webhook configurations the controller creates and changes."""

import base64
import uuid
from collections.abc import Iterator
from typing import Any

import jsonpatch
import pytest

from testbed.installation.webhook_config import shipped
from tests.deploy.confined import (
    CREATED,
    MANAGER,
    PASSED,
    Confined,
    add,
    remove,
)

CONFIGURATIONS = "/apis/admissionregistration.k8s.io/v1/mutatingwebhookconfigurations"
PEM = base64.b64encode(b"-----BEGIN CERTIFICATE-----\nMA==\n-----END CERTIFICATE-----\n").decode()
PAIR = {"tls.crt": PEM, "tls.key": PEM}
KEYS_ONLY = "may create only Secrets of ring keys"
Body = dict[str, Any]


def secret(name: str, kind: str, **data: str) -> Body:
    return {"metadata": {"name": name, "labels": {MANAGER: "habitat-webhook"}}, "type": kind, "data": data}


CA = secret("habitat-webhook-ca", "Opaque", **{"ca.crt": PEM})
LEAF = secret("habitat-webhook-tls", "kubernetes.io/tls", **PAIR)


@pytest.fixture(params=[CA, LEAF], ids=["ca", "leaf"])
def body(request: pytest.FixtureRequest, confined: Confined) -> Iterator[Body]:
    yield request.param
    confined.cluster.request("DELETE", f"{confined.secrets}/{request.param['metadata']['name']}")


def test_certificates_are_created_and_renewed_in_their_own_namespace(confined: Confined, body: Body) -> None:
    path = f"{confined.secrets}/{body['metadata']['name']}"
    assert confined.request("POST", confined.secrets, body) == CREATED
    stored = confined.read(path)
    assert confined.request("PUT", path, stored | {"data": stored["data"] | {"more": PEM}}) == PASSED
    assert confined.refused("DELETE", path).endswith("and change none; this is DELETE")


TOKEN = secret("habitat-webhook-ca", "kubernetes.io/service-account-token")
TOKEN["metadata"]["annotations"] = {"kubernetes.io/service-account.name": "default"}
REFUSED_SECRETS = {
    "another name": secret("web-tls", "kubernetes.io/tls", **PAIR),
    "the CA as another type": secret("habitat-webhook-ca", "kubernetes.io/tls", **PAIR),
    "the leaf as another type": secret("habitat-webhook-tls", "Opaque", **PAIR),
    "a token under the name of the CA": TOKEN,
}


@pytest.mark.parametrize("case", REFUSED_SECRETS)
def test_no_other_secret_is_created_there(confined: Confined, case: str) -> None:
    assert KEYS_ONLY in confined.refused("POST", confined.secrets, REFUSED_SECRETS[case])


def test_certificates_are_created_in_no_other_namespace(confined: Confined, namespace_path: str, body: Body) -> None:
    assert KEYS_ONLY in confined.refused("POST", f"{namespace_path}/secrets", body)
    path = f"{namespace_path}/secrets/{body['metadata']['name']}"
    confined.create(f"{namespace_path}/secrets", body)
    assert confined.refused("PUT", path, confined.read(path)).endswith("and change none; this is UPDATE")


def test_foreign_certificate_is_neither_overwritten_nor_adopted(confined: Confined, body: Body) -> None:
    name = body["metadata"]["name"]
    foreign = body | {"metadata": {"name": name}}
    assert KEYS_ONLY in confined.refused("POST", confined.secrets, foreign)
    stored = confined.create(confined.secrets, foreign)
    for labels in ({}, {MANAGER: "habitat-webhook"}):
        message = confined.refused(
            "PUT", f"{confined.secrets}/{name}", stored | {"metadata": stored["metadata"] | {"labels": labels}}
        )
        assert message.endswith("and change none; this is UPDATE")


@pytest.fixture
def configuration(confined: Confined) -> Iterator[Body]:
    """The shipped webhook configuration in the cluster, under a unique name and selecting no pod."""
    body = shipped()
    body["metadata"]["name"] = f"policy-{uuid.uuid4().hex[:8]}"
    for webhook in body["webhooks"]:
        webhook["namespaceSelector"]["matchExpressions"] = [
            {"key": "kubernetes.io/metadata.name", "operator": "In", "values": [body["metadata"]["name"]]}
        ]
    yield confined.create(CONFIGURATIONS, body)
    confined.cluster.request("DELETE", f"{CONFIGURATIONS}/{body['metadata']['name']}")


def path_of(configuration: Body) -> str:
    return f"{CONFIGURATIONS}/{configuration['metadata']['name']}"


def test_ca_of_every_entry_is_written_replaced_and_taken_out(confined: Confined, configuration: Body) -> None:
    path, pem = path_of(configuration), confined.cluster.ca.read_bytes()
    for bundle in (pem, pem + pem, b""):
        text = base64.b64encode(bundle).decode()
        version = confined.read(path)["metadata"]["resourceVersion"]
        patch = [{"op": "replace", "path": "/metadata/resourceVersion", "value": version}]
        patch += [add(f"/webhooks/{n}/clientConfig/caBundle", text)[0] for n in (0, 1)]
        assert confined.request("PATCH", path, patch) == PASSED
        assert [w["clientConfig"].get("caBundle", "") for w in confined.read(path)["webhooks"]] == [text, text]


REFUSED_CHANGES = {
    "another service": add("/webhooks/0/clientConfig/service/name", "other"),
    "another path": add("/webhooks/0/clientConfig/service/path", "/other"),
    "a URL": add("/webhooks/0/clientConfig", {"url": "https://evil.example.com/mutate"}),
    "more pods": add("/webhooks/1/matchConditions", []),
    "more namespaces": add("/webhooks/0/namespaceSelector", {}),
    "more resources": add("/webhooks/0/rules/0/resources/-", "secrets"),
    "failure policy": add("/webhooks/0/failurePolicy", "Ignore"),
    "one entry more": [{"op": "copy", "from": "/webhooks/0", "path": "/webhooks/2"}, *add("/webhooks/2/name", "a.b.c")],
    "one entry less": remove("/webhooks/1"),
    "no entry": remove("/webhooks"),
    "an entry under another name": add("/webhooks/0/name", "other.habitat.sh"),
    "an annotation": add("/metadata/annotations", {"a": "b"}),
    "a label": add("/metadata/labels/a", "b"),
    "not ours any more": remove("/metadata/labels/habitat.sh~1ca-bundle"),
    "a finalizer": add("/metadata/finalizers", ["a.b/c"]),
}


@pytest.mark.parametrize("case", REFUSED_CHANGES)
def test_nothing_else_of_a_configuration_is_changed(confined: Confined, configuration: Body, case: str) -> None:
    message = confined.refused(
        "PUT", path_of(configuration), jsonpatch.apply_patch(configuration, REFUSED_CHANGES[case])
    )
    assert message.endswith("may change only the caBundle in a webhook configuration")
    assert confined.read(path_of(configuration)) == configuration


def test_configuration_without_our_label_is_neither_changed_nor_adopted(
    confined: Confined, configuration: Body
) -> None:
    path = path_of(configuration)
    label = {"metadata": {"labels": {"habitat.sh/ca-bundle": None}}}
    assert confined.request("PATCH", path, label, token=confined.other)[0] == 200
    body = confined.read(path)
    message = "may change only webhook configurations that are labeled habitat.sh/ca-bundle=managed already"
    assert confined.refused("PUT", path, body).endswith(message)
    body["metadata"]["labels"]["habitat.sh/ca-bundle"] = "managed"
    assert confined.refused("PUT", path, body).endswith(message)


def test_configuration_is_neither_created_nor_deleted(confined: Confined, configuration: Body) -> None:
    message = "may only update webhook configurations"
    assert confined.refused("POST", CONFIGURATIONS, shipped()).endswith(message)
    assert confined.refused("DELETE", path_of(configuration)).endswith(message)
