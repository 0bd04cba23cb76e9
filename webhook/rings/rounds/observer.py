"""Observe a ring: compare its pods with those of the last round, and probe some of their Supervisors."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, replace

from webhook.rings.core.pods import RingPod
from webhook.rings.gossip.reported import ReportedState
from webhook.rings.observation.client import Disconnect, ProbeError
from webhook.rings.observation.containers import ContainerHistory
from webhook.rings.observation.links import BrokenLinks
from webhook.rings.observation.registry import SupervisorRegistry
from webhook.rings.observation.supervisors import LiveSupervisor, Observation
from webhook.rings.rounds.schedule import ProbeSchedule

SILENCE_SECONDS = 2
"""The idle connection to a member is closed when the member has not answered for at least this long."""

_MAX_CLOSED_SECONDS = 2.0
"""A connection that was closed earlier counts as closed this long ago, because the member may have answered since."""

_Responses = Mapping[str, ReportedState | ProbeError]


@dataclass(frozen=True, slots=True)
class Observer:
    """Gathers the facts for one round. It sends no message."""

    registry: SupervisorRegistry
    containers: ContainerHistory
    schedule: ProbeSchedule

    def observe(self, pods: Sequence[RingPod], disconnected: Mapping[str, Disconnect], now: float) -> Observation:
        """Return what Kubernetes and the Supervisors report. The `disconnected` pods are probed first."""
        container_ended = self.containers.update(pods, now)
        for uid, disconnect in disconnected.items():
            if disconnect.by_peer:
                self.registry.record_exit(uid, now - disconnect.seconds_ago)
        # Terminating members of leader groups still take part in elections.
        running = [p for p in pods if p.address and p.running_since is not None and (p.live or p.has_leader_topology)]
        new_supervisor = self.registry.identify_new(running, now, hurried=self.schedule.is_hurried)
        # A check can take a second, which is too long while clients may be waiting for a new leader.
        if not (container_ended or disconnected or self.schedule.is_hurried):
            self.registry.check_services(now)

        membership_changed = container_ended or new_supervisor
        known = self.registry.supervisors
        responses = self._probe(known, disconnected, now, thorough=membership_changed or bool(disconnected))
        for uid, (seconds_ago, _) in disconnected.items():
            self.registry.backdate_failure(uid, now - min(seconds_ago, _MAX_CLOSED_SECONDS) - SILENCE_SECONDS)
        self._notice_ends(_with_reports(known, responses), now)
        answering = _with_reports(self.registry.supervisors, responses)
        census, positions = self.registry.check_census(answering, now), self.registry.fetch_positions(answering, now)
        answering = [
            replace(s, census=census.get(s.pod.uid, s.census), position=positions.get(s.pod.uid)) if s.election else s
            for s in answering
        ]
        voters = [supervisor for supervisor in answering if supervisor.pod.live]
        return Observation(
            pods=pods,
            supervisors=[replace(s, reported=None) if s.reported and s.reported.truncated else s for s in voters],
            voters=voters,
            terminating=[supervisor for supervisor in answering if not supervisor.pod.live],
            ended=self._ended_members(answering, now),
            probe_count=len(responses),
            membership_changed=membership_changed,
            probes_failed=any(isinstance(response, ProbeError) for response in responses.values()),
        )

    def _probe(
        self, supervisors: Sequence[LiveSupervisor], disconnected: Collection[str], now: float, *, thorough: bool
    ) -> _Responses:
        """Probe the Supervisors that the schedule selects, and return their responses by pod uid.

        A quiet round probes only a few. If one of them has lost a member, more are probed before anything is planned,
        because one report cannot show which side of a split it comes from.
        """
        thorough = thorough or self.schedule.is_verifying
        targets = self.schedule.select_targets(supervisors, disconnected, now, thorough=thorough)
        responses = self._fetch(targets, now)
        if thorough or not BrokenLinks(_with_reports(supervisors, responses)):
            return responses
        targets = self.schedule.select_targets(supervisors, (), now, thorough=True)
        return {**responses, **self._fetch([pod for pod in targets if pod.uid not in responses], now)}

    def _fetch(self, pods: Sequence[RingPod], now: float) -> _Responses:
        responses = self.registry.fetch_states(pods)
        for uid, response in responses.items():
            if isinstance(response, ProbeError):
                self.registry.mark_unreachable(uid, response, now)
        return responses

    def _notice_ends(self, supervisors: Sequence[LiveSupervisor], now: float) -> None:
        """Notice the members of leader groups whose container has ended before Kubernetes reports that."""
        # A leader that seems to have stepped down may be another Supervisor, after a restart.
        stepped_down = [
            s for s in supervisors if s.pod.leader_label and s.reported and s.reported_leader != s.member_id
        ]
        self.registry.verify([supervisor.pod for supervisor in stepped_down], now)
        for pod in self.registry.find_ended(now):
            self.containers.mark_ended(pod, now)

    def _ended_members(self, supervisors: Sequence[LiveSupervisor], now: float) -> set[str]:
        """Return the listed members at whose address a container has ended, or another Supervisor answers."""
        ended = self.containers.ended_addresses(self.registry.unidentified_addresses(now))
        taken = {supervisor.pod.address for supervisor in supervisors}
        entries = (item for s in supervisors if s.reported for item in s.reported.members.items())
        listed = {member_id for member_id, entry in entries if entry.address in taken or entry.address in ended}
        return listed - {supervisor.member_id for supervisor in supervisors}


def _with_reports(supervisors: Sequence[LiveSupervisor], responses: _Responses) -> list[LiveSupervisor]:
    return [
        replace(supervisor, reported=response)
        if isinstance(response := responses.get(supervisor.pod.uid), ReportedState)
        else supervisor
        for supervisor in supervisors
    ]
