"""Problems are those of the next pod, and a running pod keeps what it needs."""

from dataclasses import replace

import orjson
import pytest

from tests.rings.binds.conditions.members import BIND, CLUSTER_IP, HTTP, METRICS, TARGET, service, service_consumer
from webhook.rings.binds.backends import Backend
from webhook.rings.binds.offers import Offer
from webhook.rings.binds.problems import BindCause

ONE_PORT = service()
TWO_PORTS = service(ports=[HTTP, METRICS])
EXTERNAL = service(type="ExternalName", externalName="db.example.com", clusterIP="", ports=[{"port": 5432}])
WITH_PASSWORD = ("port", "password")
OLD, NEW = {"port": 80, "password": "old"}, {"port": 80, "password": "new"}


def offer(found=ONE_PORT, *, required=("port",), supplied=None, port="", namespace="shop", **backend):
    target, table = replace(TARGET, port=port, namespace=namespace), orjson.dumps({"backend": supplied or {}})
    return Offer(service_consumer().pod, target, replace(BIND, required=required), table, Backend(found, **backend))


def causes(made):
    return [(problem.cause, *problem.exports) for problem in made.problems]


@pytest.mark.parametrize(
    ("found", "cause"),
    [
        (None, (BindCause.SERVICE_MISSING,)),
        (service(clusterIP="None"), (BindCause.SERVICE_HEADLESS,)),
        (service(), (BindCause.PORT_MISSING, "https")),
    ],
)
def test_service_that_cannot_serve_a_bind_is_reported_even_while_its_pods_start(found, cause):
    assert causes(offer(found, port="https", is_starting=True)) == [cause]


@pytest.mark.parametrize(
    ("found", "system"),
    [(service(), (CLUSTER_IP, "web.shop.svc.cluster.local")), (EXTERNAL, ("db.example.com", "db.example.com"))],
)
def test_member_has_the_address_and_the_name_of_the_service(found, system):
    assert offer(found).system[:2] == system


@pytest.mark.parametrize("found", [None, service(), TWO_PORTS])
def test_bind_to_another_namespace_has_only_the_port_that_it_gives_as_a_number(found):
    by_number, by_name = (offer(found, namespace="other", port=port) for port in ("81", "http"))
    assert (by_number.system.ip, by_number.exports, causes(by_number)) == (
        "web.other.svc.cluster.local",
        {"port": 81},
        [],
    )
    assert (by_name.exports, causes(by_name)) == ({}, [(BindCause.EXPORT_MISSING, "port")])


@pytest.mark.parametrize("ready", [[], [{"port": 9000}]], ids=["no export", "a port that the Service lacks"])
def test_second_port_is_reported_while_a_running_consumer_keeps_the_first(ready):
    made = offer(TWO_PORTS, ready=ready)
    assert causes(made) == [(BindCause.PORT_UNCLEAR, "http", "metrics")]
    assert made.update({"port": 80}) == {"port": 80}


@pytest.mark.parametrize(
    ("found", "options", "port"),
    [
        (TWO_PORTS, {"port": "http"}, 80),
        (TWO_PORTS, {"ready": [{"port": 80}]}, 80),
        (TWO_PORTS, {"supplied": {"port": 1}}, 1),
        (EXTERNAL, {"port": "1"}, 1),
        (None, {"namespace": "other", "ready": [{"port": 1}]}, 1),
    ],
)
def test_port_is_clear_if_the_bind_or_the_provider_or_the_consumer_says_which(found, options, port):
    made = offer(found, **options)
    assert (made.exports, causes(made)) == ({"port": port}, [])


def test_second_port_does_not_concern_a_package_that_needs_none():
    assert not causes(offer(TWO_PORTS, required=("password",), supplied={"password": "mine"}))


def test_password_of_a_former_provider_is_reported_while_a_running_consumer_keeps_it():
    made = offer(EXTERNAL, required=WITH_PASSWORD)
    assert causes(made) == [(BindCause.EXPORT_MISSING, "password")]
    assert made.update(OLD) == {"port": 5432, "password": "old"}


def test_exports_of_a_provider_that_starts_are_not_called_missing():
    assert not causes(offer(required=WITH_PASSWORD, is_starting=True))


def test_new_consumer_gets_the_exports_of_a_pod_that_is_not_ready_only_if_none_is():
    assert (offer(others=[NEW]).exports, offer(ready=[OLD], others=[NEW]).exports) == (NEW, OLD)


def test_newer_pod_of_another_package_does_not_hide_the_required_exports():
    made = offer(required=WITH_PASSWORD, ready=[{}, NEW])
    assert (made.exports, made.update(OLD), causes(made)) == (NEW, NEW, [])


def test_running_consumer_keeps_its_exports_while_a_ready_pod_has_them():
    made = offer(ready=[NEW, OLD])
    assert (made.exports, made.update(OLD)) == (NEW, OLD)


def test_running_consumer_keeps_only_the_required_exports_that_a_new_release_lacks():
    assert offer(required=(*WITH_PASSWORD, "user"), ready=[{}]).update(OLD | {"unused": 1}) == OLD


def test_running_consumer_never_follows_a_release_that_is_not_ready():
    assert offer(others=[NEW]).update(OLD) == OLD


def test_port_in_quotes_keeps_them_while_no_pod_is_ready():
    assert offer().update({"port": "80"}) == {"port": "80"}
