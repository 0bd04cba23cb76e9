"""Test that ring keys are derived from the master key and restored, and that a ring never gets a second key."""

from typing import Any

import pytest

from testbed.rings.model.pods import SHARED, keyed_pod
from testbed.samples.ring_keys import read
from tests.controller.rings.harness import Api, Harness, Object
from webhook.common.kube.client import ApiError
from webhook.common.names.rings import Ring
from webhook.controller.core.services import WATCH_LAG_SECONDS
from webhook.inject.annotations.binds import ServiceBind
from webhook.rings.core import keys, service
from webhook.rings.core.keys import RingKey

MASTER = "habitat-webhook/habitat-webhook-ring-keys"
OWN, GUEST = "infra/habitat-ring-shared-key", "shop/habitat-ring-shared.infra-key"
OLD = RingKey("shared.infra-20250101000000", bytes(range(32)))
NO_KEY = {"key_secret": "", "key_present": False}
QUOTA = ApiError(403, "Forbidden", "exceeded quota")


class KeyHarness(Harness):
    """A controller that checks the Secrets in every reconciliation.

    `recorded` is the key revision on the ring's Service, and `own` is the Secret in the ring's own namespace.
    """

    def __init__(self, api: Api | None = None, *, recorded: str = "", own: Any = None, **settings: Any) -> None:
        super().__init__(api, **({"key_check": 0} | settings))
        self.secrets, self.material = self.api.objects["secrets"], self.rings.rounds.keys.material
        if recorded:
            self.api.add_service(SHARED, {service.KEY_REVISION: recorded})
        if own is not None:
            self.secrets[OWN] = own

    def warnings(self) -> list[tuple[str, bool]]:
        """Return the reason of each warning on the Service, and whether its note names the guest's Secret."""
        return [(event.reason, GUEST in event.note) for event in self.service_events() if event.kind == "Warning"]


def as_written(secret: Object) -> Object:
    """Return a Secret without the fields that the API server assigns."""
    return secret | {"metadata": secret["metadata"] | {"uid": None, "resourceVersion": None}}


def test_key_is_the_same_in_every_namespace_and_only_the_master_key_is_read() -> None:
    harness, with_its_own = KeyHarness(), keyed_pod(key_secret="")
    assert harness.material(keyed_pod()) is None
    harness.reconcile(keyed_pod(), keyed_pod("shop"), with_its_own)
    key = read(harness.secrets[OWN])
    assert (read(harness.secrets[GUEST]), harness.api.annotation(SHARED, service.KEY_REVISION)) == (key, key.revision)
    assert {call for call in harness.api.calls if call.startswith("get")} == {f"get secrets {MASTER}"}
    assert [event.reason for event in harness.service_events()] == ["RingKeyCreated"]
    assert [*map(harness.material, (keyed_pod(), keyed_pod("shop"), with_its_own))] == [
        key.material,
        key.material,
        None,
    ]


@pytest.mark.parametrize("fields", [{"has_leader_topology": True}, {"service_binds": (ServiceBind("db", "db"),)}])
def test_standby_has_the_key_of_a_ring_with_leaders_or_binds_and_writes_nothing(fields: dict[str, object]) -> None:
    active, member = KeyHarness(), keyed_pod(**fields)
    active.reconcile(member)
    standby = KeyHarness(active.api)
    standby.leading, active.api.calls = False, []
    standby.watch(member, ring=SHARED)
    standby.controller._stand_by(SHARED)
    assert standby.material(member) == active.material(member) is not None
    assert active.api.calls == [f"get secrets {MASTER}"]


@pytest.mark.parametrize(("deleted", "restart"), [(OWN, False), (OWN, True), (MASTER, False)])
def test_deleted_key_comes_back_identical(deleted: str, restart: bool) -> None:
    harness = KeyHarness()
    harness.reconcile(keyed_pod())
    before = as_written(harness.secrets.pop(deleted))
    harness = KeyHarness(harness.api) if restart else harness
    harness.reconcile(keyed_pod())
    assert (as_written(harness.secrets[deleted]), harness.metric("ring_keys_missing")) == (before, 0)


def test_key_checks_of_many_rings_are_as_frequent_as_those_of_a_hundred() -> None:
    harness = KeyHarness(key_check=60)
    waits = [harness.reconcile(keyed_pod("shop", Ring("shop", f"ring-{n}"))).requeue_after for n in range(200)]
    assert (waits[0], waits[-1]) == (60, 120)


def test_damaged_master_key_yields_no_key_and_is_named_in_the_error() -> None:
    harness = KeyHarness()
    harness.secrets[MASTER] = {"data": {"master": "AAAA"}}
    assert f"the Secret {MASTER} holds no master key" in str(harness.reconcile(keyed_pod()).error)
    assert OWN not in harness.secrets


def test_unknown_key_is_never_replaced_and_is_missing_while_a_guest_needs_it() -> None:
    harness = KeyHarness(recorded=OLD.revision, own=keys.secret(SHARED, "infra", OLD))
    for guests in ([], [keyed_pod("shop")], [], [keyed_pod("shop")]):
        harness.reconcile(keyed_pod(), *guests)
        assert harness.metric("ring_keys_missing") == len(guests)
    assert harness.warnings() == [("RingKeyMissing", True)] * 2
    assert (read(harness.secrets[OWN]), GUEST in harness.secrets, harness.material(keyed_pod())) == (OLD, False, None)
    harness.api.objects["services"].clear()
    harness.reconcile(keyed_pod(), keyed_pod("shop"))
    assert harness.api.annotation(SHARED, service.KEY_REVISION) == OLD.revision, "a new Service names the same key"
    harness.controller.on_stopped_leading()
    assert harness.metric("ring_keys_missing") == 0


@pytest.mark.parametrize("recorded", [OLD.revision, ""])
def test_key_of_0_1_0_is_adopted_if_the_controller_may_read_it(recorded: str) -> None:
    """Adoption lets the controller heal the ring, give the key to guests, and restore a deleted Secret."""
    harness = KeyHarness(recorded=recorded, own=keys.secret(SHARED, "infra", OLD), adopt_keys="shared")
    harness.reconcile(keyed_pod(), keyed_pod("shop"))
    del harness.secrets[OWN]
    harness.reconcile(keyed_pod(), keyed_pod("shop"))
    assert read(harness.secrets[OWN]) == read(harness.secrets[GUEST]) == OLD
    assert harness.material(keyed_pod()) == harness.material(keyed_pod("shop")) == OLD.material
    assert (harness.warnings(), harness.metric("ring_keys_missing")) == ([], 0)


@pytest.mark.parametrize("data", [{}, {"ring-key": "AAAA"}, {"ring-key": "?"}, {"ring-key": "U1lNLVNFQy0xCmEKCkFB"}])
def test_key_that_no_supervisor_can_use_is_not_adopted(data: dict[str, str]) -> None:
    harness = KeyHarness(recorded=OLD.revision, own={"data": data}, adopt_keys="shared")
    harness.reconcile(keyed_pod())
    assert harness.material(keyed_pod()) is None


def test_key_is_not_created_while_a_pod_of_the_ring_runs_without_one() -> None:
    """After an upgrade from 0.1.0, new pods wait instead of splitting the ring."""
    harness = KeyHarness(key_check=60)
    harness.api.add_service(SHARED)
    harness.reconcile(keyed_pod(**NO_KEY), keyed_pod(has_started=False))
    assert (harness.secrets, harness.warnings()) == ({}, [("KeysDiffer", False)])


@pytest.mark.parametrize(
    "other", [{"key_present": True}, {"has_started": False}, {"namespace": "shop"}, {"terminating_or_finished": True}]
)
def test_key_is_created_although_a_pod_that_does_not_count_has_none(other: dict[str, Any]) -> None:
    harness = KeyHarness()
    harness.reconcile(keyed_pod(**(NO_KEY | other)), keyed_pod())
    assert OWN in harness.secrets


def test_secret_that_exists_before_any_revision_was_recorded_holds_an_unknown_key() -> None:
    """The master key or the revision from 0.1.0 is lost, and the ring was scaled to 0, so no pod shows its age."""
    harness = KeyHarness(own={"data": {}})
    harness.reconcile(keyed_pod("shop"), keyed_pod())
    assert (harness.warnings(), harness.material(keyed_pod())) == ([("RingKeyMissing", True)], None)
    assert harness.secrets.pop(OWN) == {"data": {}}
    KeyHarness(harness.api).reconcile(keyed_pod())
    assert harness.secrets.keys() == {MASTER}


def test_ring_that_is_older_than_the_master_key_gets_no_derived_key() -> None:
    """Version 0.1.0 recorded no revision on a Service that it had created again."""
    harness = KeyHarness()
    harness.reconcile(keyed_pod(running_since=1_700_000_000.0), keyed_pod("shop"))
    assert harness.secrets.keys() == {MASTER}


@pytest.mark.parametrize("guest_has", ["a Secret", "an old pod", "a full quota"])
def test_key_is_created_whatever_a_guest_has(guest_has: str) -> None:
    harness = KeyHarness()
    if guest_has == "a Secret":
        harness.secrets[GUEST] = {"data": {}}
    elif guest_has == "a full quota":
        harness.api.refusals["secrets shop/"] = QUOTA
    harness.reconcile(keyed_pod("shop", running_since=1_700_000_000.0), keyed_pod())
    assert harness.material(keyed_pod()) == read(harness.secrets[OWN]).material
    assert harness.warnings() == ([("KeysDiffer", True)] if guest_has == "a Secret" else [])


def test_key_is_known_while_a_full_quota_hides_whether_its_secret_exists() -> None:
    first = KeyHarness()
    first.reconcile(keyed_pod())
    first.api.refusals["secrets infra/"] = QUOTA
    harness = KeyHarness(first.api)
    assert harness.reconcile(keyed_pod()).error is None
    assert harness.material(keyed_pod()) == read(harness.secrets[OWN]).material


@pytest.mark.parametrize(
    ("status", "created"), [(403, True), (500, False), (0, True)], ids=["quota", "error", "foreign"]
)
def test_key_is_created_without_a_service_only_if_there_can_be_none(status: int, created: bool) -> None:
    harness = KeyHarness()
    if status:
        harness.api.refusals["create services"] = ApiError(status, "", "no")
    else:
        harness.api.add_service(SHARED)["metadata"]["labels"] = {}
    harness.reconcile(keyed_pod())
    assert (OWN in harness.secrets) == created


def test_key_is_not_created_until_the_watch_shows_that_the_service_names_it() -> None:
    """The next controller could not tell it from an unknown key. The watch reports no conflict, so it is retried."""
    harness = KeyHarness()
    harness.api.add_service(SHARED)
    harness.api.refusals["replace"] = ApiError(409, "Conflict", "changed")
    assert harness.reconcile(keyed_pod()).requeue_after == WATCH_LAG_SECONDS
    harness.api.refusals.clear()
    for created in (False, True):
        harness.reconcile(keyed_pod())
        assert (OWN in harness.secrets) == created
