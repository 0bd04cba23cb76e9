"""Judge what happens to the writes that a client has seen acknowledged: rules 1, 5, and 6."""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Hashable, Iterator

from testbed.rings.faults.client import Client
from testbed.rings.faults.judge.conditions import Conditions
from testbed.rings.faults.judge.verdict import Excuse, Rule, Verdict
from testbed.rings.model.kubelet import Pod
from testbed.supervisor.running.service import Service, Storage
from testbed.supervisor.running.supervisor import Supervisor

ASYNCHRONOUS_SECONDS = 10.0
"""An entry is *old* once a labeled leader that has it has served this long, while a controller reached it.

Newer entries may be lost in a failure: followers may lack them, and the controller needs time to notice that.
"""
READY_SECONDS = 2.0
"""A controller can know about a copy once its pod has been Ready for this long."""
WARNING_SECONDS = 10.0
NOTICE_WRITES = 16
"""A follower stays in the record for up to 18 s: 13 s, the time of its probe, and one round. That is 8 s of writes more
than it takes an entry to become old."""
BETTER_WRITES = 6
"""A copy is better than another one if it has all its entries, and this many more from a later leader."""

_EDITS = ("change_ring", "change_group", "become_leader_group")


class DataJudge:
    """Accounts for each acknowledged write: the leader has it, or its loss was allowed, reported, or excused."""

    def __init__(self, conditions: Conditions, client: Client, verdict: Verdict) -> None:
        self.conditions, self.client, self.verdict = conditions, client, verdict
        self.cluster, self.clock, self.nodes = conditions.cluster, conditions.clock, conditions.nodes
        self.old: set[Hashable] = set()
        self.aged: set[Hashable] = set()
        """The old entries that every follower in sync has. With synchronous replication, an entry is old at once."""
        self._kept: set[Hashable] = set()  # The acknowledged entries that are not known to be lost.
        self._recent: deque[tuple[float, int]] = deque()
        self._written_by: dict[Hashable, str] = {}
        self._followed: dict[Supervisor, set[str]] = defaultdict(set)  # The leaders of which each has heard.
        self._last_writer: Service | None = None
        self._complete_at = 0.0  # When the serving leader last had all old entries.
        self._unreported_loss: tuple[float, float, str] | None = None
        self._has_deleted_last_copy = False
        self._events_seen = 0
        self._ready_since: dict[Storage, float] = {}
        self._seen_ready: set[Storage] = set()
        self._writable: list[Service] = []
        self._most_were_unready = False  # At the last write.
        self._overwritten: set[Service] = set()  # They have followed a leader that no controller could prevent.
        self.cluster.workload.on_deleted = self._on_deleted

    @property
    def awaits_warning(self) -> bool:
        return self._unreported_loss is not None

    def recovered(self) -> None:
        """Count the writes so far as old, because every member has had the time to copy all but the last ones."""
        self._has_deleted_last_copy, self._overwritten = False, set()
        self._age(self._kept - set(self.client.acknowledged[-2:]))

    def _age(self, entries: set[Hashable]) -> None:
        self.aged |= entries
        self.old |= entries

    def observe(self, served_by: Pod | None) -> None:
        if not self.cluster.setup.has_data:
            return
        self._observe_readiness()
        for _, process in self.conditions.running:
            self._followed[process] |= {e.leader for e in process.elections.values() if e.finished}
        if self.conditions.unsupervised and self.conditions.has_taken("block_messages"):
            self._overwritten |= self.conditions.followers_of_unsupervised()
        for pod, service in self.conditions.writable:
            self.check_new_leader(pod, service)
        self._writable = [service for _, service in self.conditions.writable]
        if served_by is not None:
            self._observe_write(served_by, served_by.running.service)
        self._check_warnings()

    def copies_of(self, entries: set[Hashable]) -> Iterator[tuple[str, Storage]]:
        """Yield the places that have any of these entries. Of a terminating pod, only the claim counts."""
        deleted = self.cluster.server.claims_deleted
        places = {storage: f"the claim {name}" for name, storage in self.nodes.claims.items() if name not in deleted}
        for pod in self.cluster.workload.pods:
            storage = pod.volume or (pod.running.service.storage if pod.running else None)
            if storage is not None and pod.stored.claim not in deleted and pod.node not in self.nodes.shutting_down:
                places.setdefault(storage, pod.stored.name)
        return ((name, storage) for storage, name in places.items() if not entries.isdisjoint(storage.entries))

    def _observe_readiness(self) -> None:
        now = self.clock.now
        for pod, process in self.conditions.running:
            storage = process.service.storage
            if storage in self._seen_ready:
                continue
            if not pod.stored.ready or not storage.entries or not self.conditions.reached_seconds(pod):
                self._ready_since.pop(storage, None)
            elif now - self._ready_since.setdefault(storage, now) >= READY_SECONDS:
                self._seen_ready.add(storage)

    def _observe_write(self, pod: Pod, service: Service) -> None:
        """Account for the entries that the serving leader lacks, and let its entries become old."""
        now, entry = self.clock.now, self.client.acknowledged[-1]
        self._kept.add(entry)
        self._recent.append((now, entry))
        self._written_by[entry] = pod.running.identity
        if not pod.stored.is_labeled and pod.stored.elects_leader:
            self._recent.clear()  # No follower falls behind a leader without the label.
            return
        if service is not self._last_writer or len(self._kept) > len(service.entries):
            self._account_for_losses(pod, service)
        self._last_writer, self._complete_at = service, now
        self._most_were_unready = 2 * sum(not other.stored.ready for other in self.nodes.pods) > len(self.nodes.pods)
        if self.cluster.setup.package.synchronous:
            self.old.add(entry)
        if pod.node in self.cluster.losses.blocked_nodes:
            self._recent.clear()  # Only the leader's report tells a controller that a follower falls behind.
        elif min(self.client.served_seconds, self.conditions.managed_seconds) >= ASYNCHRONOUS_SECONDS:
            while now - self._recent[0][0] >= ASYNCHRONOUS_SECONDS:
                self._age({self._recent.popleft()[1]} & service.entries)

    def _account_for_losses(self, pod: Pod, service: Service) -> None:
        lost = self._kept - service.entries
        missing = lost & self.old
        # A moved pod has never followed the last leader, so a controller knows that it lacks even the recent writes.
        given_up = lost if self.conditions.has_taken(*_EDITS) else missing
        if self.conditions.has_taken("force") and len(given_up) > NOTICE_WRITES:
            self._expect_warning(pod, service, given_up)
        if missing:
            self._check_has_the_data(pod, service)
            if not any(self.copies_of(missing)):
                self._expect_warning(pod, service, missing)
        elif lost and not self.conditions.has_failed and self._has_deleted_last_copy:
            self.verdict.excuse(Excuse.LAST_COPY_DELETED, lost)
        elif lost and not self.conditions.has_failed:
            self.verdict.fail(Rule.PLANNED, f"The leader lacks {len(lost)} acknowledged writes, from {min(lost)} on.")
        self._kept -= lost
        self.old -= lost
        self.aged -= lost

    def _on_deleted(self, _: Pod) -> None:
        remaining = (pod for pod in self.cluster.workload.pods if pod.stored.ready and pod.running)
        self._has_deleted_last_copy |= not any(p.running.service.caught_up and self._counts(p) for p in remaining)

    def _counts(self, pod: Pod) -> bool:
        """Return whether a controller can trust that a pod is Ready. It cannot tell a lost probe from a short cut."""
        is_recorded = any(copy.uid == pod.stored.uid for copy in self.conditions.record_of(pod).in_sync)
        return is_recorded or ("lose_probe", pod) not in self.conditions.steps

    # -- rules 1 and 6 ------------------------------------------------------------------------------------------------
    def check_new_leader(self, pod: Pod, service: Service) -> None:
        """Check a service that has just begun to accept writes, before a follower overwrites the evidence."""
        is_interim = pod.running.restarts and not pod.stored.is_labeled and not service.has_followers
        if service not in self._writable and pod.stored.elects_leader and not is_interim:
            self._check_has_the_data(pod, service)
            self._check_is_best_copy(pod, service)

    def _check_has_the_data(self, pod: Pod, service: Service) -> None:
        """A service that accepts writes has each old entry of which a copy exists, even on a node that is off."""
        missing, conditions = self.old - service.entries, self.conditions
        if not missing or not (copies := dict(self.copies_of(missing))):
            return
        if service in conditions.unsupervised or service in self._overwritten:
            self.verdict.excuse(Excuse.UNSUPERVISED, missing)
        elif conditions.has_taken("force"):
            self.verdict.excuse(Excuse.FORCED, missing)
        elif self._seen_ready.isdisjoint(copies.values()):
            self.verdict.excuse(Excuse.NEVER_READY, missing)
        elif self._has_restarted_unmanaged(pod, service):
            self.verdict.excuse(Excuse.RESTARTED, missing)
        elif set(copies) <= {p.stored.name for p, _ in conditions.running if p.volume is None and self._has_crashed(p)}:
            self.verdict.excuse(Excuse.CRASHED, missing)
            self._expect_warning(pod, service, missing)
        elif self.was_reported(self._complete_at) and self._has_unknown_age(missing):
            self.verdict.excuse(Excuse.OLDER_COPY, missing)
        elif self._has_lagged_unnoticed(pod, missing) and not service.package.synchronous:
            self.verdict.excuse(Excuse.LAGGING, missing)
        else:
            rule = Rule.EDIT if conditions.has_taken(*_EDITS) else Rule.DATA
            lacks = f"{len(missing)} of {len(self.old)} old entries. Copies: {', '.join(copies)}"
            self.verdict.fail(rule, f"{pod.stored.name} leads without {lacks}.")

    def _has_lagged_unnoticed(self, pod: Pod, missing: set[Hashable]) -> bool:
        """Return whether a follower has not been reported as not Ready for long enough to leave the record."""
        hung = (target.node for action, target in self.conditions.steps if action == "hang_kubelet" and target)
        is_reported_late = pod.node in hung and self._complete_at - self.conditions.hung_at < ASYNCHRONOUS_SECONDS
        if is_reported_late and self._has_crashed(pod):
            return True
        return self._most_were_unready and len(missing) <= NOTICE_WRITES

    def _has_unknown_age(self, missing: set[Hashable]) -> bool:
        """Return whether two copies have fallen behind at almost the same time, or while no controller ran."""
        return len(missing) < BETTER_WRITES or self.conditions.was_unmanaged

    def _has_crashed(self, pod: Pod) -> bool:
        return any(
            action in ("kill_process", "crash_loop") and target is pod for action, target in self.conditions.steps
        )

    def _has_restarted_unmanaged(self, pod: Pod, service: Service) -> bool:
        """Return whether a leader has lost its data in a crash, and no controller could act throughout its delay."""
        if service.package.persists or not self._has_crashed(pod):
            return False
        crash = service.status.last_exit
        return crash is None or self.conditions.reached_seconds(pod) <= self.clock.now - crash.noticed_at

    def _check_is_best_copy(self, pod: Pod, service: Service) -> None:
        """No member that has run all along has followed a later leader, or has more according to its package."""
        conditions = self.conditions
        is_requested = any(action == "switch_over" and target in (pod, None) for action, target in conditions.steps)
        if is_requested or service in conditions.unsupervised or conditions.has_taken("force", "block_messages"):
            return
        if self._has_restarted_unmanaged(pod, service):
            return
        is_ranked = service.package.is_ranked and not pod.running.restarts
        if not is_ranked and conditions.was_unmanaged:  # It may have followed a leader, and lost it unnoticed.
            return
        followed = set() if is_ranked else self._followed[pod.running] - {pod.running.identity}
        in_sync = {copy.uid for copy in conditions.record_of(pod).in_sync}
        for other, process in conditions.running:
            more = (process.service.entries - service.entries) & self._kept
            later = sum(self._written_by[entry] not in (*followed, process.identity) for entry in more)
            is_better = later >= BETTER_WRITES and service.entries <= process.service.entries
            has_restarted = other.starts > 1 or process.restarts or self._has_crashed(other)
            is_eligible = other.stored.uid in in_sync and not other.terminating and not has_restarted
            if is_better and is_eligible and conditions.could_hold(other) and process.sees(pod.running):
                self.verdict.fail(Rule.BEST_COPY, f"{pod.stored.name} leads, but {other.stored.name} has more.")

    # -- rule 5 -------------------------------------------------------------------------------------------------------
    def _expect_warning(self, pod: Pod, service: Service, missing: set[Hashable]) -> None:
        if service in self.conditions.unsupervised or service in self._overwritten:
            self.verdict.excuse(Excuse.UNSUPERVISED, missing)
        elif not service.package.persists and self._may_hide_a_crash():
            self.verdict.excuse(Excuse.IN_MEMORY, missing)
        elif self._has_lagged_unnoticed(pod, missing) and not service.package.synchronous:
            self.verdict.excuse(Excuse.LAGGING, missing)
        elif self._unreported_loss is None:
            text = f"{pod.stored.name} serves without {len(missing)} old entries, and there is no Warning DataLost."
            # After an edit, the old pods still serve for a while when the loss has been reported.
            self._unreported_loss = (
                0.0 if self.conditions.has_taken("force") else self._complete_at,
                self.clock.now,
                text,
            )

    def _may_hide_a_crash(self) -> bool:
        """Return whether a service has crashed, and another step may have kept the controllers from noticing that."""
        return self.conditions.has_taken("kill_process", "crash_loop") and len(self.conditions.steps) > 1

    def was_reported(self, since: float) -> bool:
        return any(
            (e.type, e.reason) == ("Warning", "DataLost") and e.time >= since for e in self.cluster.server.events
        )

    def _check_warnings(self) -> None:
        """The loss of an old entry is reported soon after the group serves, and nothing else is reported as a loss."""
        events = self.cluster.server.events
        is_new = any(event.reason == "DataLost" for event in events[self._events_seen :])
        self._events_seen = len(events)
        if is_new and not self.conditions.has_failed and not self._has_deleted_last_copy:
            self.verdict.fail(Rule.WARNING, "There is a Warning DataLost, although nothing has failed.")
        if self._unreported_loss is not None:
            complete_at, noticed_at, text = self._unreported_loss
            if self.was_reported(complete_at):
                self._unreported_loss = None
            elif min(self.clock.now - noticed_at, self.conditions.managed_seconds) > WARNING_SECONDS:
                self._unreported_loss = None
                self.verdict.fail(Rule.WARNING, text)
