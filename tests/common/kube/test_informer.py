import contextlib
import math
import threading
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any
from unittest.mock import Mock

import pytest

from testbed.controlplane.client import wait_for
from tests.common.kube.conftest import CapturedLog
from webhook.common.kube.client import ApiError, Client
from webhook.common.kube.informer import Informer

SECONDS = 60

Change = tuple["Projection | None", "Projection | None"]


@dataclass(frozen=True, slots=True)
class Projection:
    name: str
    uid: str
    value: str


def project(raw: dict[str, Any]) -> Projection | None:
    value = (raw.get("data") or {}).get("value", "")
    if value == "odd":
        raise ValueError(value)
    return None if value == "hidden" else Projection(raw["metadata"]["name"], raw["metadata"]["uid"], value)


def raw(name: str, value: str = "", *, uid: str = "", version: int = 1) -> dict[str, Any]:
    metadata = {"name": name, "namespace": "shop", "uid": uid or f"uid-{name}", "resourceVersion": str(version)}
    return {"metadata": metadata, "data": {"value": value}}


# With a scripted client


class ScriptedClient:
    """Each entry of `lists` and `watches` has the pages or the events of one call. An exception in them is raised."""

    def __init__(self, lists=(), watches=()):
        self.lists, self.watches = list(lists), list(watches)
        self.watch_versions, self.watch_seconds = [], []

    def list(self, path, **_):
        yield from ((page, "100") for page in _play(self.lists.pop(0)))

    def watch(self, path, version, *, seconds, **_):
        self.watch_versions.append(version)
        self.watch_seconds.append(seconds)
        script = self.watches.pop(0) if self.watches else None
        if isinstance(script, Exception):
            raise script
        return ScriptedWatch(script)


class ScriptedWatch(contextlib.AbstractContextManager):
    """Yields scripted events. Without a script, it lasts until it is stopped."""

    def __init__(self, events):
        self._events, self._stopped = events, threading.Event()
        self.stop = self._stopped.set

    def __exit__(self, *error):
        pass

    def __iter__(self):
        yield from _play(self._events or ())
        if self._events is None:
            self._stopped.wait(2 * SECONDS)


def _play(script):
    for entry in script:
        if isinstance(entry, Exception):
            raise entry
        yield entry


def expired() -> ApiError:
    return ApiError(410, "Expired", "too old resource version")


@contextlib.contextmanager
def running(
    client: Any, log: CapturedLog, changed: Callable[[Informer[Projection], Change], None] | None = None, **options: Any
) -> Iterator[tuple[Informer[Projection], list[Change]]]:
    changes: list[Change] = []

    def note(old: Projection | None, new: Projection | None) -> None:
        changes.append((old, new))
        if changed is not None:
            changed(informer, (old, new))

    path = options.pop("path", "/api/v1/configmaps")
    informer = Informer(client, path, project, note, name="test", log=log, **options)
    assert not informer.wait_synced(0)
    informer.start()
    try:
        yield informer, changes
    finally:
        informer.stop()
        assert not any(thread.is_alive() for thread in informer._threads)


def run(
    log: CapturedLog, lists: list[Any], watches: list[Any], **options: Any
) -> tuple[Informer[Projection], list[Change]]:
    """Run an informer until the script has ended."""
    client = ScriptedClient(lists=lists, watches=watches)
    with running(client, log, **options) as (informer, changes):
        wait_for("the watch after the script", lambda: is_idle(client, informer))
    return informer, changes


def is_idle(client: ScriptedClient, informer: Informer[Projection]) -> bool:
    with informer._changed:
        is_unscripted = informer._watch is not None and informer._watch._events is None
        return is_unscripted and not client.lists and informer._listing is None


def values(changes: list[Change]) -> list[str]:
    """Format changes: "+a=1" is an addition, "-a=1 +a=2" an update, and "-a=2" a deletion."""
    return [" ".join(f"{sign}{s.name}={s.value}" for sign, s in zip("-+", both, strict=True) if s) for both in changes]


@pytest.fixture(autouse=True)
def _no_delay(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("webhook.common.kube.informer._INITIAL_RETRY_SECONDS", 0.001)


def test_first_list_is_reported_in_full_and_then_it_is_synced(log: CapturedLog) -> None:
    informer, changes = run(log, [[[raw("a"), raw("b", "hidden")], [raw("c", "1")]]], [])
    assert values(changes) == ["+a=", "+c=1"]
    assert dict(informer.store) == {"shop/a": Projection("a", "uid-a", ""), "shop/c": Projection("c", "uid-c", "1")}
    assert (informer.synced, informer.relists) == (True, 0)
    assert time.monotonic() >= informer.last_contact > 0


def test_events_change_the_store_before_they_are_reported(log: CapturedLog) -> None:
    script = [
        ("ADDED", raw("b", "1", version=101)),
        ("MODIFIED", raw("b", "2", version=102)),
        ("MODIFIED", raw("b", "2", version=103)),
        ("MODIFIED", raw("b", "hidden", version=104)),
        ("MODIFIED", raw("b", "3", version=105)),
        ("MODIFIED", raw("b", "3", uid="new", version=105)),
        ("DELETED", raw("a", version=106)),
        ("DELETED", raw("never-seen", version=107)),
        ("BOOKMARK", {"metadata": {"resourceVersion": "110"}}),
    ]
    client = ScriptedClient(lists=[[[raw("a")]]], watches=[script])
    stored_keys: list[set[str]] = []
    with running(client, log, lambda informer, _: stored_keys.append(set(informer.store))) as (_, changes):
        wait_for("the second watch", lambda: len(client.watch_versions) == 2)
    assert values(changes) == ["+a=", "+b=1", "-b=1 +b=2", "-b=2", "+b=3", "-b=3", "+b=3", "-a="]
    both = {"shop/a", "shop/b"}
    assert stored_keys == [{"shop/a"}, both, both, {"shop/a"}, both, {"shop/a"}, both, {"shop/b"}]
    assert client.watch_versions == ["100", "110"]
    assert max(client.watch_seconds) <= 45


def test_relist_after_410_reports_only_what_differs_and_deletions_first(log: CapturedLog) -> None:
    first = [[raw("same", "1"), raw("other", "1"), raw("expired", "1"), raw("again", "1", uid="old")]]
    second = [[raw("new", "1"), raw("same", "1"), raw("other", "2"), raw("again", "1", uid="new")]]
    informer, changes = run(log, [first, second], [[expired()]])
    assert values(changes[4:]) == ["-expired=1", "-again=1", "+new=1", "-other=1 +other=2", "+again=1"]
    assert informer.relists == 1
    assert informer.store["shop/same"] is changes[0][1]
    assert informer.store["shop/again"].uid == "new"
    assert set(informer.store) == {"shop/new", "shop/same", "shop/other", "shop/again"}


def test_410_during_a_watch_or_a_list_causes_a_relist(log: CapturedLog) -> None:
    informer, changes = run(log, [[[raw("a")], expired()], [[raw("a")], [raw("b")]], [[raw("b")]]], [expired()])
    assert values(changes) == ["+a=", "+b=", "-a="]
    assert informer.relists == 1


BROKEN = ApiError(0, "ProtocolError", "Connection broken")
REFUSED = ApiError(0, "NewConnectionError", "Connection refused")
SILENT = ApiError(0, "ReadTimeoutError", "Read timed out")
BUSY = ApiError(429, "TooManyRequests", "later")


@pytest.mark.parametrize("error", [BROKEN, SILENT, ApiError(502, "BadGateway", "")])
def test_lost_server_causes_a_relist_because_etcd_may_have_been_restored(log: CapturedLog, error: ApiError) -> None:
    relists: list[float] = []
    watches = [[("MODIFIED", raw("a", "2", version=900)), error]]
    _, changes = run(log, [[[raw("a", "1")]], [[raw("a", "1")]]], watches, on_relist=relists.append)
    assert values(changes) == ["+a=1", "-a=1 +a=2", "-a=2 +a=1"]
    assert len(relists) == len(log.with_message("informer recovered")) == 1


def test_balancer_that_cuts_idle_watches_causes_a_list_every_five_minutes(log: CapturedLog) -> None:
    client, relists = ScriptedClient(lists=[[[]]] * 3, watches=[[BROKEN]]), []
    with running(client, log, on_relist=relists.append) as (informer, _):
        wait_for("the first relist", lambda: relists and informer._watch)
        client.watches += [[("BOOKMARK", raw("a", version=101)), BROKEN]] * 25
        informer._watch.stop()
        wait_for("the watches", lambda: not client.watches and informer._watch)
        assert informer._list_due == relists[0] + 300


@pytest.mark.parametrize(
    ("failures", "relists"), [([BUSY] * 4, 0), ([BUSY] * 5, 1), ([REFUSED] * 4, 0), ([REFUSED] * 5, 1), ([SILENT], 1)]
)
def test_outage_causes_a_list_even_soon_after_the_last(
    log: CapturedLog, failures: list[ApiError], relists: int
) -> None:
    client = ScriptedClient(lists=[[[]]] * (1 + relists), watches=failures)
    informer = Informer(client, "/api/v1/pods", project, print, name="x", log=log)
    informer._next_relist_at = math.inf
    informer.start()
    wait_for("the watch after the script", lambda: is_idle(client, informer))
    informer.stop()
    assert (informer.relists, informer._list_due) == (relists, math.inf)


def after(gate: threading.Event, *entries: Any) -> Iterator[Any]:
    assert gate.wait(SECONDS)
    yield from entries


@pytest.mark.parametrize("error", [BUSY, SILENT, ApiError(503, "ServiceUnavailable", "")])
def test_watch_continues_while_lists_fail_and_these_back_off(log: CapturedLog, error: ApiError) -> None:
    failed = threading.Event()
    watches = [[BROKEN], after(failed, ("DELETED", raw("a", version=101)))]
    client = ScriptedClient(lists=[[[raw("a")]], *[[error]] * 100], watches=watches)
    with running(client, log) as (informer, changes):
        wait_for("failed lists", lambda: len(log.with_message("list failed, but the watch continues")) >= 5)
        assert not informer._list_retries.server_is_down, "then lists would be retried every two seconds"
        failed.set()
        wait_for("the deletion", lambda: values(changes) == ["+a=", "-a="])
    assert informer.relists == 0


def test_slow_list_does_not_undo_what_the_watch_has_reported_meanwhile(log: CapturedLog) -> None:
    """The list is also of a restored etcd, which has passed the version of the watch."""
    client, has_begun, is_watched = ScriptedClient(), threading.Event(), threading.Event()
    first = [raw(name, "1") for name in ("deleted", "changed", "restored")]

    def slow_list() -> Iterator[Any]:
        has_begun.set()
        yield from after(is_watched, [raw("deleted", "1"), raw("changed", "1"), raw("restored", "0")])

    events = ("DELETED", raw("deleted", version=101)), ("MODIFIED", raw("changed", "2", version=102))
    client.lists = [[first], slow_list()]
    client.watches = [[BROKEN], after(has_begun, *events, ("ADDED", raw("new", version=1000)))]
    with running(client, log) as (informer, changes):
        wait_for("the events", lambda: len(changes) == 6)
        is_watched.set()
        wait_for("the watch after the list", lambda: is_idle(client, informer))
    assert values(changes[3:]) == ["-deleted=1", "-changed=1 +changed=2", "+new=", "-restored=1 +restored=0"]
    assert client.watch_versions[-1] == "1000"


@pytest.mark.parametrize(
    ("lists", "watches", "last_backoff"),
    [
        ([[REFUSED]] * 30 + [[[]]], [], (29, 2)),
        ([[REFUSED]] * 30 + [[BUSY], [[]]], [], (0, 10)),
        ([[[], BROKEN]] * 30 + [[[]]], [], (29, 10)),
        ([[[]]] * 2, [[("ADDED", raw("a"))], *[BUSY] * 4, [expired()]], (0, 10)),
        ([[[]]] * 31, [[expired()]] * 30, (29, 10)),
    ],
    ids=["down", "starting", "lists break", "expired after failures", "always expired"],
)
def test_backoff_is_long_only_if_retries_would_load_the_server(
    log: CapturedLog, monkeypatch: pytest.MonkeyPatch, lists: Any, watches: Any, last_backoff: tuple[int, int]
) -> None:
    monkeypatch.setattr("webhook.common.kube.informer.backoff", backoff := Mock(return_value=0))
    run(log, lists, watches)
    failures, _, maximum = backoff.call_args.args
    assert (failures, maximum) == last_backoff


def test_watch_that_ends_at_once_causes_no_busy_loop(log: CapturedLog) -> None:
    run(log, [[[]]] * 2, [[], [], []])
    assert [line["failures"] for line in log.with_message("informer interrupted")] == [1, 2, 3]


@pytest.mark.parametrize(("requested", "waited"), [(40.0, 40), (86400.0, 60)])
def test_retry_after_is_obeyed_up_to_a_minute(log: CapturedLog, requested: float, waited: int) -> None:
    client = ScriptedClient(lists=[[ApiError(429, "TooManyRequests", "later", retry_after=requested)]], watches=[])
    with running(client, log) as (informer, _):
        [line] = wait_for("the refusal", lambda: log.with_message("informer interrupted"))
    assert (line["retry_in"], informer.synced) == (waited, False)


def test_malformed_object_keeps_its_old_projection_and_affects_no_other(log: CapturedLog) -> None:
    events = [("MODIFIED", raw("a", "odd", version=101)), ("ADDED", raw("b", "1", version=102))]
    informer, changes = run(log, [[[raw("a", "1"), raw("x", "odd")]]], [events])
    assert values(changes) == ["+a=1", "+b=1"]
    assert set(informer.store) == {"shop/a", "shop/b"}
    odd = log.with_message("object ignored, because it cannot be read")
    assert [line["object"] for line in odd] == ["shop/x", "shop/a"]
    assert all(line["exception"].endswith("ValueError") for line in odd)


def test_failing_handler_is_logged_and_gets_later_changes(log: CapturedLog) -> None:
    def fail(informer: Informer[Projection], change: Change) -> None:
        raise KeyError(change)

    informer, changes = run(log, [[[raw("a"), raw("b")]]], [[("ADDED", raw("c", version=101))]], changed=fail)
    assert len(changes) == len(informer.store) == 3
    logged = log.with_message("handling a change failed")
    assert len(logged) == 3
    assert "uid-c" not in str(logged)


def test_malformed_response_does_not_end_the_thread(log: CapturedLog) -> None:
    _, changes = run(log, [[[{"metadata": {}}]], [[raw("a")]]], [])
    assert values(changes) == ["+a="]
    assert log.with_message("informer failed")


def test_resync_reports_every_object_without_a_list(log: CapturedLog) -> None:
    def slow_watch() -> Iterator[tuple[str, dict[str, Any]]]:
        time.sleep(0.02)
        yield "BOOKMARK", raw("a")

    client = ScriptedClient(lists=[[[raw("a"), raw("b")]]], watches=(slow_watch() for _ in range(12)))
    with running(client, log, resync=0.02) as (informer, changes):
        wait_for("two rounds", lambda: len(changes) >= 6)
    assert values(changes[2:6]) == ["-a= +a=", "-b= +b="] * 2
    assert informer.relists == 0
    assert set(client.watch_seconds) == {1}


def test_store_can_be_read_while_it_changes(log: CapturedLog) -> None:
    numbers = range(3000)
    events = [("ADDED", raw(f"n{number}", version=number)) for number in numbers]
    events += [("DELETED", raw(f"n{number}", version=number)) for number in numbers]
    client = ScriptedClient(lists=[[[]]], watches=[events])
    with running(client, log) as (informer, changes):
        while len(changes) < 2 * len(numbers):
            assert all(isinstance(seen, Projection) for seen in informer.store.values())
            assert all(key == f"shop/{seen.name}" for key, seen in informer.store.items())
            assert isinstance(list(informer.store), list)
    assert len(informer.store) == 0
    assert "shop/n1" not in informer.store


def test_informer_can_be_stopped_without_a_start(log: CapturedLog) -> None:
    Informer(ScriptedClient(lists=[], watches=[]), "/api/v1/pods", project, print, name="x", log=log).stop()


# With a real API server


def test_informer_tracks_real_objects(client: Client, namespace: str, log: CapturedLog) -> None:
    path = f"/api/v1/namespaces/{namespace}/configmaps"

    def config_map(name: str, value: str) -> dict[str, Any]:
        return {"metadata": {"name": name, "labels": {"kept": "yes"}}, "data": {"value": value}}

    for number in range(5):
        client.create(path, config_map(f"m{number}", "1"))
    with running(client, log, path=path, labels="kept=yes") as (informer, changes):
        assert informer.wait_synced(SECONDS)
        assert sorted(seen.name for seen in informer.store.values()) == [f"m{number}" for number in range(5)]
        client.create(path, {"metadata": {"name": "not-ours"}})
        client.create(path, config_map("late", "1"))
        client.patch(f"{path}/m0", {"data": {"value": "2"}})
        client.patch(f"{path}/m0", {"data": {"other": "makes no difference"}})
        client.patch(f"{path}/m1", {"metadata": {"labels": {"kept": "no"}}})
        client.delete(f"{path}/m2")
        client.create(path, config_map("m2", "again"))
        wait_for("the last change", lambda: values(changes)[-1:] == ["+m2=again"])
        assert values(changes[5:]) == ["+late=1", "-m0=1 +m0=2", "-m1=1", "-m2=1", "+m2=again"]
        assert informer.relists == 0
