"""Write the peer lists that `membership.plan` returns, and measure how long that takes."""

from __future__ import annotations

import threading
import time
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from webhook.controller.rings import membership
from webhook.controller.rings.index import Index
from webhook.controller.rings.metrics import ControllerMetrics
from webhook.controller.rings.pods import Member
from webhook.controller.rings.reconcile.writes import DONE, Batch, Change, Writer, Written
from webhook.runtime.log import Log


@dataclass(eq=False)
class Peers:
    writer: Writer
    index: Index
    metrics: ControllerMetrics
    log: Log

    def __post_init__(self) -> None:
        self._lock = threading.Lock()
        self._seen: dict[str, float] = {}  # uid -> when its address came up, until its first list is written
        self._failing: set[str] = set()  # uids whose last write has failed

    def address_seen(self, uid: str) -> None:
        """Note that a pod has got an address just now."""
        with self._lock:
            self._seen.setdefault(uid, time.monotonic())

    def forget(self, uid: str) -> None:
        """Forget a pod that is gone, or does not wait for peers."""
        with self._lock:
            self._seen.pop(uid, None)
            self._failing.discard(uid)

    def reconcile(self, members: Sequence[Member], wanted: Mapping[str, str]) -> Batch:
        """Write the lists that have to change.

        Pods without a live peer come first, because the others have joined and no longer read their list. Pods whose
        last write failed come last, so that they do not delay the others.

        members: those with a peers file. wanted: uid -> generation of the configuration, which a pod without one gets
        in the same write. Raises NotLeadingError.
        """
        live = [m for m in members if m.live]
        lists = membership.plan(live, time.time())
        if len(live) == 1:
            self.forget(live[0].uid)  # there are no peers to wait for
        if not lists:
            return Batch([], 0)
        addresses = {m.address for m in live}
        with self._lock:
            failing = set(self._failing)
        todo = sorted(
            (m for m in live if m.uid in lists), key=lambda m: (m.uid in failing, membership.seeded(m, addresses))
        )
        changes = [Change(m, lists[m.uid], wanted.get(m.uid) if m.generation is None else None) for m in todo]
        batch = self.writer.write(changes, self._written)
        written = sum(w.result == "ok" for w in batch.results)
        if written:
            self.log("info", "peers written", ring=str(live[0].ring), lists=written, members=len(live))
        return batch

    def _written(self, written: Written) -> None:
        if written.member is not None:
            # What the answer says, before the watch does: the next plan must not repeat the write.
            self.index.answered(written.member)
        before = written.change.member
        with self._lock:
            if written.result not in DONE:
                self._failing.add(before.uid)
                return
            self._failing.discard(before.uid)
            since = self._seen.pop(before.uid, None)
        # A standby has also noted addresses of pods that got their peers from another controller.
        if since is not None and written.result == "ok" and before.peers is None:
            self.metrics.peers_seconds.observe(time.monotonic() - since)
