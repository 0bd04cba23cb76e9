"""Test which address, ports, and pods the controller takes from a Service."""

import pytest

from webhook.rings.binds.bound_services import bound_service
from webhook.rings.core.selectable import selectable

POD = selectable({"app": "db"}, [])
SELECTING = {"selector": {"app": "db"}, "ports": [{"port": 5432}]}


def service(**spec):
    return bound_service({"metadata": {"namespace": "shop", "name": "db"}, "spec": spec})


@pytest.mark.parametrize(
    ("spec", "address"),
    [
        ({"clusterIP": "10.96.0.9", "externalName": "db.example.com"}, "10.96.0.9"),
        ({"clusterIP": "fd00::9", "clusterIPs": ["fd00::9", "10.96.0.9"]}, "10.96.0.9"),
        ({"clusterIP": "None", "externalName": "db.example.com"}, ""),
        ({"type": "ExternalName", "externalName": "db.example.com"}, "db.example.com"),
        ({"type": "ExternalName"}, ""),
    ],
)
def test_address_is_the_ipv4_address_or_the_name_of_an_external_service(spec, address):
    assert service(**spec).address == address


def test_only_an_external_name_has_ports_that_it_does_not_list():
    external = service(type="ExternalName", externalName="db.example.com")
    assert (external.port_number("6432"), service(**SELECTING).port_number("6432")) == (6432, None)


@pytest.mark.parametrize(
    ("spec", "namespace", "expected"),
    [
        (SELECTING, "shop", True),
        (SELECTING, "other", False),
        (SELECTING | {"selector": {}}, "shop", False),
        (SELECTING | {"type": "ExternalName"}, "shop", False),
    ],
)
def test_service_leads_only_to_selected_pods_of_its_namespace(spec, namespace, expected):
    found = service(**spec)
    assert (found.selects(namespace, POD), found.may_lead_to(namespace, POD)) == (expected, expected)


@pytest.mark.parametrize(("terms", "expected"), [(16, True), (17, False)])
def test_selector_with_too_many_terms_is_not_kept(terms, expected):
    labels = {f"label-{number}": "a" for number in range(terms)}
    assert service(selector=labels).selects("shop", selectable(labels, [])) is expected
