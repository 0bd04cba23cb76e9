"""What the controller does about ring keys: made from the master key, made again, never a second one for a ring."""

from __future__ import annotations

import copy
import sys
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from typing import Any
from unittest.mock import Mock

import pytest

from tests.controller.rings.secret_store import MASTER, Secrets, keeper, user
from tests.support.ring_keys import read
from webhook.annotations.rings import Ring
from webhook.controller.rings import keys as ring_keys
from webhook.controller.rings import service
from webhook.controller.rings.index import Index
from webhook.controller.rings.keys import RingKey
from webhook.controller.rings.reconcile import Reconciler
from webhook.controller.rings.reconcile.steps import Steps
from webhook.kube.errors import ApiError

RING = Ring("infra", "shared")
OWN, GUEST = "infra/habitat-ring-shared-key", "shop/habitat-ring-shared.infra-key"


class Full(Secrets):
    """An API server where a quota refuses each new Secret in one namespace, also when it is only asked about."""

    def __init__(self, held: dict[str, dict[str, Any]], *, full: str) -> None:
        super().__init__(held)
        self.full = full

    def create(self, path: str, body: dict[str, Any], **options: Any) -> dict[str, Any]:
        if f"/{self.full}/" in path:
            raise ApiError(403, "Forbidden", "exceeded quota: secrets")
        return Secrets.create(self, path, body, **options)


def marked(revision: str) -> dict[str, object]:
    return service.with_key_revision(service.desired(RING), revision)


def test_every_namespace_of_a_ring_gets_the_same_key_and_nothing_is_read_but_the_master_key() -> None:
    server = Secrets()
    keys, _ = keeper(server)
    given = keys.reconcile(RING, [user(RING), user(RING, "shop")], None, Steps())
    assert given.made
    assert given.revision == read(server.held[OWN]).revision
    assert read(server.held[OWN]) == read(server.held[GUEST])
    assert {asked for asked in server.asked if asked.startswith("get")} == {f"get {MASTER}"}


def test_deleted_key_comes_back_identical_whoever_leads_by_then() -> None:
    server = Secrets()
    keys, metrics = keeper(server)
    pods = [user(RING)]
    revision = keys.reconcile(RING, pods, None, Steps()).revision
    assert revision
    before = server.held.pop(OWN)
    assert keys.reconcile(RING, pods, marked(revision), Steps()).made
    assert server.held.pop(OWN) == before
    successor, _ = keeper(server)
    assert successor.reconcile(RING, pods, marked(revision), Steps()).made
    assert server.held[OWN] == before
    assert b"ring_keys_missing 0.0" in metrics.text()


def test_keys_of_many_rings_are_checked_as_often_a_second_as_those_of_a_hundred() -> None:
    keys, _ = keeper(Secrets(), check=60)
    waits = []
    for number in range(300):
        steps = Steps()
        keys.reconcile(Ring("shop", f"ring-{number}"), [user(Ring("shop", f"ring-{number}"))], None, steps)
        waits += steps.times
    assert waits[0] == 60
    assert waits[-1] == pytest.approx(180, rel=0.02)


def test_master_key_that_is_deleted_while_a_controller_knows_it_comes_back_identical() -> None:
    server = Secrets()
    keys, _ = keeper(server)
    keys.reconcile(RING, [user(RING)], None, Steps())
    before = server.held.pop(MASTER)
    keys.clear()
    keys.reconcile(RING, [user(RING)], None, Steps())
    assert server.held[MASTER] == before


def test_damaged_master_key_makes_no_key_and_is_named_in_the_error() -> None:
    server = Secrets({MASTER: {"data": {"master": "AAAA"}}})
    keys, _ = keeper(server)
    steps = Steps()
    assert not keys.reconcile(RING, [user(RING)], None, steps).made
    [error] = steps.errors
    assert isinstance(error, ApiError)
    assert f"the Secret {MASTER} holds no master key" in str(error)
    assert OWN not in server.held


def test_key_of_an_earlier_version_stays_in_force_and_is_never_replaced() -> None:
    server, said = Secrets({OWN: {"data": {}}}), list[tuple[str, str]]()
    keys, metrics = keeper(server, said=said)
    found, pods = marked("shared.infra-20250101000000"), [user(RING), user(RING, "shop")]
    before = copy.deepcopy(server.held)
    assert keys.reconcile(RING, pods[:1], found, Steps()).revision == "shared.infra-20250101000000"
    assert said == []
    keys.reconcile(RING, pods, found, Steps())
    [(reason, note)] = said
    assert reason == "RingKeyMissing"
    assert GUEST in note
    assert b"ring_keys_missing 1.0" in metrics.text()
    assert {place: server.held[place] for place in before} == before
    assert GUEST not in server.held
    assert keys.material(pods[0]) is None


@pytest.mark.parametrize("noted", ["shared.infra-20250101000000", None], ids=["noted", "not noted"])
def test_key_of_0_1_0_that_the_controller_may_read_is_taken_over(noted: str | None) -> None:
    """So the ring heals, guests get the key, and a deleted Secret comes back."""
    old = RingKey("shared.infra-20250101000000", bytes(range(32)))
    server, said = Secrets({OWN: ring_keys.secret(RING, "infra", old)}), list[tuple[str, str]]()
    keys, metrics = keeper(server, said=said, adopted=["shared"])
    pods = [user(RING), user(RING, "shop")]
    given = keys.reconcile(RING, pods, marked(noted) if noted else None, Steps())
    assert keys.material(pods[0]) == keys.material(pods[1]) == old.material
    assert read(server.held[GUEST]) == old
    del server.held[OWN]
    keys.reconcile(RING, pods, marked(str(given.revision)), Steps())
    assert read(server.held[OWN]) == old
    assert said == []
    assert b"ring_keys_missing 0.0" in metrics.text()


@pytest.mark.parametrize("data", [{}, {"ring-key": "AAAA"}, {"ring-key": "?"}, {"ring-key": "U1lNLVNFQy0xCmEKCkFB"}])
def test_secret_without_a_key_that_a_supervisor_can_use_is_not_taken_over(data: dict[str, str]) -> None:
    keys, _ = keeper(Secrets({OWN: {"data": data}}), adopted=["shared"])
    keys.reconcile(RING, [user(RING)], marked("shared.infra-20250101000000"), Steps())
    assert keys.material(user(RING)) is None


def test_revision_is_remembered_while_the_service_is_made_anew() -> None:
    keys, _ = keeper(Secrets({OWN: {"data": {}}}))
    keys.reconcile(RING, [user(RING)], marked("shared.infra-20250101000000"), Steps())
    assert keys.reconcile(RING, [user(RING)], None, Steps()).revision == "shared.infra-20250101000000"


def test_ring_that_runs_without_a_key_gets_none_until_its_last_pod_without_one_is_gone() -> None:
    """After an upgrade from 0.1.0: new pods wait, where they would split the ring."""
    server, said = Secrets(), list[tuple[str, str]]()
    keys, _ = keeper(server, check=60.0, said=said)
    old, new = user(RING, key_secret="", keyed=False), user(RING, started=False)
    assert keys.reconcile(RING, [old, new], None, Steps()).revision is None
    assert server.held == {}
    [(reason, _)] = said
    assert reason == "KeysDiffer"
    going = user(RING, key_secret="", keyed=False, gone=True)
    assert keys.reconcile(RING, [going, new], None, Steps()).made


@pytest.mark.parametrize("other", [{"keyed": True}, {"started": False}, {"namespace": "shop"}])
def test_pod_that_runs_with_a_key_of_its_own_or_not_yet_or_elsewhere_holds_up_no_key(other: dict[str, object]) -> None:
    keys, _ = keeper(Secrets())
    bystander = user(RING, **({"key_secret": "", "keyed": False} | other))  # type: ignore[arg-type]
    assert keys.reconcile(RING, [bystander, user(RING)], None, Steps()).made


def test_controller_knows_the_keys_that_it_derives_and_no_others() -> None:
    server = Secrets()
    keys, _ = keeper(server)
    ours, guest, own = user(RING), user(RING, "shop"), user(RING, key_secret="my-key")
    assert keys.material(ours) is None, "nobody has looked yet"
    keys.reconcile(RING, [ours, own], None, Steps())
    assert keys.material(ours) == keys.material(guest) == read(server.held[OWN]).material
    assert keys.material(own) is None
    keys.clear()
    assert keys.material(ours) is None


@pytest.mark.parametrize("lost", ["the master key", "the note of 0.1.0"])
def test_secret_that_is_there_before_any_key_was_noted_holds_an_unknown_key(lost: str) -> None:
    """The ring was scaled to 0, so that no pod tells how old its key is."""
    server, said = Secrets({OWN: {"data": {}}}), list[tuple[str, str]]()
    if lost == "the master key":
        server = Secrets()
        keeper(server)[0].reconcile(RING, [user(RING)], None, Steps())
        del server.held[MASTER]
    before = server.held[OWN]
    keys, _ = keeper(server, said=said)
    new = {"running_since": None, "started": False}
    given = keys.reconcile(RING, [user(RING, "shop", **new), user(RING, **new)], None, Steps())
    assert GUEST not in server.held, "its pods would have another key than the rest of the ring"
    assert [reason for reason, _ in said] == ["RingKeyMissing"]
    assert keys.material(user(RING)) is None
    assert given.revision
    assert server.held.pop(OWN) == before
    keys.reconcile(RING, [user(RING)], marked(given.revision), Steps())
    assert OWN not in server.held


def test_ring_that_is_older_than_the_master_key_gets_no_derived_key() -> None:
    """0.1.0 noted no key on a Service that it created again."""
    server = Secrets()
    keeper(server)[0].reconcile(RING, [user(RING, running_since=1_700_000_000.0), user(RING, "shop")], None, Steps())
    assert server.held.keys() == {MASTER}


def test_service_names_the_key_before_any_secret_is_made() -> None:
    server, noted = Secrets(), list[str | None]()
    keys, _ = keeper(server)

    def note(revision: str | None, *, well: bool) -> bool:
        assert OWN not in server.held
        noted.append(revision)
        return well

    assert not keys.reconcile(RING, [user(RING)], None, Steps(), partial(note, well=False)).made
    assert OWN not in server.held
    assert keys.reconcile(RING, [user(RING)], None, Steps(), partial(note, well=True)).made
    assert noted == [read(server.held[OWN]).revision] * 2


def test_namespace_of_a_guest_that_refuses_secrets_holds_up_no_key_elsewhere() -> None:
    server = Full({}, full="shop")
    keys, _ = keeper(server)
    assert keys.reconcile(RING, [user(RING), user(RING, "shop")], None, Steps()).made
    assert OWN in server.held


@pytest.mark.parametrize("held", [{GUEST: {"data": {}}}, {}], ids=["a Secret", "an old pod"])
def test_ring_gets_its_key_whatever_a_guest_has(held: dict[str, dict[str, Any]]) -> None:
    server, said = Secrets(dict(held)), list[tuple[str, str]]()
    keys, _ = keeper(server, said=said)
    guest = user(RING, "shop", running_since=1_700_000_000.0)
    given = keys.reconcile(RING, [user(RING), guest], None, Steps())
    assert given.revision == read(server.held[OWN]).revision
    assert keys.material(user(RING)) == read(server.held[OWN]).material
    assert [(reason, GUEST in note) for reason, note in said] == [("KeysDiffer", True)] * len(held)


def test_key_is_known_while_a_full_quota_hides_whether_its_secret_is_there() -> None:
    server = Secrets()
    revision = keeper(server)[0].reconcile(RING, [user(RING)], None, Steps()).revision
    successor, _ = keeper(Full(server.held, full="infra"))
    steps = Steps()
    successor.reconcile(RING, [user(RING)], marked(revision or ""), steps)
    assert steps.errors
    assert successor.material(user(RING)) == read(server.held[OWN]).material


def reconciler(server: Secrets, services: Mock) -> Reconciler:
    rest = dict.fromkeys(("leaders", "peers", "states", "events", "log"), Mock(reconcile=lambda *_: None))
    configs = Mock(reconcile=lambda *_: None, wanted=lambda _: {})
    return Reconciler(Index(frozenset()), keys=keeper(server)[0], services=services, configs=configs, **rest)


@pytest.mark.parametrize("keyed", [True, False])
def test_service_of_an_empty_ring_stays_while_it_names_a_key(*, keyed: bool) -> None:
    gone: list[Ring] = []
    services = Mock(of=lambda _: marked("shared.infra-20250101000000") if keyed else {}, empty=gone.append)
    reconciler(Secrets(), services).reconcile(RING)
    assert gone == ([] if keyed else [RING])


@pytest.mark.parametrize(("status", "made"), [(403, True), (500, False)])
def test_full_quota_of_services_keeps_no_ring_from_having_a_key(status: int, *, made: bool) -> None:
    server = Secrets()
    refused = Mock(side_effect=ApiError(status, "", "no"))
    services = Mock(of=lambda _: None, needed=refused, is_foreign=lambda _: False)
    reconciler(server, services)._guard(RING, [user(RING)], Steps())
    assert (OWN in server.held) == made


@pytest.mark.parametrize(
    ("found", "foreign", "made"), [(service.desired(RING), False, False), (None, False, False), (None, True, True)]
)
def test_no_secret_is_made_while_the_service_does_not_name_the_key(
    found: dict[str, object] | None, *, foreign: bool, made: bool
) -> None:
    """The Service was changed meanwhile, or the watch does not show it yet. The next leader could not tell the key."""
    server = Secrets()
    services = Mock(of=lambda _: found, needed=lambda *_: 1.0, is_foreign=lambda _: foreign)
    reconciler(server, services)._guard(RING, [user(RING)], Steps())
    assert (OWN in server.held) == made


def test_missing_keys_are_counted_right_while_threads_reconcile_other_rings(request: pytest.FixtureRequest) -> None:
    request.addfinalizer(partial(sys.setswitchinterval, sys.getswitchinterval()))
    sys.setswitchinterval(1e-6)
    keys, metrics = keeper(Secrets())

    def run(number: int) -> None:
        ring = Ring("shop", f"ring-{number}")
        for _ in range(30):
            keys.reconcile(ring, [user(ring)] if number % 3 else [], marked("not-derived"), Steps())

    with ThreadPoolExecutor(3) as pool:
        list(pool.map(run, range(30)))
    assert b"ring_keys_missing 20.0" in metrics.text()
