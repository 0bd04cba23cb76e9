"""Keep track of which Supervisor runs in each pod of a ring, and of those that do not answer."""

import threading
from collections.abc import Callable, Collection, Iterable, Sequence
from dataclasses import dataclass, field

from webhook.inject.shutdown import KEEP_RUNNING
from webhook.rings.core.pods import RingPod
from webhook.rings.gossip.reported import HEALTH_HOOK, Focus, Position, ReportedState, SupervisorIdentity
from webhook.rings.gossip.rumors import AppliedName
from webhook.rings.observation.census import Census
from webhook.rings.observation.client import MapPods, ProbeError, SupervisorClient
from webhook.rings.observation.container_state import ROUTINE_CHECK_SECONDS, STARTUP_SECONDS, ContainerState
from webhook.rings.observation.crash_loops import CrashCounter
from webhook.rings.observation.roles import Adoption
from webhook.rings.observation.supervisors import LastKnown, LiveSupervisor, oldest_first

_LEADER_ROUTINE_SECONDS = 4.0
"""A leader is checked in each sweep, in case its readiness probe is slow. A sweep of many rings is too slow, too."""

_MAX_CHECKS_PER_ROUND = 8
_MAX_PEERS_COMPARED = 2

MAX_ENTRIES_PER_ROUND = 30_000
"""This limits the members and elections in all responses of a round. Each takes 400 bytes, and rounds overlap."""

_MAX_MEMBERS_KEPT = 128


@dataclass(slots=True)
class SupervisorRegistry:
    """Probes the Supervisors of one ring, and remembers who they are. Dictionaries use pod uids as keys."""

    client: SupervisorClient
    map_pods: MapPods
    recent_pods: Callable[[], Sequence[RingPod]] = tuple
    """This returns the pods whose members matter in a report, even if they have departed."""
    _containers: dict[str, ContainerState] = field(default_factory=dict)
    _routine_check_at: float | None = None
    _checked_at: float = 0.0
    _listed_at: float = 0.0

    def identify_new(self, running: Sequence[RingPod], now: float, *, hurried: bool = False) -> bool:
        """Identify the Supervisors that are not known yet, and return whether one of them has answered."""
        self._containers, self._listed_at = {pod.uid: self._container_of(pod, now) for pod in running}, now
        due = [c for c in self._worth_probing(now, hurried=hurried) if c.identity is None and c.retry_at <= now]
        silent = [container for container in self._containers.values() if container.is_cut_off(now)]
        self._identify(due, now)
        self._ping([container for container in due if container.needs_ping(now)])
        if back := [container.last_contact for container in silent if container.identity]:
            self._after_cut([container for container in silent if container.identity is None], min(back), now)
        return any(container.identity is not None for container in due)

    def _after_cut(self, silent: Sequence[ContainerState], cut_at: float, now: float) -> None:
        """Probe the Supervisors that are still silent when another is back, so that one round sees all that return.

        The silence of one that was lost in the same cut begins again. It may have reached the other until now, or only
        the controller may have been cut off.
        """
        self._identify(silent, now)
        for container in silent:
            if container.identity is None and container.last_contact >= cut_at - STARTUP_SECONDS:
                container.failing_since = now

    def _identify(self, containers: Sequence[ContainerState], now: float) -> None:
        responses = self.map_pods(self.client.identify, [container.pod for container in containers])
        for container, response in zip(containers, responses, strict=True):
            if isinstance(response, ProbeError):
                container.record_failure(response, now)
            elif hostname_matches(container.pod, response.hostname):
                container.record(response, now)
            else:  # Another pod has the address now.
                container.record_replacement(now)

    def _ping(self, containers: Sequence[ContainerState]) -> None:
        pods = [container.pod for container in containers]
        errors = self.map_pods(lambda pod: self.client.ping_redis(pod, pod.service_ports[0]), pods)
        for container, error in zip(containers, errors, strict=True):
            container.record_ping(error)

    def _worth_probing(self, now: float, *, hurried: bool) -> list[ContainerState]:
        """Return the containers. A `hurried` round leaves out those that keep timing out, which takes a second.

        So do the rounds in which a member of a leader group is about to answer. Until its election is held, it can win
        with its own vote alone, and the followers of a former leader at its address then copy it.
        """
        if any(container.is_about_to_vote(now) for container in self._containers.values()):
            return [container for container in self._containers.values() if not container.has_timed_out]
        return [c for c in self._containers.values() if not (hurried and c.is_cut_off(now))]

    def _container_of(self, pod: RingPod, now: float) -> ContainerState:
        container = self._containers.get(pod.uid)
        if container is None or container.pod.running_since != pod.running_since:
            started = min(now, pod.running_since or now)
            is_reported_late = started < self._listed_at - STARTUP_SECONDS  # Its kubelet may have been cut off, too.
            was_cut_off = is_reported_late or (container is not None and container.is_cut_off(now))
            returned_at = now if was_cut_off else container.returned_at if container else 0.0
            return ContainerState(pod, started, CrashCounter(started), returned_at=returned_at)
        container.update_pod(pod, now)
        return container

    def mark_unreachable(self, uid: str, error: ProbeError, since: float) -> None:
        """Forget a Supervisor that has stopped answering or was replaced, so that it is identified again."""
        if container := self._containers.get(uid):
            container.last_contact = since
            container.record_failure(error, since)

    def record_exit(self, uid: str, exited_at: float) -> None:
        """Record that a pod has closed the idle connection. If a probe has already failed, the next is due at once."""
        if container := self._containers.get(uid):
            container.exited_at, container.retry_at = exited_at, 0.0

    def find_ended(self, now: float) -> list[RingPod]:
        """Return the members of leader groups whose service has ended with their Supervisor since the last call.

        A Supervisor can end alone. If its pod declares no port, only Kubernetes can say that the service has ended.
        """
        down = [container for container in self._containers.values() if container.ports_show_its_end]
        refusals = self.map_pods(self._has_closed_ports, [container.pod for container in down])
        for container, refuses in zip(down, list(refusals), strict=True):
            container.record_ports(now, are_closed=refuses)
        return [container.pod for container in down if container.has_ended]

    def _has_closed_ports(self, pod: RingPod) -> bool:
        """Return whether a service refuses connections. If its Ready peers do too, a firewall may be the cause."""
        running = (c for c in self._containers.values() if c.pod.ready and not (c.is_down or c.has_ended))
        in_group = (c for c in running if c.pod.service_group == pod.service_group and c.pod.service_ports)
        peers = [c.pod for c in sorted(in_group, key=lambda c: c.identity is None)[:_MAX_PEERS_COMPARED]]

        def refuses(target: RingPod) -> bool:
            return self.client.refuses_ports(target, target.service_ports)

        return refuses(pod) and not (peers and all(map(refuses, peers)))

    def record_gap_in_roles(self, uids: Iterable[str], now: float) -> None:
        """Record that another controller may have changed the roles of the services in these pods until now."""
        for container in filter(None, map(self._containers.get, uids)):
            container.role.record_gap(now)

    def assume_wrong_role(self, uids: Iterable[str], leader_id: str) -> None:
        """Record that the services in these pods have missed their leader, as an earlier controller has seen."""
        for container in filter(None, map(self._containers.get, uids)):
            seen = container.role.adoption
            container.role.adoption = Adoption(skipped=seen.skipped if seen else leader_id)

    def record_result(self, uid: str, leader_id: str) -> None:
        """Record that a Supervisor was sent the result of an election."""
        if container := self._containers.get(uid):
            container.role.record_result(leader_id)

    def backdate_failure(self, uid: str, since: float) -> None:
        """Record that a Supervisor has been silent since an earlier time, unless it answers."""
        container = self._containers.get(uid)
        if container and container.member_id and container.failing_since is not None:
            container.failing_since = min(container.failing_since, since)

    def check_census(self, supervisors: Iterable[LiveSupervisor], now: float) -> dict[str, Census]:
        """Return whether the services follow the elections that these Supervisors report. A result is checked once."""
        elections = {
            s.pod.uid: e for s in supervisors if s.pod.has_leader_topology and (e := s.election) and e.finished
        }
        due = [self._containers[uid].pod for uid, e in elections.items() if self._containers[uid].census.is_due(e, now)]
        # A Supervisor that has restarted skips the hook for the first result in its census.
        due = [pod for pod, response in self.verify(due, now).items() if not isinstance(response, ProbeError)]
        leaders = self.map_pods(lambda pod: self.client.fetch_census_leader(pod, elections[pod.uid].group), due)
        for pod, leader in zip(due, leaders, strict=True):
            if not isinstance(leader, ProbeError):
                self._containers[pod.uid].census.record(elections[pod.uid], leader, now)
                if leader:
                    self._containers[pod.uid].role.record_census(leader, elections[pod.uid].term, now)
        return {uid: self._containers[uid].census.state(election) for uid, election in elections.items()}

    def fetch_positions(self, supervisors: Iterable[LiveSupervisor], now: float) -> dict[str, Position | None]:
        """Return the positions of the probed members of leader groups whose `health-check` hook prints one."""
        with_hook = (s for s in supervisors if s.pod.has_leader_topology and HEALTH_HOOK in (s.hooks or ()))
        groups = {s.pod: election.group for s in with_hook if (election := s.election)}
        responses = self.map_pods(lambda pod: self.client.fetch_position(pod, groups[pod]), list(groups))
        return {
            pod.uid: self._containers[pod.uid].position.update(response, now)
            for pod, response in zip(groups, responses, strict=True)
        }

    def fetch_states(
        self, pods: Collection[RingPod], applied: Collection[AppliedName] = ()
    ) -> dict[str, ReportedState | ProbeError]:
        """Return what the Supervisors report. Any program can invent members, so the longest reports are truncated."""
        responses: dict[str, ReportedState | ProbeError] = {}
        complete: dict[str, ReportedState] = {}
        groups, lock = {pod.uid: pod.service_group for pod in pods}, threading.Lock()
        recent = self.recent_pods() if pods else ()
        addresses, ring_groups = {pod.address for pod in recent}, {pod.service_group for pod in recent}

        def fetch(pod: RingPod) -> None:
            container = self._containers[pod.uid]
            service = container.identity.service if container.identity else None
            focus = Focus(container.member_id, service.groups if service else (), addresses, ring_groups, applied)
            response = self.client.fetch_state(pod, focus)
            with lock:
                responses[pod.uid] = response
                if isinstance(response, ReportedState):
                    complete[pod.uid] = response
                while sum(map(_count_entries, complete.values())) > MAX_ENTRIES_PER_ROUND:
                    longest = max(complete, key=lambda uid: _count_entries(complete[uid]))
                    responses[longest] = _truncate(complete.pop(longest), groups[longest])

        list(self.map_pods(fetch, pods))
        return {uid: responses[uid] for uid in groups}

    def verify(self, pods: Collection[RingPod], now: float) -> dict[RingPod, SupervisorIdentity | ProbeError]:
        """Identify Supervisors again, and return their responses. One pod may be given with its former address, too.

        Store what they report about their services, and forget those whose member id has changed.
        """
        responses = dict(zip(pods, self.map_pods(self.client.identify, pods), strict=True))
        for pod, response in responses.items():
            container = self._containers.get(pod.uid)
            if container is None or container.identity is None or container.pod.address != pod.address:
                continue  # The response is from an address that the pod no longer has.
            if isinstance(response, ProbeError):
                container.crashes.checked_at = now
            elif response.member_id == container.identity.member_id:
                container.record(response, now)
            else:
                container.last_contact = now
                container.record_replacement(now)
        return responses

    def check_services(self, now: float) -> None:
        """Read the restart counts that are due."""
        identified = sorted((c for c in self._containers.values() if c.identity), key=lambda c: c.crashes.checked_at)
        due = [c for c in identified if (due_at := c.next_service_check()) is not None and due_at <= now]
        if now - self._checked_at < ROUTINE_CHECK_SECONDS:
            leaders = (c for c in identified if c.pod.leader_label and c not in due)
            due += [c for c in leaders if now - c.crashes.checked_at >= _LEADER_ROUTINE_SECONDS]
        self._checked_at = now
        if self._routine_check_at is None or self._routine_check_at <= now:
            if self._routine_check_at is not None and identified and identified[0] not in due:
                due.append(identified[0])
            self._routine_check_at = now + ROUTINE_CHECK_SECONDS
        self.verify([container.pod for container in due[:_MAX_CHECKS_PER_ROUND]], now)

    def refresh(self, pods: Iterable[RingPod], now: float) -> None:
        """Read the services of a few of these pods again, if their last check is older than the routine interval."""
        checks = {pod: self._containers[pod.uid].crashes.checked_at for pod in pods}
        due = [pod for pod in sorted(checks, key=checks.__getitem__) if now - checks[pod] >= ROUTINE_CHECK_SECONDS]
        self.verify(due[:_MAX_CHECKS_PER_ROUND], now)

    def last_known(self, uid: str) -> LastKnown:
        """Return what is known about a pod."""
        container = self._containers.get(uid)
        if container is None:
            return LastKnown()
        return LastKnown(
            member_id=container.member_id,
            unreachable_since=None if container.has_ended and container.member_id else container.failing_since,
            crashed_at=container.crashes.crashed_at,
            service_started_at=container.service_started_at,
            is_down=container.is_down,
            adoption=container.role.adoption,
            returned_at=container.returned_at,
            min_fenced_after=container.min_fenced_after,
            stall=container.stall,
            stalled_since=container.stalled_since,
            is_service_silent=container.is_service_silent,
        )

    @property
    def supervisors(self) -> list[LiveSupervisor]:
        """The Supervisors that have identified themselves, the oldest first."""
        identified = (
            LiveSupervisor(
                c.pod,
                c.member_id,
                c.identity.hooks,
                crash_loop=c.crashes.loop,
                has_warning=c.identity.has_warning,
                service=c.identity.service,
                process=c.identity.process,
                reconfiguration=c.config_outcome,
            )
            for c in self._containers.values()
            if c.identity is not None
        )
        return sorted(identified, key=oldest_first)

    @property
    def unreachable(self) -> dict[str, ProbeError]:
        """The last error of each live pod whose Supervisor has not identified itself."""
        return {uid: c.error for uid, c in self._containers.items() if c.identity is None and c.pod.live}

    def unidentified_addresses(self, now: float) -> Collection[str]:
        """Return the addresses where a known member may be alive without answering.

        A Supervisor that is still starting does not count, because it has a new id that no member knows.
        """
        unreachable = (
            container for container in self._containers.values() if container.identity is None and container.pod.live
        )
        return {
            container.pod.address
            for container in unreachable
            if container.error is not ProbeError.CLOSED
            or container.is_down
            or now - container.last_contact > STARTUP_SECONDS
        }

    def next_due(self, now: float, *, hurried: bool = False) -> float | None:
        """Return the seconds until an unreachable Supervisor or the check of a service is due, or None if none is."""
        containers = self._worth_probing(now, hurried=hurried)
        times = (c.retry_at if c.identity is None else c.next_service_check() for c in containers)
        return min((max(0.0, due_at - now) for due_at in times if due_at is not None), default=None)


def hostname_matches(pod: RingPod, hostname: str) -> bool:
    """Return whether a Supervisor that reports this host name can be the one in the pod. A domain may follow the name.

    A Supervisor that reports no name yet may belong to another ring. That is harmless only if a key keeps rings apart.
    """
    if not hostname:
        return pod.key.present or not pod.gateway.hostname
    names = filter(None, (pod.gateway.hostname, pod.gateway.hostname_override))
    return not pod.gateway.hostname or any(f"{hostname}.".startswith(f"{name}.") for name in names)


def still_runs(
    member_id: str, pod: RingPod, identity: SupervisorIdentity | ProbeError, reports: Iterable[ReportedState | None]
) -> bool:
    """Return whether a member answers in its own pod, and not in another pod that has its address now.

    A pod that seems gone gets no token, so all closed gateways respond alike. The `reports` of others decide then.
    """
    if identity is ProbeError.TOKEN and pod.gateway.managed_token:
        known = [report for report in reports if report]
        return not known or any(report.is_alive(member_id) for report in known)
    if isinstance(identity, ProbeError):
        return False
    return identity.member_id == member_id and hostname_matches(pod, identity.hostname)


def _count_entries(state: ReportedState) -> int:
    return len(state.members) + len(state.elections)


def _truncate(state: ReportedState, group: str) -> ReportedState:
    """Return only the elections of one group, and its members unless they are too many."""
    elections = {name: state.elections[name] for name in (group, KEEP_RUNNING + group) if name in state.elections}
    member_ids = state.groups.get(group, frozenset())
    if len(member_ids) > _MAX_MEMBERS_KEPT:
        return ReportedState({}, elections, truncated=True)
    return ReportedState({m: state.members[m] for m in member_ids}, elections, {group: member_ids}, truncated=True)
