"""The controller and its Services with a scripted API server and a virtual clock."""

from __future__ import annotations

import io
from dataclasses import dataclass, field, replace
from typing import Any, cast
from unittest.mock import Mock

import pytest

from tests.controller.rings.members import member
from tests.controller.rings.secret_store import Secrets, keeper, user
from webhook.annotations.rings import Ring
from webhook.controller.rings import masterkey, service
from webhook.controller.rings.controller import Controller
from webhook.controller.rings.metrics import ControllerMetrics
from webhook.controller.rings.pods import Member
from webhook.controller.rings.reconcile import services as services_module
from webhook.controller.rings.reconcile.configs import Version
from webhook.controller.rings.reconcile.services import Services
from webhook.controller.rings.reconcile.steps import Steps
from webhook.controller.rings.rollout import generation
from webhook.controller.rings.settings import RingSettings
from webhook.kube.client import Client
from webhook.kube.errors import ApiError
from webhook.kube.queue import WorkQueue
from webhook.runtime.log import Log

RING = Ring("shop", "payments")
SETTINGS = {"metadata": {"name": "settings", "resourceVersion": "1"}}


@dataclass(slots=True)
class Server:
    """An API server that refuses what is made, and has what is listed.

    asked: what it was asked, in that order. allowed: the resource that can be made, "" for none.
    """

    refusal: ApiError = field(default_factory=lambda: ApiError(403, "Forbidden", "exceeded quota"))
    listed: list[dict[str, Any]] = field(default_factory=list)
    asked: list[str] = field(default_factory=list)
    allowed: str = ""
    namespace: str = "habitat-webhook"
    patched: list[str] = field(default_factory=list)

    def get(self, path: str, **_options: Any) -> dict[str, Any]:
        master = masterkey.secret("", "", masterkey.MasterKey("20260301120000", bytes(32)))
        return SETTINGS if "/configmaps/" in path else master

    def patch(self, path: str, _operations: object, **_options: Any) -> dict[str, Any]:
        self.patched.append(path.rpartition("/")[2])
        return {}

    def create(self, path: str, body: dict[str, Any], **_options: Any) -> dict[str, Any]:
        self.asked.append(f"create {path}")
        if self.allowed and path.endswith(self.allowed):
            return body | {"metadata": body["metadata"] | {"uid": "1"}}
        raise self.refusal

    def list(self, path: str, **_options: Any) -> list[tuple[list[dict[str, Any]], str]]:
        self.asked.append(f"list {path}")
        return [(self.listed, "1")]

    def replace(self, path: str, _body: dict[str, Any], **_options: Any) -> dict[str, Any]:
        self.asked.append(f"replace {path}")
        raise self.refusal

    def delete(self, _path: str, *, uid: str) -> None:
        self.asked.append(f"delete {uid}")


@dataclass(slots=True)
class Clock:
    now: float = 1000.0

    def __call__(self) -> float:
        return self.now


@pytest.fixture
def clock(monkeypatch: pytest.MonkeyPatch) -> Clock:
    monkeypatch.setattr("time.monotonic", made := Clock())
    return made


def services(server: Server, metrics: ControllerMetrics, store: dict[str, dict[str, Any]]) -> Services:
    return Services(cast("Client", server), store, linger=300.0, allowed=lambda: True, metrics=metrics, events=Mock())


def gauge(metrics: ControllerMetrics, name: str) -> float | None:
    return metrics.exposition.registry.get_sample_value(f"habitat_webhook_{name}")


def foreign() -> dict[str, Any]:
    return {"metadata": {"namespace": "shop", "name": RING.service, "uid": "1", "labels": {}}}


def test_taken_service_name_is_looked_at_once_a_minute_however_many_pods_come(clock: Clock) -> None:
    server = Server(ApiError(409, "AlreadyExists", "taken"), [foreign()])
    metrics = ControllerMetrics()
    looked = services(server, metrics, {})
    for _ in range(50):
        again = looked.needed(RING, [], None)
        assert again is not None
        assert 0 < again <= services_module.FOREIGN_SECONDS
        clock.now += 0.5
    assert len(server.asked) == 2  # the create and the list
    clock.now += services_module.FOREIGN_SECONDS
    looked.needed(RING, [], None)
    assert len(server.asked) == 4
    assert gauge(metrics, "foreign_services") == 1


def test_service_that_has_changed_since_it_was_read_is_looked_at_again() -> None:
    """The watch does not report a change of what the controller does not keep, and new pods wait for the key."""
    found = service.desired(RING) | {"metadata": service.desired(RING)["metadata"] | {"uid": "1"}}
    server = Server(ApiError(409, "Conflict", "changed"), [found])
    looked = services(server, ControllerMetrics(), {f"shop/{RING.service}": found})
    assert looked.needed(RING, [], "payments.shop-20260301120000") == services_module.LAG_SECONDS


def test_missing_namespace_is_told_and_no_silence() -> None:
    missing = ApiError(404, "NotFound", 'namespaces "shop" not found')
    with pytest.raises(ApiError, match="namespaces"):
        services(Server(missing), ControllerMetrics(), {}).needed(RING, [], None)


def test_key_is_not_missed_in_a_namespace_that_has_left_the_ring() -> None:
    looked, metrics = keeper(Secrets({f"shop/{RING.key_secret_in('shop')}": {}}), check=60.0)
    own, guest = user(RING), user(RING, "lab")
    found = service.with_key_revision(service.desired(RING), f"{RING}-20250101000000")
    looked.reconcile(RING, [own, guest], found, Steps())
    assert gauge(metrics, "ring_keys_missing") == 1
    looked.reconcile(RING, [own], found, Steps())
    assert gauge(metrics, "ring_keys_missing") == 0


def controller(server: Server, clock: Clock, *, leading: bool) -> Controller:
    """A controller that acts, with one pod that waits for its key."""
    made = Controller(
        cast("Client", server),
        RingSettings(),
        leading=lambda: leading,
        identity="one",
        metrics=ControllerMetrics(),
        log=Log("error", io.BytesIO()),
    )
    made._queue = WorkQueue(clock=clock)
    made._index.put(user(RING, started=False, running_since=None))
    made._acting.set()
    return made


def test_secret_that_is_refused_for_ten_minutes_is_tried_later_each_time(clock: Clock) -> None:
    """However many other looks at the ring there are: its other steps succeed, and pods come and go."""
    server = Server(allowed="services")
    looked = controller(server, clock, leading=True)
    looked._queue.add(RING)
    end = clock.now + 600
    while clock.now < end:
        if ring := looked._queue.get(0):
            looked._reconcile(ring)
            looked._queue.done(ring)
        clock.now += 0.25
        if clock.now % 10 < 0.25:
            looked._queue.add(RING)
    assert 10 <= sum("secrets" in asked for asked in server.asked) <= 20


def test_controller_that_stands_by_keeps_no_rings_to_ask(clock: Clock) -> None:
    """Every ring that ever existed would stay in its queue, since it never looks at one."""
    standby = controller(Server(), clock, leading=False)
    standby._acting.clear()
    standby._heal({RING})
    assert not standby._rounds._queue._timers
    standby._acting.set()
    standby._heal({RING})
    assert standby._rounds._queue._timers


def test_ring_is_looked_at_again_when_a_lease_was_renewed_late(clock: Clock) -> None:
    """Leadership has not ended then, so it does not begin anew with a look at every ring."""
    looked = controller(Server(), clock, leading=False)
    looked._reconcile(RING)
    clock.now += 0.5
    assert looked._queue.get(0) == RING


def test_leader_that_leads_again_gives_an_empty_ring_all_its_time(clock: Clock) -> None:
    """Meanwhile another may have led, and the ring may have had members."""
    server = Server()
    found = service.desired(RING) | {"metadata": service.desired(RING)["metadata"] | {"uid": "1"}}
    looked = services(server, ControllerMetrics(), {f"shop/{RING.service}": found})
    assert looked.empty(RING) == 300.0
    clock.now += 3600
    looked.clear()
    assert looked.empty(RING) == 300.0
    clock.now += 200
    looked.needed(RING, [], None)
    assert looked.empty(RING) == 300.0, "a pod has come back in time"
    assert server.asked == []
    clock.now += 301
    assert looked.empty(RING) is None
    assert server.asked == ["delete 1"]


@pytest.mark.parametrize("name", ["ring_keys_missing", "foreign_services"])
def test_former_leader_claims_nothing(clock: Clock, name: str) -> None:
    missed, metrics = keeper(Secrets())
    missed.reconcile(RING, [user(RING)], service.with_key_revision(service.desired(RING), "payments-1"), Steps())
    looked = services(Server(ApiError(409, "AlreadyExists", "taken"), [foreign()]), metrics, {})
    looked.needed(RING, [], None)
    assert gauge(metrics, name) == 1
    missed.clear()
    looked.clear()
    assert gauge(metrics, name) == 0


@pytest.mark.parametrize("ring", [RING, None])
def test_configuration_rolls_out_in_waves_although_other_steps_fail(clock: Clock, ring: Ring | None) -> None:
    server = Server()
    made = controller(server, clock, leading=True)
    made._configs.versions = {"ConfigMap": {"shop/settings": Version("shop", "settings", "1")}}
    pods = [member(n, ring=ring, managed=False, config_map="settings", generation="old") for n in (2, 3)]
    updated = replace(pods[1], generation=generation("ConfigMap", SETTINGS))

    def patched(after: float, *changed: Member) -> list[str]:
        clock.now += after
        for pod in changed:
            made._pod(None, pod)
        made._reconcile(ring or Ring("shop", ""))
        return server.patched

    assert patched(0, *pods) == ["web-3"]
    assert patched(1, updated) == ["web-3"]
    assert patched(5, replace(updated, ready=False)) == ["web-3"]
    assert patched(1, updated) == ["web-3", "web-2"]


def test_pods_of_a_ring_that_is_not_shared_get_an_event_and_no_peers(clock: Clock) -> None:
    server = Server()
    made = controller(server, clock, leading=True)
    made._reconciler.events = events = Mock()
    for number in (2, 3):
        made._pod(None, member(number, ring=Ring("infra", "hidden"), label="hidden.infra"))
    clock.now += 1
    made._reconcile(made._queue.get(0))
    assert server.patched == server.asked == []
    assert events.event.call_args.args[1:3] == ("Warning", "RingNotShared")


def test_new_leader_reconciles_all_rings_also_those_with_only_a_service(clock: Clock) -> None:
    made, empty = controller(Server(), clock, leading=True), Ring("shop", "empty")
    made._services.store = {f"shop/{empty.service}": service.desired(empty)}
    made.begin()
    assert {made._queue.get(0), made._queue.get(0)} == {RING, empty}
