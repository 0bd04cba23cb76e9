"""The fence, the objects of a ring: which Services and Secrets the controller's real token makes and changes."""

from __future__ import annotations

from typing import Any

import pytest

from tests.deploy.fenced import (
    CREATED,
    MANAGED,
    MANAGER,
    PASSED,
    Fenced,
)


def service(name: str = "habitat-ring-default", labels: dict[str, str] = MANAGED, **spec: Any) -> dict[str, Any]:
    """A ring's Service; keyword arguments go into its spec."""
    ports = [{"name": "gossip", "port": 9638, "protocol": "UDP"}]
    wanted = {"clusterIP": "None", "selector": {"habitat.sh/ring": "default"}, "ports": ports}
    return {"metadata": {"name": name, "labels": labels}, "spec": wanted | spec}


def test_service_of_a_ring_is_made_repaired_and_removed(fenced: Fenced, place: str) -> None:
    path = f"{place}/services/habitat-ring-default"
    assert fenced.ask("POST", f"{place}/services", service()) == CREATED
    whole = fenced.read(path)
    whole["spec"]["publishNotReadyAddresses"] = True
    assert fenced.ask("PUT", path, whole) == PASSED
    gone = {"apiVersion": "v1", "kind": "DeleteOptions", "preconditions": {"uid": whole["metadata"]["uid"]}}
    assert fenced.ask("DELETE", path, gone) == PASSED


NAMED = f"may write Services of rings only: named habitat-ring-* and labelled {MANAGER}=habitat-webhook"
HEADLESS = "may write headless Services only: clusterIP None, no externalIPs"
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
def test_no_other_service_is_made(fenced: Fenced, common_place: str, case: str) -> None:
    body, said = REFUSED_SERVICES[case]
    assert fenced.refused("POST", f"{common_place}/services", body).endswith(said)


@pytest.mark.parametrize("name", ["web", "habitat-ring-default"])
@pytest.mark.parametrize("labels", [{}, {"a": "b"}, {MANAGER: "Helm"}], ids=["no labels", "a label", "other manager"])
def test_foreign_service_stays_as_it_is(fenced: Fenced, place: str, name: str, labels: dict[str, str]) -> None:
    path = f"{place}/services/{name}"
    fenced.make(f"{place}/services", service(name, labels))
    before = fenced.read(path)
    for request in (
        ("PATCH", path, {"metadata": {"labels": MANAGED}}),
        ("PUT", path, before | {"metadata": before["metadata"] | {"labels": MANAGED}}),
        ("DELETE", path),
        ("DELETE", f"{place}/services"),  # the whole collection
    ):
        said = fenced.refused(*request)
        assert "may change and delete Services of rings only: named habitat-ring-* and labelled" in said
    assert fenced.read(path) == before


def test_service_of_a_ring_stays_one(fenced: Fenced, place: str) -> None:
    path = f"{place}/services/habitat-ring-default"
    assert fenced.ask("POST", f"{place}/services", service()) == CREATED
    before = fenced.read(path)
    for change, said in (
        ({"metadata": {"labels": {MANAGER: None}}}, NAMED),
        ({"metadata": {"labels": {MANAGER: "Helm"}}}, NAMED),
        ({"spec": {"externalIPs": ["192.0.2.1"]}}, HEADLESS),
    ):
        assert fenced.refused("PATCH", path, change).endswith(said)
    assert fenced.refused("PATCH", f"{path}/status", {}).endswith("this is UPDATE services/status")
    assert fenced.refused("GET", f"{path}/proxy/").endswith("this is CONNECT services/proxy")
    assert fenced.read(path) == before


def secret(name: str = "habitat-ring-default-key", labels: dict[str, str] = MANAGED, **parts: Any) -> dict[str, Any]:
    """A ring's key (not a real one); keyword arguments replace parts of the Secret."""
    wanted = {"type": "Opaque", "immutable": True, "stringData": {"ring-key": "SYM-SEC-1\n"}}
    return {"metadata": {"name": name, "labels": labels}} | wanted | parts


@pytest.mark.parametrize("name", ["habitat-ring-default-key", "habitat-ring-shared.infra-key"])
def test_key_of_a_ring_is_made_and_asked_for_by_a_dry_run(fenced: Fenced, place: str, name: str) -> None:
    question = ("POST", f"{place}/secrets?dryRun=All", secret(name))
    assert fenced.ask(*question) == CREATED
    assert fenced.ask("POST", f"{place}/secrets", secret(name)) == CREATED
    status, message = fenced.ask(*question)
    assert (status, "already exists" in message) == (409, True)
    # The fence decides before the name is checked, so a dry run has to have the form of a key.
    assert fenced.refused(*question[:2], secret(name, stringData={})).endswith(OPAQUE)


KEY = f"may create Secrets of ring keys only: named habitat-ring-*-key and labelled {MANAGER}=habitat-webhook"
IMMUTABLE = "may create immutable Secrets only: immutable must be true"
OPAQUE = "may create Secrets of type Opaque with the key ring-key alone"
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
    "no data": (secret(stringData={}), OPAQUE),
    "another key": (secret(stringData={"x": "y"}), OPAQUE),
    "one more key": (secret(stringData={"ring-key": "x", "x": "y"}), OPAQUE),
}


@pytest.mark.parametrize("case", REFUSED_SECRETS)
def test_no_other_secret_is_made(fenced: Fenced, common_place: str, case: str) -> None:
    body, said = REFUSED_SECRETS[case]
    assert fenced.refused("POST", f"{common_place}/secrets", body).endswith(said)


def master(name: str = "habitat-webhook-ring-keys", **parts: Any) -> dict[str, Any]:
    """The master key of the rings (not a real one)."""
    return secret(name, **({"stringData": {"master": "x", "made": "20260301120000"}} | parts))


def test_master_key_is_made_in_the_controller_s_own_namespace_alone(fenced: Fenced, place: str) -> None:
    path = f"{fenced.secrets}/habitat-webhook-ring-keys"
    try:
        assert fenced.ask("POST", fenced.secrets, master()) == CREATED
        assert fenced.ask("GET", path) == PASSED
        assert fenced.refused("PUT", path, fenced.read(path))
        assert fenced.refused("DELETE", path)
    finally:
        fenced.cluster.request("DELETE", path)
    assert fenced.refused("POST", f"{place}/secrets", master()).endswith(KEY)


@pytest.mark.parametrize(
    "body",
    [master(immutable=False), master(type="example.com/other"), master(labels={}), master("other")],
    ids=["mutable", "another type", "foreign", "another name"],
)
def test_no_other_secret_is_made_under_the_name_of_the_master_key(fenced: Fenced, body: dict[str, Any]) -> None:
    assert fenced.refused("POST", fenced.secrets, body).endswith(KEY)


def test_key_is_neither_overwritten_nor_deleted(fenced: Fenced, place: str) -> None:
    path = f"{place}/secrets/habitat-ring-default-key"
    assert fenced.ask("POST", f"{place}/secrets", secret()) == CREATED
    before = fenced.read(path)
    for way, request in (
        ("UPDATE", ("PUT", path, before)),
        ("UPDATE", ("PATCH", path, {"metadata": {"annotations": {"a": "b"}}})),
        ("DELETE", ("DELETE", path)),
        ("DELETE", ("DELETE", f"{place}/secrets")),  # the whole collection
    ):
        said = fenced.refused(*request)
        assert said.endswith(f"may create Secrets, and neither change nor delete one; this is {way}")
    assert fenced.read(path) == before
