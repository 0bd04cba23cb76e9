"""A bind to a Service gets the provider's exports from another ring of its namespace, and no other pod gets them."""

import pytest

from testbed.samples.ring_pods import injected_pod, stored
from tests.rings.binds.application import CLUSTER_IP, SWEEP_SECONDS, Application
from tests.rings.binds.test_service_binds import BIND, SECRET, only
from webhook.common.names.rings import Ring
from webhook.rings.binds.bound_services import bound_service
from webhook.rings.binds.neighbors import Neighbors
from webhook.rings.core.pod_parser import ring_pod
from webhook.rings.rounds.runner import RoundRunner

PROXY, WEB, GREEN, SHARED, KEPT = (Ring("shop", name) for name in ("proxy", "web", "green", "shared", "default"))
PROVIDER, CONSUMER = {"ring": WEB, "key": bytes(32)}, {"ring": PROXY, "key": b"\1" * 32}


class SeparateRings(Application):
    """Runs the rounds of each ring separately, those of the consumers first."""

    is_standby = False

    def start_controller(self):
        self.neighbors = Neighbors(
            lambda *name: self.services.get(name),
            lambda namespace: [pod for pod in self.pods.values() if pod.namespace == namespace],
            lambda _: [pod for pod in self.pods.values() if pod.service_binds],
            lambda ring: ring == SHARED,
            lambda _: setattr(self, "_due", 0.0),
        )
        self.runner = {
            ring: RoundRunner(self.client, allowed=lambda: not self.is_standby, neighbors=self.neighbors)
            for ring in (PROXY, SHARED, KEPT, WEB, GREEN)
        }
        self._due = 0.0

    def _round(self, _disconnected):
        self._due = self.lab.clock.now + SWEEP_SECONDS
        for ring, runner in self.runner.items():
            pods = [pod for pod in self.pods.values() if pod.ring == ring]
            result = runner.run(pods, self.now, standby=self.is_standby, repeats_binds=self.is_standby)
            self._due = min(self._due, self.lab.clock.now + (result.requeue_after or SWEEP_SECONDS))


def started(provider=PROVIDER, bind=BIND, **consumer):
    application = SeparateRings()
    application.service()
    application.provider(SECRET, **provider)
    address = application.consumer(bind, **CONSUMER | consumer)
    application.run(15)
    return application, address


def test_consumer_starts_with_all_exports_and_keeps_them_through_rollouts_and_a_new_controller():
    application, consumer = started()
    application.roll_out(config=SECRET, **PROVIDER)
    application.start_controller()
    application.run(30)
    assert application.rendered[consumer] == only(CLUSTER_IP, port=80, password="one")


def test_changed_export_reaches_the_consumer():
    application, consumer = started()
    application.configs[application.providers()[0]] = SECRET.replace("one", "two")
    assert application.seconds_until(lambda: application.first(consumer)[1]["password"] == "two") < 45


def test_new_controller_does_not_switch_between_the_exports_of_two_rings():
    application, consumer = started(PROVIDER | {"ring": GREEN})
    application.provider(SECRET.replace("one", "two"), **PROVIDER)
    application.run(15)
    application.start_controller()
    for runner in (WEB, PROXY):
        application.runner[runner].run(
            [pod for pod in application.pods.values() if pod.ring == runner], application.now
        )
    application.run(30)
    assert application.rendered[consumer] == only(CLUSTER_IP, port=80, password="one")


def test_standby_gives_a_restarted_consumer_its_exports():
    application, consumer = started(required=("port", "password"))
    application.is_standby = True
    application.start_controller()
    application.restart_container(consumer, "1" * 32)
    application.run(15)
    assert application.first(consumer) == (CLUSTER_IP, {"port": 80, "password": "one"})


@pytest.mark.parametrize(
    "consumer",
    [
        {"ring": SHARED},
        {"ring": KEPT, "has_implicit_ring": True},
        {"key": None},
        {"namespace": "other", "bind": f"{BIND}.shop:80"},
        {"bind": "backend:service/db"},
    ],
    ids=[
        "in a shared ring",
        "in the ring of its namespace",
        "without a key",
        "in another namespace",
        "with a bind to another Service",
    ],
)
def test_no_other_consumer_gets_the_exports(consumer):
    application, address = started(**consumer)
    application.service("db", selector={"app": "db"})
    entitled = application.consumer(BIND, **CONSUMER | {"ring": GREEN})
    application.run(15)
    assert (application.first(address)[1], application.first(entitled)[1]["password"]) == ({"port": 80}, "one")


@pytest.mark.parametrize(
    ("provider", "consumer", "selector", "is_passed"),
    [
        ({}, {}, {"habitat.sh/service": "web"}, True),
        ({}, {"gateway_auth": "none"}, {"habitat.sh/service": "web"}, False),
        ({"gateway_auth": "none"}, {"gateway_auth": "none"}, {"habitat.sh/service": "web"}, True),
        ({}, {}, {"habitat.sh/leader": "true"}, False),
        ({"topology": "leader"}, {}, {"habitat.sh/leader": "true"}, True),
    ],
)
def test_exports_reach_no_open_gateway_and_come_from_no_bystander(provider, consumer, selector, is_passed):
    web = ring_pod(stored(injected_pod("web-0", ring="web", **provider)))
    proxy = ring_pod(stored(injected_pod("proxy-0", ring="proxy", bind=BIND, **consumer)))
    spec = {"clusterIP": CLUSTER_IP, "selector": selector, "ports": [{"port": 80}]}
    service = bound_service({"metadata": {"namespace": "shop", "name": "web"}, "spec": spec})
    assert Neighbors(pods_in=lambda _: [web, proxy]).providers(proxy, service) == [web] * is_passed
