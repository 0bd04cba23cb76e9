"""Judge whether the record and the Events tell the truth. `status` shows both to users."""

from __future__ import annotations

from testbed.rings.faults.client import Client
from testbed.rings.faults.judge.conditions import Conditions
from testbed.rings.faults.judge.data import ASYNCHRONOUS_SECONDS, NOTICE_WRITES, READY_SECONDS, DataJudge
from testbed.rings.faults.judge.verdict import Rule, Verdict
from testbed.rings.model.kubelet import Pod

_TOGETHER_SECONDS = 13.0
"""Pods have started empty together if they are at most 10 s apart, in whole seconds."""

_SLOW_SECONDS = 18.0
"""A first copy is slow after 20 s. The controller counts from a time in whole seconds."""

_SHORT_CUT_WRITES = 8
"""A cut that is too short for a suspicion still delays the kubelet's report that a pod is not Ready."""

_REASONS = {
    "kill_container": "whose container has ended",
    "kill_process": "whose service has crashed",
    "delete_pod": "whose pod is being deleted",
    "switch_over": "which was asked to hand over",
}
"""What the Event says about the former leader, if one of these actions is all that has happened."""


class StatementJudge:
    def __init__(self, conditions: Conditions, client: Client, data: DataJudge, verdict: Verdict) -> None:
        self.conditions, self.client, self.data, self.verdict = conditions, client, data, verdict
        self.cluster, self.clock = conditions.cluster, conditions.clock
        self._recorded: set[tuple[str, float]] = set()
        self._events_seen = 0
        self._may_have_standbys = False

    def observe(self, served_by: Pod | None) -> None:
        self._check_events()
        if served_by is not None and self.cluster.setup.has_data:
            self._check_standbys(served_by)
            self._check_origin(served_by)
            self._check_in_sync(served_by)

    def _check_events(self) -> None:
        events, steps = self.cluster.server.events, self.conditions.steps
        expected = _REASONS.get(steps[0][0], "") if len(steps) == 1 else ""
        for event in events[self._events_seen :]:
            if event.reason == "LeaderElected" and expected not in event.note and " again. No pod " not in event.note:
                self.verdict.fail(Rule.EVENT, f"An Event gives the wrong reason: {event.note}")
        self._events_seen = len(events)

    def _check_standbys(self, leader: Pod) -> None:
        """Followers that copy count as standbys only if they have started empty with their leader, and are slow."""
        conditions, stored = self.conditions, leader.stored
        is_hindered, now = conditions.has_failed or conditions.has_taken("slow_copy"), self.clock.now
        created = self.cluster.server.claims_created.get(stored.claim, stored.created)
        followers = (pod.stored for pod in self.cluster.nodes.pods if pod is not leader and not pod.stored.ready)
        slow = (pod for pod in followers if is_hindered or now - (pod.running_since or now) >= _SLOW_SECONDS)
        self._may_have_standbys |= any(abs(pod.created - created) <= _TOGETHER_SECONDS for pod in slow)
        if conditions.record_of(leader).followers == "Standbys" and not self._may_have_standbys:
            self.verdict.fail(Rule.RECORD, "The followers count as standbys, although they copy the leader.")

    def _check_origin(self, leader: Pod) -> None:
        """Moved pods that wait name the group that has the data."""
        if not leader.stored.is_labeled or self.conditions.has_failed:
            return
        for pod in self.cluster.workload.pods if self.conditions.has_taken("change_ring") else ():
            record = self.conditions.record_of(pod)
            origin = record.moved_from if record.phase == "Waiting" else None
            if origin and (origin.ring, origin.group) != (str(leader.ring), f"web.{leader.stored.group}"):
                self.verdict.fail(Rule.RECORD, f"{pod.stored.name} waits for {origin}, which does not have the data.")

    def _check_in_sync(self, leader: Pod) -> None:
        """A member that the record names as in sync has all old entries."""
        conditions = self.conditions
        copies = conditions.record_of(leader).in_sync
        in_sync = {(copy.uid, copy.since) for copy in copies}
        is_settled = min(self.client.served_seconds, conditions.reached_seconds(leader)) > ASYNCHRONOUS_SECONDS + 5
        running = {process.identity for _, process in conditions.running}
        ended = {(copy.uid, copy.since) for copy in copies if not copy.on_volume and copy.member_id not in running}
        added, self._recorded = in_sync - self._recorded - ended, in_sync
        if added and self.data.was_reported(conditions.rested_at):  # Older copies take the place of the lost ones.
            added = set()
        checked = in_sync if is_settled else added
        for pod, process in conditions.running if checked and not conditions.has_taken("force") else ():
            is_named = (
                any(uid == pod.stored.uid for uid, _ in checked) and conditions.reached_seconds(pod) > READY_SECONDS
            )
            is_noticeable = process.service.runs and self.clock.now - conditions.hung_at > ASYNCHRONOUS_SECONDS
            missing = self.data.aged - process.service.entries if is_named and is_noticeable else ()
            allowed = NOTICE_WRITES + _SHORT_CUT_WRITES * (conditions.silent_at[pod.node] > conditions.rested_at)
            if len(missing) > (0 if any(uid == pod.stored.uid for uid, _ in added) else allowed):
                self.verdict.fail(Rule.RECORD, f"{pod.stored.name} counts as in sync, but lacks old entries.")
