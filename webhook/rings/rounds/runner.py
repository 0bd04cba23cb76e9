"""Run one round in a ring, from probing its Supervisors to sending their messages.

All state here is a cache. A new controller learns it again within a few rounds, and from the records of the groups.
"""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import replace

from webhook.rings.binds.deliverer import Deliverer
from webhook.rings.binds.forwarding import is_old
from webhook.rings.binds.neighbors import Neighbors
from webhook.rings.binds.repeater import BindRepeater
from webhook.rings.core.pods import RingPod
from webhook.rings.healing.planner import plan_repairs
from webhook.rings.leaders.cluster import Cluster
from webhook.rings.leaders.state import Leadership
from webhook.rings.leaders.timings import HANDOVER_DELAY
from webhook.rings.leaders.tracker import LeaderTracker
from webhook.rings.messages import Message, MessageHistory, MessageKind
from webhook.rings.observation.client import Disconnect, MapPods, SupervisorClient
from webhook.rings.observation.containers import ContainerHistory
from webhook.rings.observation.ports import PortChecker, PortSampler
from webhook.rings.observation.registry import SupervisorRegistry
from webhook.rings.observation.supervisors import Observation, by_group
from webhook.rings.rounds.deliveries import Delivered, Deliveries
from webhook.rings.rounds.first_requests import FirstRequests
from webhook.rings.rounds.observer import Observer
from webhook.rings.rounds.result import RoundResult
from webhook.rings.rounds.schedule import ProbeSchedule
from webhook.rings.rounds.sender import MessageSender

_MAX_WATCHED_PER_GROUP = 8


class RoundRunner:
    """Runs the rounds of one ring. Only messages that decide nothing are sent while `allowed` returns False."""

    def __init__(
        self,
        client: SupervisorClient,
        map_pods: MapPods = map,
        allowed: Callable[[], bool] = lambda: True,
        cluster: Cluster | None = None,
        handover_delay: float = HANDOVER_DELAY,
        neighbors: Neighbors | None = None,
    ) -> None:
        self.last_round_at = 0.0
        # These parts remember Kubernetes' reports, the Supervisors' identities, and our messages between rounds.
        containers = ContainerHistory()
        self._registry = SupervisorRegistry(client, map_pods, containers.recent_pods)
        self._ports, self._port_samples = PortChecker(client, map_pods), PortSampler(client, map_pods)
        self._history = MessageHistory()
        self._leaders = LeaderTracker(self._registry, cluster or Cluster(), handover_delay)
        # These parts take the steps of a round.
        self._schedule = ProbeSchedule(self._leaders.votes)
        self._first_requests = FirstRequests(self._registry)
        self._observer = Observer(self._registry, containers, self._schedule)
        self._sender = MessageSender(self._registry, containers, self._history, allowed)
        self._deliverer = Deliverer(self._registry, neighbors or Neighbors())
        self._deliveries = Deliveries(
            self._registry, self._deliverer, lambda: replace(self._sender, history=MessageHistory())
        )
        self._repeater = BindRepeater(self._registry, self._deliverer)
        self._repeat_sender = MessageSender(self._registry, containers, MessageHistory(), lambda: True)

    def run(
        self,
        pods: Iterable[RingPod],
        now: float,
        *,
        records: str = "",
        disconnected: Mapping[str, Disconnect] | None = None,
        standby: bool = False,
        repeats_binds: bool = False,
    ) -> RoundResult:
        """Run one round for the pods that Kubernetes lists in the ring. `now` is in seconds since the epoch.

        `records` is the annotation habitat.sh/leader-records. The controller keeps a connection to the members of
        leader groups, and `disconnected` has those that have ended, by pod uid. A `standby` only holds
        elections open, and `repeats_binds` if no controller seems to be active.
        """
        self.last_round_at = now
        pods = list(pods)
        self._first_requests.send(pods, now)
        observed = self._observer.observe(pods, disconnected or {}, now)
        members = observed.of_members()
        leadership = (self._leaders.stand_by if standby else self._leaders.decide)(members, records, now)
        # Elections come first, so that they are held before new members meet each other.
        planned = [message for group in leadership.values() for message in group.messages]
        planned += [] if standby else self._plan_repairs(members, leadership, now)
        delivered = Delivered() if standby else self._deliveries.before_elections(members, planned, now)
        sent, errors = self._sender.send(planned, now)
        self._leaders.record_sent(sent, now)
        if standby:
            repeated = self._repeater.plan(observed, now) if repeats_binds else []
            self._deliverer.record_sent(delivered.send(self._repeat_sender, repeated, now), now)
        else:
            # These are planned only now, because a failover must not wait for further probes.
            is_allowed = _involves_no_separated_member(leadership)
            is_hurried = any(group.is_changing for group in leadership.values())
            self._deliveries.after_elections(observed, delivered, is_allowed, now, hurried=is_hurried)
        self._schedule.update(observed, planned + delivered.planned, sent, leadership)
        due = self._schedule.next_due(), self._registry.next_due(now, hurried=self._schedule.is_hurried)
        delays = [delay for delay in (*due, self._deliverer.poller.next_due(now)) if delay is not None]
        unreachable = self._registry.unreachable | delivered.errors | errors
        is_idle = standby and not repeats_binds and all(group.settled for group in leadership.values())
        requeue_after = None if is_idle else min(delays, default=None)
        # A connection can take a second, which is too long while clients may be waiting for a new leader.
        answering = [] if standby or self._schedule.is_hurried else [s.pod for s in observed.supervisors]
        closed_ports = self._ports.check(observed.pods, answering, now)
        return RoundResult(
            supervisors=observed.supervisors,
            sent=sent + delivered.sent,
            unreachable=unreachable,
            leadership=leadership,
            requeue_after=requeue_after,
            watched=list(dict.fromkeys([*_watched(observed), *self._deliverer.first_pods])),
            closed_ports=closed_ports,
            refused_ports=self._port_samples.check(observed.pods, answering, now),
            bind_problems=self._deliverer.problems,
            age=self._deliverer.poller.age,
            applied=self._deliveries.applied.summaries,
            without_values=self._deliveries.without_values(members, now, hurried=standby or self._schedule.is_hurried),
        )

    def forget_leaders(self) -> None:
        """Forget all decisions and deliveries, because the Lease has moved. What was observed stays."""
        self._leaders.forget()
        self._deliverer.forget()
        self._deliveries.forget()
        self._schedule.request_thorough_round()  # A handover that is due needs the report of the successor.

    def stop_repeating_binds(self) -> None:
        """Forget the binds that were kept for repeating, because a controller is active again."""
        self._repeater.forget()

    def _plan_repairs(self, observed: Observation, leadership: Mapping[str, Leadership], now: float) -> list[Message]:
        ended = set(observed.ended).difference(*(group.not_departing for group in leadership.values()))
        ring_is_old = is_old(self._deliverer.poller.age.members, len(observed.supervisors))
        departed = self._history.recently_departed(now, ring_is_old=ring_is_old)
        repairs = plan_repairs(observed.supervisors, ended, departed, single_pod=len(observed.pods) == 1)
        repairs = list(filter(_involves_no_separated_member(leadership), repairs))
        if any(group.is_changing for group in leadership.values()):
            # Checking that a pod is gone can take a second, and clients are waiting for the leader.
            return [repair for repair in repairs if repair.kind is not MessageKind.DEPARTURE]
        return repairs


def _involves_no_separated_member(leadership: Mapping[str, Leadership]) -> Callable[[Message], bool]:
    """Return a test that fails for a message that would hide from a leader group that one of its members is cut off."""
    separated = {member_id for group in leadership.values() for member_id in group.separated}
    return lambda m: not (m.subject and {m.recipient.member_id, m.subject.member_id} & separated)


def _watched(observed: Observation) -> list[RingPod]:
    groups = by_group((*observed.terminating, *observed.supervisors)).values()
    members = (sorted((s.pod for s in group), key=lambda pod: not pod.leader_label) for group in groups)
    return sorted((pod for pods in members for pod in pods[:_MAX_WATCHED_PER_GROUP]), key=lambda p: not p.leader_label)
