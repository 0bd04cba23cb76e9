"""Test that any drift of a ring's headless Service is repaired, and that the fields of other writers are kept."""

import copy
import re
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from webhook.common.names.rings import Ring
from webhook.rings.core import service

RING = Ring("shop", "default")
NOT_READY = "the name leads to pods that end, or whose node is dead"
REVISION = "default.shop-20260301120000"

Service = dict[str, Any]


def stored() -> Service:
    """Return the Service as the API server sends it, with all defaults filled in."""
    actual = service.desired_service(RING)
    actual["metadata"] |= {"uid": "u-1", "resourceVersion": "42", "creationTimestamp": "2026-03-01T12:00:00Z"}
    for port in actual["spec"]["ports"]:
        port["targetPort"] = port["port"]
    actual["spec"] |= {"clusterIPs": ["None"], "internalTrafficPolicy": "Cluster", "sessionAffinity": "None"}
    return actual | {"status": {"loadBalancer": {}}}


def changed(**spec: Any) -> Service:
    actual = stored()
    actual["spec"] |= spec
    return actual


def test_desired_service_is_headless_for_ipv4_and_has_ready_pods_only() -> None:
    assert service.desired_service(RING) == {
        "apiVersion": "v1",
        "kind": "Service",
        "metadata": {
            "name": "habitat-ring-default",
            "namespace": "shop",
            "labels": {"app.kubernetes.io/managed-by": "habitat-webhook", "habitat.sh/ring": "default"},
        },
        "spec": {
            "type": "ClusterIP",
            "clusterIP": "None",
            "ipFamilyPolicy": "SingleStack",
            "ipFamilies": ["IPv4"],
            "selector": {"habitat.sh/ring": "default"},
            "ports": [
                {"name": "hab-gossip-udp", "port": 9638, "protocol": "UDP"},
                {"name": "hab-gossip-tcp", "port": 9638, "protocol": "TCP"},
                {"name": "hab-http", "port": 9631, "protocol": "TCP"},
            ],
        },
    }


def test_drift_ignores_additions_of_others_and_missing_defaults() -> None:
    actual = stored()
    actual["metadata"]["labels"]["team"] = "a"
    actual["metadata"]["annotations"] = {"note": "b"}
    actual["spec"] |= {"sessionAffinity": "ClientIP", "trafficDistribution": "PreferClose"}
    actual["spec"]["ports"][0]["appProtocol"] = "gossip"
    actual["spec"]["ports"].reverse()
    for unknown_to_old_servers in ("ipFamilyPolicy", "ipFamilies", "clusterIPs"):
        del actual["spec"][unknown_to_old_servers]
    assert service.drift(actual) == []


PORTS_NOW = stored()["spec"]["ports"]
DRIFT = {
    f"spec.publishNotReadyAddresses is true: {NOT_READY}": True,
    'spec.selector is "app=web", not "habitat.sh/ring=default": the name leads to other pods than the ring\'s': {
        "app": "web"
    },
    'spec.clusterIP is "10.0.0.7", not "None": the name answers with one address instead of the pods\' own': "10.0.0.7",
    'spec.ipFamilies is "IPv6", not "IPv4": Supervisors speak IPv4 only': ["IPv6"],
    'spec.ipFamilies is "IPv4, IPv6", not "IPv4": Supervisors speak IPv4 only': ["IPv4", "IPv6"],
    'spec.externalIPs is "192.0.2.1": traffic from outside the cluster would be led to the ring\'s pods': ["192.0.2.1"],
    "spec.ports: hab-gossip-udp (9638/UDP) is missing": PORTS_NOW[1:],
    "spec.ports: web (80/TCP) is not one of a ring's": [*PORTS_NOW, {"port": 80, "name": "web"}],
    "spec.ports: hab-http is 9631/TCP to 80 instead of 9631/TCP": [*PORTS_NOW[:2], PORTS_NOW[2] | {"targetPort": 80}],
}
"""Each message about drift, and the value of the field that causes it."""


@pytest.mark.parametrize("sentence", DRIFT)
def test_drift_says_in_plain_words_what_differs(sentence: str) -> None:
    assert service.drift(changed(**{re.split(r"\W", sentence)[1]: DRIFT[sentence]})) == [sentence]


def test_drift_has_every_difference() -> None:
    assert len(service.drift(changed(selector={}, publishNotReadyAddresses=True, ports=[]))) == 5


def test_drift_names_a_label_that_is_gone_or_changed() -> None:
    actual = stored()
    actual["metadata"]["labels"]["habitat.sh/ring"] = "other"
    assert service.drift(actual) == ['the label habitat.sh/ring is "other", not "default"']
    del actual["metadata"]["labels"]["habitat.sh/ring"]
    assert service.drift(actual) == ['the label habitat.sh/ring is missing; it should be "default"']


def test_ring_is_known_by_the_name_of_its_service() -> None:
    assert service.ring_of(stored()) == RING
    for name in ("habitat-ring-", "web", "my-habitat-ring-default"):
        assert service.ring_of({"metadata": {"name": name, "namespace": "shop"}}) is None


@pytest.mark.parametrize(
    "metadata",
    [
        {"name": "habitat-ring-default"},
        {"name": "habitat-ring-default", "labels": None},
        {"name": "habitat-ring-default", "labels": {"app.kubernetes.io/managed-by": "Helm"}},
        {"name": "web", "labels": {"app.kubernetes.io/managed-by": "habitat-webhook"}},
    ],
)
def test_service_without_our_name_and_label_is_not_ours(metadata: dict[str, Any]) -> None:
    actual = stored() | {"metadata": {"namespace": "shop"} | metadata}
    assert not service.is_ours(actual)


@pytest.mark.parametrize(
    "spec", [{"clusterIP": "10.96.0.7"}, {"ipFamilies": ["IPv6"]}, {"type": "NodePort", "clusterIP": "1.2.3.4"}]
)
def test_service_that_no_update_can_repair_is_replaced_and_keeps_what_others_wrote(spec: dict[str, Any]) -> None:
    actual = service.with_annotation(changed(**spec), service.KEY_REVISION, REVISION)
    actual["metadata"]["labels"]["team"] = "a"
    assert service.needs_recreation(actual)
    replacement = service.replacement(actual)
    assert service.drift(replacement) == []
    assert replacement["metadata"]["labels"]["team"] == "a"
    assert service.key_revision(replacement) == REVISION
    assert not {"uid", "resourceVersion", "creationTimestamp"} & replacement["metadata"].keys()


def test_ports_that_have_not_drifted_keep_what_others_added() -> None:
    actual = changed(selector={})
    actual["spec"]["ports"][2]["appProtocol"] = "http"
    repaired = service.repair(actual)
    assert repaired is not None
    assert repaired["spec"]["ports"] == actual["spec"]["ports"]


def test_annotations_of_others_stay_even_if_they_are_empty() -> None:
    actual = stored()
    actual["metadata"]["annotations"] = {"example.com/flag": ""}
    annotated = service.with_annotation(actual, service.RING_STATE, "{}")
    assert annotated["metadata"]["annotations"] == {"example.com/flag": "", service.RING_STATE: "{}"}
    assert service.with_annotation(annotated, service.RING_STATE, "")["metadata"]["annotations"] == {
        "example.com/flag": ""
    }


TEXTS = st.text("abc", max_size=3)
PORTS = st.fixed_dictionaries(
    {"port": st.integers(1, 65535)},
    optional={
        "name": st.sampled_from(["hab-http", "hab-gossip-udp", "web"]),
        "protocol": st.sampled_from(["TCP", "UDP"]),
        "targetPort": st.integers(1, 65535) | st.just("web"),
        "nodePort": st.just(30000),
    },
)
DAMAGE = st.fixed_dictionaries(
    {},
    optional={
        "type": st.sampled_from(["ClusterIP", "ExternalName", "NodePort", "LoadBalancer"]),
        "externalName": st.just("example.com"),
        "clusterIP": st.sampled_from(["None", "10.96.0.7", ""]),
        "clusterIPs": st.sampled_from([["None"], ["10.96.0.7"], None]),
        "ipFamilies": st.sampled_from([["IPv4"], ["IPv6"], ["IPv4", "IPv6"], [], None]),
        "ipFamilyPolicy": st.sampled_from(["SingleStack", "PreferDualStack", "RequireDualStack", None]),
        "publishNotReadyAddresses": st.booleans() | st.none(),
        "selector": st.dictionaries(TEXTS, TEXTS, max_size=2) | st.none(),
        "ports": st.lists(PORTS, max_size=4) | st.none(),
        "externalIPs": st.just(["192.0.2.1"]),
        "sessionAffinity": st.just("ClientIP"),
        "unknownField": st.just({"of": "a later Kubernetes"}),
    },
)


@st.composite
def damaged(draw: st.DrawFn) -> Service:
    """Draw a ring's Service whose spec, labels, and annotations were changed arbitrarily."""
    actual = stored()
    removed = draw(st.sets(st.sampled_from(sorted(actual["spec"]))))
    actual["spec"] = {k: v for k, v in actual["spec"].items() if k not in removed} | draw(DAMAGE)
    actual["metadata"]["labels"] |= draw(st.dictionaries(st.sampled_from(["habitat.sh/ring", "team"]), TEXTS))
    if annotations := draw(st.dictionaries(st.sampled_from(["note", service.KEY_REVISION]), TEXTS)):
        actual["metadata"]["annotations"] = annotations
    return actual


def foreign_fields(actual: Service) -> dict[str, Any]:
    """Return the fields that the controller must not change."""
    metadata = {k: v for k, v in actual["metadata"].items() if k != "labels"}
    spec = {k: actual["spec"].get(k) for k in ("sessionAffinity", "internalTrafficPolicy", "unknownField")}
    return {"metadata": metadata, "team": actual["metadata"]["labels"].get("team"), "spec": spec}


@given(damaged())
def test_cached_projection_gives_the_same_results_as_the_whole_service(actual: Service) -> None:
    cached = service.projection(actual)
    assert cached is not None
    assert service.drift(cached) == service.drift(actual)
    assert service.key_revision(cached) == service.key_revision(actual)
    assert service.is_ours(cached) == service.is_ours(actual)
    assert service.needs_recreation(cached) == service.needs_recreation(actual)


def test_cached_projection_stays_small_however_much_a_tenant_writes() -> None:
    names = [f"n{number}" for number in range(5000)]
    actual = changed(
        ports=[{"name": name, "port": 1, "protocol": "TCP"} for name in names],
        selector=dict.fromkeys(names, "x"),
        externalIPs=names,
    )
    actual["metadata"]["labels"] |= dict.fromkeys(names, "x")
    actual["metadata"]["annotations"] = {"note": "x" * 100_000, service.KEY_REVISION: "x" * 100_000}
    cached = service.projection(actual)
    assert cached is not None
    assert service.drift(cached)
    assert len(repr(cached)) < 2000


@given(damaged())
def test_any_drift_is_repaired_and_nothing_else_is_changed(actual: Service) -> None:
    before = copy.deepcopy(actual)
    if service.needs_recreation(actual):
        assert service.drift(actual)
        assert service.drift(service.replacement(actual)) == []
        assert service.is_ours(service.replacement(actual))
    elif (repaired := service.repair(actual)) is None:
        assert service.drift(actual) == []
    else:
        assert service.drift(actual)
        assert (service.drift(repaired), service.repair(repaired)) == ([], None)
        assert foreign_fields(repaired) == foreign_fields(before)
        assert repaired["spec"]["clusterIPs"] == ["None"]
        assert not {"externalName", "externalIPs"} & repaired["spec"].keys()
    assert actual == before
