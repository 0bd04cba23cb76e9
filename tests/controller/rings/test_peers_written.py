"""What a look writes first, and when it looks again: pods that wait for their peers come before lists to be mended."""

from __future__ import annotations

import threading
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from typing import Any
from unittest.mock import Mock

import pytest

from tests.controller.rings.members import member
from webhook.controller.rings.index import Index
from webhook.controller.rings.metrics import ControllerMetrics
from webhook.controller.rings.pods import UNKNOWN
from webhook.controller.rings.reconcile.peers import Peers
from webhook.controller.rings.reconcile.writes import Change, Writer
from webhook.kube.client import ApiError
from webhook.runtime.log import Log

SEEDS = ["10.0.0.1", "10.0.0.2", "10.0.0.3"]
YOUNG = "web-22"


PODS = [member(n, peers=tuple(seed for seed in SEEDS if seed != f"10.0.0.{n}")) for n in range(2, 22)] + [member(22)]
"""Twenty pods whose lists name a pod that has died, and a young one without a list."""
CHANGES = [Change(pod, peers=("10.0.0.99",)) for pod in PODS]


@dataclass
class Server:
    """written: the names of the pods that were patched, in that order."""

    written: list[str] = field(default_factory=list)
    refuses: set[str] = field(default_factory=set)

    def patch(self, path: str, _operations: object, **_options: str) -> dict[str, Any]:
        self.written.append(name := path.rpartition("/")[2])
        if name in self.refuses:
            raise ApiError(500, "InternalError", "no")
        return {}


def reconciler(server: Any, workers: int = 1) -> Peers:
    metrics, log = ControllerMetrics(), Log("error")
    writer = Writer(server, workers=workers, rings=2, allowed=lambda: True, metrics=metrics, log=log)
    return Peers(writer, Index(frozenset()), metrics, log)


def test_pod_without_peers_is_written_first_unless_its_last_write_has_failed() -> None:
    peers = reconciler(server := Server(refuses={YOUNG}))
    for place, well in ((0, False), (-1, True), (0, True)):
        batch = peers.reconcile(PODS, {})
        assert (server.written[place], batch.well, batch.more, len(batch.results)) == (YOUNG, well, False, 21)
        server.written, server.refuses = [], set()


@pytest.mark.parametrize("refused", [set(), {"web-2"}])
def test_writer_stops_when_time_is_over_and_continues_at_once_only_after_a_success(refused: set[str]) -> None:
    batch = reconciler(Server(refuses=refused)).writer.write(CHANGES, seconds=0)
    assert (len(batch.results), batch.left, batch.well, batch.more) == (1, 20, not refused, not refused)


def test_slow_writes_of_one_ring_keep_no_other_ring_waiting() -> None:
    """No write ends before two of each ring are under way."""
    under_way = threading.Barrier(4, timeout=60)
    writer = reconciler(Mock(patch=lambda *_, **__: {"number": under_way.wait()}), workers=2).writer
    with ThreadPoolExecutor(2) as rings:
        assert all(batch.well for batch in rings.map(writer.write, (CHANGES[:2], CHANGES[2:4])))
    writer.stop()


def test_time_to_the_first_peers_is_counted_once_and_only_of_first_peers() -> None:
    """A controller that stood by has seen the addresses of pods whose first peers another one has written."""
    peers = reconciler(Server())
    for pod in PODS:
        peers.address_seen(pod.uid)
    peers.reconcile(PODS, {})
    assert b"peers_written_seconds_count 1.0" in peers.metrics.text()


def test_change_replaces_a_list_that_was_too_long_to_keep_whatever_it_is() -> None:
    operations = Change(member(1, peers=(UNKNOWN,)), peers=()).operations()
    assert [o["path"] for o in operations if o["op"] == "test"] == ["/metadata/uid"]
