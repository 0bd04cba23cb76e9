"""The policies limit which Services and Secrets of rings the controller creates and changes."""

from typing import Any

import pytest

from tests.deploy.confined import (
    CREATED,
    MANAGED,
    MANAGER,
    PASSED,
    Confined,
)


def service(name: str = "habitat-ring-default", labels: dict[str, str] = MANAGED, **spec: Any) -> dict[str, Any]:
    """Return a ring's Service. Keyword arguments go into its spec."""
    ports = [{"name": "gossip", "port": 9638, "protocol": "UDP"}]
    defaults = {"clusterIP": "None", "selector": {"habitat.sh/ring": "default"}, "ports": ports}
    return {"metadata": {"name": name, "labels": labels}, "spec": defaults | spec}


def test_service_of_a_ring_is_created_repaired_and_removed(confined: Confined, namespace_path: str) -> None:
    path = f"{namespace_path}/services/habitat-ring-default"
    assert confined.request("POST", f"{namespace_path}/services", service()) == CREATED
    stored = confined.read(path)
    stored["spec"]["publishNotReadyAddresses"] = True
    assert confined.request("PUT", path, stored) == PASSED
    options = {"apiVersion": "v1", "kind": "DeleteOptions", "preconditions": {"uid": stored["metadata"]["uid"]}}
    assert confined.request("DELETE", path, options) == PASSED


NAMED = f"may write only Services of rings: named habitat-ring-* and labeled {MANAGER}=habitat-webhook"
HEADLESS = "may write only headless Services: clusterIP None, no externalIPs"
REFUSED_SERVICES = {
    "name": (service("web"), NAMED),
    "no labels": (service(labels={}), NAMED),
    "other labels": (service(labels={"a": "b"}), NAMED),
    "other manager": (service(labels={MANAGER: "Helm"}), NAMED),
    "cluster address": (service(clusterIP=""), HEADLESS),
    "node port": (service(clusterIP="", type="NodePort"), HEADLESS),
    "load balancer": (service(clusterIP="", type="LoadBalancer"), HEADLESS),
    "external name": (service(clusterIP="", type="ExternalName", externalName="example.com"), HEADLESS),
    "external address": (service(externalIPs=["192.0.2.1"]), HEADLESS),
}


@pytest.mark.parametrize("case", REFUSED_SERVICES)
def test_no_other_service_is_created(confined: Confined, shared_namespace_path: str, case: str) -> None:
    body, message = REFUSED_SERVICES[case]
    assert confined.refused("POST", f"{shared_namespace_path}/services", body).endswith(message)


@pytest.mark.parametrize("name", ["web", "habitat-ring-default"])
@pytest.mark.parametrize("labels", [{}, {"a": "b"}, {MANAGER: "Helm"}], ids=["no labels", "a label", "other manager"])
def test_foreign_service_stays_as_it_is(
    confined: Confined, namespace_path: str, name: str, labels: dict[str, str]
) -> None:
    path = f"{namespace_path}/services/{name}"
    confined.create(f"{namespace_path}/services", service(name, labels))
    before = confined.read(path)
    for request in (
        ("PATCH", path, {"metadata": {"labels": MANAGED}}),
        ("PUT", path, before | {"metadata": before["metadata"] | {"labels": MANAGED}}),
        ("DELETE", path),
        ("DELETE", f"{namespace_path}/services"),  # the whole collection
    ):
        message = confined.refused(*request)
        assert "may change and delete only Services of rings: named habitat-ring-* and labeled" in message
    assert confined.read(path) == before


def test_service_of_a_ring_stays_one(confined: Confined, namespace_path: str) -> None:
    path = f"{namespace_path}/services/habitat-ring-default"
    assert confined.request("POST", f"{namespace_path}/services", service()) == CREATED
    before = confined.read(path)
    for change, message in (
        ({"metadata": {"labels": {MANAGER: None}}}, NAMED),
        ({"metadata": {"labels": {MANAGER: "Helm"}}}, NAMED),
        ({"spec": {"externalIPs": ["192.0.2.1"]}}, HEADLESS),
    ):
        assert confined.refused("PATCH", path, change).endswith(message)
    assert confined.refused("PATCH", f"{path}/status", {}).endswith("this is UPDATE services/status")
    assert confined.refused("GET", f"{path}/proxy/").endswith("this is CONNECT services/proxy")
    assert confined.read(path) == before


def secret(name: str = "habitat-ring-default-key", labels: dict[str, str] = MANAGED, **parts: Any) -> dict[str, Any]:
    """Return a Secret with a fake ring key. Keyword arguments replace its fields."""
    defaults = {"type": "Opaque", "immutable": True, "stringData": {"ring-key": "SYM-SEC-1\n"}}
    return {"metadata": {"name": name, "labels": labels}} | defaults | parts


@pytest.mark.parametrize("name", ["habitat-ring-default-key", "habitat-ring-shared.infra-key"])
def test_key_of_a_ring_is_created_and_asked_for_by_a_dry_run(
    confined: Confined, namespace_path: str, name: str
) -> None:
    dry_run = ("POST", f"{namespace_path}/secrets?dryRun=All", secret(name))
    assert confined.request(*dry_run) == CREATED
    assert confined.request("POST", f"{namespace_path}/secrets", secret(name)) == CREATED
    status, message = confined.request(*dry_run)
    assert (status, "already exists" in message) == (409, True)
    # The policies decide before the name is checked, so a dry run has to have the form of a key.
    assert confined.refused(*dry_run[:2], secret(name, stringData={})).endswith(OPAQUE)


def test_gateway_token_is_created(confined: Confined, namespace_path: str) -> None:
    body = secret(GATEWAY, stringData={"token": "x"})
    assert confined.request("POST", f"{namespace_path}/secrets", body) == CREATED


GATEWAY = "habitat-ring-default-gateway-token"
KEY = f"named habitat-ring-*-key or habitat-ring-*-gateway-token, and labeled {MANAGER}=habitat-webhook"
IMMUTABLE = "may create only immutable Secrets: immutable must be true"
OPAQUE = "of type Opaque whose only key is ring-key or, for a gateway token, a token that is not empty"
TOKEN = secret("habitat-ring-shared-key", type="kubernetes.io/service-account-token")
TOKEN["metadata"]["annotations"] = {"kubernetes.io/service-account.name": "default"}
REFUSED_SECRETS = {
    "one that Kubernetes would write a token into": (TOKEN, OPAQUE),
    "name": (secret("web"), KEY),
    "no ring": (secret("habitat-ring-key"), KEY),
    "beginning of the name": (secret("a-habitat-ring-x-key"), KEY),
    "end of the name": (secret("habitat-ring-x-keys"), KEY),
    "no labels": (secret(labels={}), KEY),
    "other labels": (secret(labels={"a": "b"}), KEY),
    "other manager": (secret(labels={MANAGER: "Helm"}), KEY),
    "mutable": (secret(immutable=False), IMMUTABLE),
    "mutable by default": (secret(immutable=None), IMMUTABLE),
    "a token under the name of a key": (secret(stringData={"token": "x"}), OPAQUE),
    "a key under the name of a token": (secret(GATEWAY), OPAQUE),
    "an empty token": (secret(GATEWAY, stringData={"token": ""}), OPAQUE),
    "a token and more": (secret(GATEWAY, stringData={"token": "x", "x": "y"}), OPAQUE),
    "a mutable token": (secret(GATEWAY, stringData={"token": "x"}, immutable=False), IMMUTABLE),
    "the token of a ServiceAccount": (
        TOKEN | {"metadata": TOKEN["metadata"] | {"name": GATEWAY}, "stringData": {"token": "x"}},
        OPAQUE,
    ),
    "no data": (secret(stringData={}), OPAQUE),
    "another key": (secret(stringData={"x": "y"}), OPAQUE),
    "one more key": (secret(stringData={"ring-key": "x", "x": "y"}), OPAQUE),
}


@pytest.mark.parametrize("case", REFUSED_SECRETS)
def test_no_other_secret_is_created(confined: Confined, shared_namespace_path: str, case: str) -> None:
    body, message = REFUSED_SECRETS[case]
    assert confined.refused("POST", f"{shared_namespace_path}/secrets", body).endswith(message)


def master(name: str = "habitat-webhook-ring-keys", **parts: Any) -> dict[str, Any]:
    """Return a Secret with a fake master key."""
    return secret(name, **({"stringData": {"master": "x", "made": "20260301120000"}} | parts))


def test_master_key_is_created_in_the_controller_s_own_namespace_alone(confined: Confined, namespace_path: str) -> None:
    path = f"{confined.secrets}/habitat-webhook-ring-keys"
    try:
        assert confined.request("POST", confined.secrets, master()) == CREATED
        assert confined.request("GET", path) == PASSED
        assert confined.refused("PUT", path, confined.read(path))
        assert confined.refused("DELETE", path)
    finally:
        confined.cluster.request("DELETE", path)
    assert confined.refused("POST", f"{namespace_path}/secrets", master()).endswith(KEY)


@pytest.mark.parametrize(
    "body",
    [master(immutable=False), master(type="example.com/other"), master(labels={}), master("other")],
    ids=["mutable", "another type", "foreign", "another name"],
)
def test_no_other_secret_is_created_under_the_name_of_the_master_key(confined: Confined, body: dict[str, Any]) -> None:
    assert confined.refused("POST", confined.secrets, body).endswith(KEY)


def test_key_of_the_ring_default_is_neither_overwritten_nor_deleted(confined: Confined, namespace_path: str) -> None:
    path = f"{namespace_path}/secrets/habitat-ring-default-key"
    assert confined.request("POST", f"{namespace_path}/secrets", secret()) == CREATED
    before = confined.read(path)
    for operation, request in (
        ("UPDATE", ("PUT", path, before)),
        ("UPDATE", ("PATCH", path, {"metadata": {"annotations": {"a": "b"}}})),
        ("DELETE", ("DELETE", path)),
        ("DELETE", ("DELETE", f"{namespace_path}/secrets")),  # the whole collection
    ):
        message = confined.refused(*request)
        assert message.endswith(f"may create Secrets, delete those of rings, and change none; this is {operation}")
    assert confined.read(path) == before


@pytest.mark.parametrize(
    ("name", "labels", "is_allowed"),
    [
        ("habitat-ring-web-key", MANAGED, True),
        ("habitat-ring-web--blue-gateway-token", MANAGED, True),
        ("habitat-ring-web-key", {MANAGER: "Helm"}, False),
        ("habitat-ring-shared.infra-key", MANAGED, False),
        ("habitat-ring-default-gateway-token", MANAGED, False),
        ("habitat-webhook-ring-keys", MANAGED, False),
        ("passwords", MANAGED, False),
    ],
)
def test_only_the_secrets_of_a_service_groups_ring_are_deleted(
    confined: Confined, namespace_path: str, name: str, labels: dict[str, str], is_allowed: bool
) -> None:
    confined.create(f"{namespace_path}/secrets", secret(name, labels))
    path = f"{namespace_path}/secrets/{name}"
    if is_allowed:
        assert confined.request("DELETE", path) == PASSED
    else:
        assert confined.refused("DELETE", path).endswith("this is DELETE")


def test_copies_of_keys_are_written_but_never_turned_into_a_token(confined: Confined, namespace_path: str) -> None:
    body = secret("habitat-ring-key-copies", immutable=None, stringData={"web": "x"})
    secrets, path = f"{namespace_path}/secrets", f"{namespace_path}/secrets/habitat-ring-key-copies"
    token = body | {"type": TOKEN["type"], "metadata": TOKEN["metadata"] | {"name": "habitat-ring-key-copies"}}
    assert confined.refused("POST", secrets, token).endswith(KEY)
    assert confined.request("POST", secrets, body) == CREATED
    assert confined.request("PUT", path, body | {"stringData": {"redis": "y"}}) == PASSED
    assert confined.request("DELETE", path) == PASSED
