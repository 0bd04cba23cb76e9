"""Carry out a simulated controller's writes of the leader label, each with a delay."""

from __future__ import annotations

import contextlib
from collections.abc import Generator, Iterable, Mapping, Sequence
from itertools import count
from random import Random
from typing import Any

from testbed.rings.model.apiserver import ApiClient
from testbed.supervisor.running.clock import Clock
from webhook.annotations.rings import Ring
from webhook.kube.errors import ApiError
from webhook.rings.leadership.follower_label import switchover_responses
from webhook.rings.leadership.leader_label import (
    ReadClaims,
    Step,
    WriteClaim,
    claims_text,
    label_steps,
    labels_to_remove,
    read_claims,
    unlabeled_leader,
    waits_for_older_pods,
)
from webhook.rings.leadership.record import Record, updated_text
from webhook.rings.leadership.rules import Notice
from webhook.rings.leadership.state import Leadership
from webhook.rings.pods import LEADER_MANAGER, RingPod, full_name, leader_groups
from webhook.rings.service import LEADER_CLAIMS, LEADER_RECORDS

MAX_WRITE_SECONDS = 0.3
MAX_RELIABLE_WRITE_SECONDS = 0.03
SUSPENSION_RATE = 0.02
"""The fraction of writes that take SUSPENDED_SECONDS to arrive, as when a process or the network stalls."""
SUSPENDED_SECONDS = 30.0

ServiceState = tuple[int, dict[str, str]]
"""The version and the annotations of a ring's Service."""


class LabelWriter:
    """Writes the records and the leader labels for one controller.

    It finishes a sequence of writes even if the controller has lost its Lease meanwhile, as a stalled process would.
    """

    def __init__(self, clock: Clock, api: ApiClient, random: Random, *, reliable: bool) -> None:
        self.clock, self.api, self.random, self.reliable = clock, api, random, reliable
        self._busy: set[Ring] = set()
        self._numbers = count()
        self._stored: dict[Ring, Mapping[str, Record | None]] = {}
        self._notices: list[Notice] = []

    def reconcile(self, ring: Ring, all_pods: Iterable[RingPod], leadership_by_group: Mapping[str, Leadership]) -> None:
        """Start the writes for a ring, unless earlier ones are in progress. `all_pods` covers all rings."""
        self._notices += (notice for leadership in leadership_by_group.values() for notice in leadership.notices)
        with contextlib.suppress(ApiError):
            self._store(ring, {group: leadership.record for group, leadership in leadership_by_group.items()})
        if ring not in self._busy:
            self._busy.add(ring)
            self._advance(ring, self._steps(ring, list(all_pods), leadership_by_group), None, (0, {}))

    def _store(self, ring: Ring, records: Mapping[str, Record | None]) -> None:
        """Write the Warnings, and the records if they have changed."""
        while self._notices:
            self.api.create_event("Warning", self._notices[0].reason, self._notices[0].note)
            del self._notices[0]
        if records and records != self._stored.get(ring):
            version, annotations = self.api.read_service(ring)
            text = updated_text(annotations.get(LEADER_RECORDS, ""), records)
            self.api.write_service(ring, version, annotations | {LEADER_RECORDS: text})
            self._stored[ring] = records

    def _steps(
        self, ring: Ring, all_pods: Sequence[RingPod], leadership_by_group: Mapping[str, Leadership]
    ) -> Generator[Step, Any, None]:
        """Yield the reads and writes for a ring. The result of each is sent back into the generator."""
        ring_pods = [pod for pod in all_pods if pod.ring == ring]
        for group, pods in leader_groups(ring_pods).items():
            leadership = leadership_by_group.get(group, Leadership())
            # This must be a generator, because the iterator of a list has no send().
            yield from (change for change in labels_to_remove(pods, leadership))
            for response in switchover_responses(pods, leadership):
                self.api.patch(full_name(response.pod), response.operations(), response.manager)
            leader = unlabeled_leader(pods, leadership)
            electing_separately = [pod for pod in all_pods if leader and pod.elects_separately_from(leader)]
            if leader and not waits_for_older_pods(leader, pods, electing_separately):
                number = f"{self.clock.now}-{next(self._numbers)}"
                if (yield from label_steps(leader, number, leader_groups(ring_pods), electing_separately)):
                    self.api.create_event("Normal", "LeaderElected", f"{leader.name} leads {group}.")

    def _advance(self, ring: Ring, steps: Generator[Step, Any, None], result: Any, service: ServiceState) -> None:
        """Pass the result of a step to the generator, and schedule its next step."""
        try:
            step = steps.send(result)
        except (StopIteration, ApiError):
            self._busy.discard(ring)
            return
        if self.reliable:
            seconds = self.random.uniform(0.002, MAX_RELIABLE_WRITE_SECONDS)
        else:
            suspended = self.random.random() < SUSPENSION_RATE
            seconds = SUSPENDED_SECONDS if suspended else self.random.uniform(0.002, MAX_WRITE_SECONDS)
        self.clock.after(seconds, self._apply, ring, steps, step, service)

    def _apply(self, ring: Ring, steps: Generator[Step, Any, None], step: Step, service: ServiceState) -> None:
        """Apply a step to the API server. `service` is the ring's Service as it was when the claims were read."""
        try:
            if isinstance(step, ReadClaims):
                service = self.api.read_service(ring)
                result = read_claims(service[1].get(LEADER_CLAIMS, ""))
            elif isinstance(step, WriteClaim):
                result = self._write_claim(ring, step, service)
            else:
                result = self.api.patch(f"{step.namespace}/{step.name}", step.operations(), LEADER_MANAGER)
        except ApiError:
            self._busy.discard(ring)
        else:
            self._advance(ring, steps, result, service)

    def _write_claim(self, ring: Ring, write: WriteClaim, service: ServiceState) -> bool:
        version, annotations = service
        claims = read_claims(annotations.get(LEADER_CLAIMS, ""))
        kept = {group: claim for group, claim in claims.items() if group not in write.obsolete_groups}
        text = claims_text(kept | {write.group: write.claim})
        return self.api.write_service(ring, version, annotations | {LEADER_CLAIMS: text})
