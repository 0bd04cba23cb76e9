"""Observe from the outside when each pod gets its address, and when its peers are published.

The watches run in the benchmark's own process, so they add no load to the controller.
"""

import sys
import threading
import time
from collections import Counter, defaultdict
from collections.abc import Iterable
from dataclasses import dataclass
from itertools import pairwise
from typing import Any, Self

from bench.errors import BenchError
from bench.rings.scale import APP
from testbed.rings.installation import connected
from webhook.common.kube.client import Client
from webhook.common.kube.informer import Informer
from webhook.common.names.keys import PEERS
from webhook.common.runtime.log import Log
from webhook.inject.membership import RING_LABEL
from webhook.rings.core.peers import PEERS_PER_POD

Peers = tuple[str, ...]

_MIN_WATCH_SECONDS = 30.0
"""An informer renews its watch regularly, but never this soon."""


@dataclass(frozen=True, slots=True)
class ObservedPod:
    """The fields of a pod that the benchmark needs."""

    uid: str
    name: str
    ring: str
    app: str
    address: str
    peers: Peers
    gone: bool
    ready: bool = False


@dataclass(slots=True)
class PodTimeline:
    """A pod, and when it reached each stage. Times are from time.monotonic(), or None until then."""

    pod: ObservedPod
    address_at: float | None = None
    published_at: float | None = None
    """When it got its first peers."""
    listed_at: float | None = None
    """When it got its current peer list."""
    deleted_at: float | None = None


class Observer:
    """Watches pods. It needs a client of its own, because it counts that client's watches."""

    def __init__(self, client: Client) -> None:
        self._watch_starts: list[float] = []
        client.on_call = self._count_watch
        self._lock = threading.Lock()
        self._timelines: dict[str, PodTimeline] = {}
        self.addresses = 0
        self.published = 0
        self.lists = 0
        self.list_bytes = 0
        log = Log("error", sys.stderr.buffer)
        self._informer = Informer(client, "/api/v1/pods", _pod, self.on_pod, name="pods", labels=RING_LABEL, log=log)

    def __enter__(self) -> Self:
        self._informer.start()
        if not self._informer.wait_synced(30.0):
            raise BenchError("the watch on pods did not start within 30 s; see standard error for the cause")
        return self

    def __exit__(self, *_: object) -> None:
        self._informer.stop()

    @property
    def cuts(self) -> int:
        """How often the watch ended early, which delays events. This raises BenchError if events were lost."""
        if self._informer.relists:
            raise BenchError("the watch on pods lost events, so the times are unknown; run the benchmark again")
        return sum(end - start < _MIN_WATCH_SECONDS for start, end in pairwise(self._watch_starts))

    def _count_watch(self, verb: str, resource: str, status: int) -> None:
        del resource, status
        if verb == "watch":
            self._watch_starts.append(time.monotonic())

    # -- events -------------------------------------------------------------------------------------------------------
    def on_pod(self, old: ObservedPod | None, new: ObservedPod | None) -> None:
        now = time.monotonic()
        with self._lock:
            if new is None or new.gone:
                pod = new or old
                if (
                    pod is not None
                    and (timeline := self._timelines.get(pod.uid)) is not None
                    and timeline.deleted_at is None
                ):
                    timeline.deleted_at = now
                return
            timeline = self._timelines.setdefault(new.uid, PodTimeline(new))
            before, timeline.pod = timeline.pod, new
            if new.address and timeline.address_at is None:
                timeline.address_at = now
                self.addresses += 1
            if new.peers and (timeline.listed_at is None or new.peers != before.peers):
                timeline.listed_at = now
                self.lists += 1
                self.list_bytes += len("\n".join(new.peers))
                if timeline.published_at is None:
                    timeline.published_at = now
                    self.published += 1

    # -- queries ------------------------------------------------------------------------------------------------------
    def live(self) -> list[PodTimeline]:
        with self._lock:
            return [timeline for timeline in self._timelines.values() if timeline.deleted_at is None]

    def deleted(self) -> list[PodTimeline]:
        with self._lock:
            return [timeline for timeline in self._timelines.values() if timeline.deleted_at is not None]

    def waits(self) -> list[float]:
        """Return each pod's seconds from its address to its peers, except for the first pod of each ring."""
        waits = []
        for timelines in by_ring(self.live()).values():
            timelines.sort(key=lambda timeline: timeline.address_at or 0.0)
            waits += [
                max(0.0, timeline.published_at - timeline.address_at)
                for timeline in timelines[1:]
                if timeline.published_at and timeline.address_at
            ]
        return waits

    def has_converged(self) -> bool:
        """Return whether every peer list is full and names only live pods."""
        return all(_lists_are_full(timelines) for timelines in by_ring(self.live()).values())

    def converged_at(self) -> float:
        """Return the time of the last write. Call this only after the peers have converged."""
        return max(timeline.listed_at or 0.0 for timeline in self.live())

    def most_listed(self, ring: str, count: int) -> list[PodTimeline]:
        """Return the pods of a ring that appear in the most peer lists."""
        timelines = by_ring(self.live())[ring]
        listed = Counter(address for timeline in timelines for address in timeline.pod.peers)
        return sorted(timelines, key=lambda timeline: (-listed[timeline.pod.address], timeline.pod.name))[:count]

    def is_connected(self) -> bool:
        """Return whether the peer lists of each ring form a connected graph."""
        return all(
            connected({timeline.pod.address: list(timeline.pod.peers) for timeline in timelines})
            for timelines in by_ring(self.live()).values()
        )


def _lists_are_full(timelines: list[PodTimeline]) -> bool:
    """Return whether every pod has enough live peers. Pods of small rings and the seeds of young rings have more."""
    addresses = {timeline.pod.address for timeline in timelines}
    min_peers = min(PEERS_PER_POD, len(timelines) - 1)
    return all(
        len(timeline.pod.peers) >= min_peers
        and timeline.pod.address not in timeline.pod.peers
        and addresses.issuperset(timeline.pod.peers)
        for timeline in timelines
    )


def by_ring(timelines: Iterable[PodTimeline]) -> dict[str, list[PodTimeline]]:
    """Group pods by ring, and keep their order."""
    grouped: dict[str, list[PodTimeline]] = defaultdict(list)
    for timeline in timelines:
        grouped[timeline.pod.ring].append(timeline)
    return grouped


def _pod(raw: dict[str, Any]) -> ObservedPod:
    metadata = raw["metadata"]
    peers_text = metadata["annotations"].get(PEERS, "")
    return ObservedPod(
        uid=metadata["uid"],
        name=metadata["name"],
        ring=metadata["labels"][RING_LABEL],
        app=metadata["labels"][APP],
        address=raw["status"].get("podIP", ""),
        peers=tuple(line for line in peers_text.split("\n") if line),
        gone="deletionTimestamp" in metadata,
        ready=any((c["type"], c["status"]) == ("Ready", "True") for c in raw["status"].get("conditions", ())),
    )
