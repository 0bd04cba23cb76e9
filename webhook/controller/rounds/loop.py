"""Run the rounds of all rings: in each one right after a change, and otherwise in a slow sweep.

A standby controller runs rounds too, because the active one may die together with a leader. It holds elections open
after something has happened to a leader group. While no controller is active, it keeps doing that, and repeats binds.
"""

import time
from collections import Counter
from collections.abc import Callable, Sequence
from concurrent.futures import CancelledError
from dataclasses import dataclass, field, replace
from functools import partial

from webhook.common.names.rings import Ring
from webhook.common.runtime.log import Log, format_stack
from webhook.controller.rounds.workers import RoundWorkers
from webhook.rings.binds.neighbors import Neighbors
from webhook.rings.core.pods import RingPod
from webhook.rings.leaders.cluster import Cluster
from webhook.rings.leaders.timings import HANDOVER_DELAY
from webhook.rings.messages import MessageKind
from webhook.rings.observation.client import SupervisorClient
from webhook.rings.rounds.result import RoundResult
from webhook.rings.rounds.runner import RoundRunner

_SWEEP_SECONDS = 15.0
_QUICK_SWEEP_SECONDS = 5.0
"""A ring with leaders is probed more often, to notice an election that the members hold by themselves. So is a
ring whose binds are repeated, to notice a restart."""
_MAX_RINGS_PER_SECOND = 10
"""With many rings, a sweep takes longer, so that the cost of quiet rings has an upper limit. Rings with leaders have
this rate to themselves, so that the number of other workloads does not delay a failover."""

_DEBOUNCE_SECONDS, _DEBOUNCE_MEMBERS_PER_SECOND = 0.05, 500
"""Containers that start or end together are handled in one round. Large rings, whose rounds cost more, wait longer."""

_ACTIONS_OF_STANDBY = {
    MessageKind.SERVICE_BIND: "bind repeated",
    MessageKind.SUSPICION: "suspicion passed on",
    MessageKind.KEEP_RUNNING: "leader kept running",
}


@dataclass(eq=False)
class RoundLoop:
    """Runs one `RoundRunner` for each ring, and passes the result of each round to `on_round`.

    `allowed` returns whether this controller has the Lease, and `lease_is_vacant` whether no controller seems to have
    it. `read_records` returns the annotation with the records of a ring's leader groups. `new_workers` provides
    all threads and sockets. While `can_probe` returns False, a ring is skipped until it is enqueued again.
    """

    client: SupervisorClient
    list_pods: Callable[[Ring], Sequence[RingPod]]
    allowed: Callable[[], bool]
    on_round: Callable[[Ring, RoundResult], None]
    log: Log
    cluster: Cluster = field(default_factory=Cluster)
    read_records: Callable[[Ring], str] = lambda _: ""
    can_probe: Callable[[Ring, Sequence[RingPod]], bool] = lambda _ring, _pods: True
    has_read: Callable[[Ring], bool] = lambda _: True
    neighbors: Neighbors = field(default_factory=Neighbors)
    lease_is_vacant: Callable[[], bool] = lambda: False
    handover_delay: float = HANDOVER_DELAY
    new_workers: Callable[..., RoundWorkers] = RoundWorkers

    def __post_init__(self) -> None:
        self.workers = self.new_workers(self._process, self.enqueue)
        self._queue, self._connections = self.workers.queue, self.workers.connections
        self._runners: dict[Ring, RoundRunner] = {}
        self._sizes: dict[Ring, int] = {}
        self._with_leaders: set[Ring] = set()
        self._quiet: set[Ring] = set()  # Nothing has happened to these since a round found nothing to do.
        self._outdated: set[Ring] = set()  # The Lease has moved since the last round of these.

    def forget_leaders(self) -> None:
        """Make each ring start again from its stored records, because this controller has got or lost the Lease."""
        self._outdated = set(self._runners.copy())
        self.neighbors.clear()

    def enqueue(self, ring: Ring) -> None:
        """Run a round soon, because something has happened to a ring."""
        if not ring.is_placeholder:
            self._quiet.discard(ring)
            self._queue.add_after(ring, self._debounce(ring))

    def _debounce(self, ring: Ring) -> float:
        return _DEBOUNCE_SECONDS + self._sizes.get(ring, 0) / _DEBOUNCE_MEMBERS_PER_SECOND

    def _process(self, ring: Ring) -> None:
        """Run a round in a ring that a worker has taken from the queue."""
        try:
            self._run_if_needed(ring)
            self._queue.forget(ring)
        except CancelledError:  # The workers are stopping.
            return
        except Exception as error:  # noqa: BLE001 -- an error in one ring must not end a shared worker
            delay = self._queue.retry(ring)
            self.log(
                "error", "ring not healed", ring=str(ring), again_in=round(delay, 2), exception=format_stack(error)
            )
        finally:
            self._queue.done(ring)

    def _run_if_needed(self, ring: Ring) -> None:
        pods, standby = self.list_pods(ring), not self.allowed()
        if not self.has_read(ring):
            self._queue.add_after(ring, _QUICK_SWEEP_SECONDS)
            return
        if not self.can_probe(ring, pods):
            return
        has_leaders = any(pod.has_leader_topology for pod in pods)
        guards_binds = standby and bool(any(pod.service_binds for pod in pods) or self.neighbors.consumers(pods))
        repeats_binds, requeue_after = guards_binds and self.lease_is_vacant(), None
        if not repeats_binds and (runner := self._runners.get(ring)):
            runner.stop_repeating_binds()
        if not standby or repeats_binds or (has_leaders and (ring not in self._quiet or self.lease_is_vacant())):
            self._quiet.add(ring)
            requeue_after = self._run_round(ring, pods, standby=standby, repeats_binds=repeats_binds)
        elif not has_leaders:
            self._connections.update(ring, ())
            self._connections.pop_closed(ring)
        if not pods:
            self._sizes.pop(ring, None)
            self._runners.pop(ring, None)
            self._quiet.discard(ring)
            self._with_leaders.discard(ring)
            self.neighbors.withdraw(ring)
        elif requeue_after is not None:
            self._quiet.discard(ring)
            self._queue.add_after(ring, max(requeue_after, self._debounce(ring)))
        else:
            # A standby sweeps too, because a Lease that is renewed late comes back without a callback.
            seconds = _QUICK_SWEEP_SECONDS if has_leaders or guards_binds else _SWEEP_SECONDS
            (self._with_leaders.add if has_leaders else self._with_leaders.discard)(ring)
            rings = len(self._with_leaders if has_leaders else self._sizes)
            self._queue.add_after(ring, max(seconds, rings / _MAX_RINGS_PER_SECOND))

    def _run_round(self, ring: Ring, pods: Sequence[RingPod], *, standby: bool, repeats_binds: bool) -> float | None:
        runner, now = self._runners.get(ring), time.time()
        # If the clock was set back, the times that a runner waits for are too far away.
        if runner is None or now < runner.last_round_at:
            cluster = replace(self.cluster, log=partial(self.log, ring=str(ring)))
            runner = RoundRunner(
                self.client, self.workers.map_in_parallel, self.allowed, cluster, self.handover_delay, self.neighbors
            )
            self._runners[ring] = runner
        if ring in self._outdated:
            self._outdated.discard(ring)
            runner.forget_leaders()
        closed = self._connections.pop_closed(ring)
        result = runner.run(
            pods,
            now,
            records=self.read_records(ring),
            disconnected=closed,
            standby=standby,
            repeats_binds=repeats_binds,
        )
        if not standby:
            self.on_round(ring, result)
        else:
            actions = Counter(_ACTIONS_OF_STANDBY.get(message.kind, "election held open") for message in result.sent)
            for action, count in actions.items():
                self.log("info", f"{action} by a standby", ring=str(ring), members=count)
        self._sizes[ring] = len(pods)
        self._connections.update(ring, result.watched, result.unreachable)
        return result.requeue_after
