"""Track the state of the Supervisor in one container, from the results of its probes.

A firewall that rejects connections with a TCP reset looks like a closed port. So the refusal of a known member of a
leader group counts like a timeout, unless its pod has also closed the controller's idle connection. Without that
evidence, only the kubelet and the other members can show that it has failed.
"""

from dataclasses import dataclass, field
from enum import Enum, auto

from webhook.rings.core.pods import RingPod
from webhook.rings.gossip.reported import Process, SupervisorIdentity
from webhook.rings.observation.census import CensusCheck
from webhook.rings.observation.client import SILENCE, ProbeError
from webhook.rings.observation.crash_loops import MIN_CRASHES, CrashCounter
from webhook.rings.observation.positions import LastPosition
from webhook.rings.observation.reconfiguration import Outcome, Reconfiguration
from webhook.rings.observation.roles import RoleCheck

_MIN_RETRY_SECONDS, _MAX_RETRY_SECONDS = 0.25, 60.0
_RETRY_FRACTION = 1 / 8
"""An unreachable Supervisor is probed again after this fraction of the time since its last response. A starting
Supervisor is then found within a second, and one behind a NetworkPolicy costs one probe a minute."""

STARTUP_SECONDS = 5.0
"""A Supervisor that refuses connections for less than this time is assumed to be starting."""

_SAME_EXIT_SECONDS = 5.0
"""The first failed probe and the end of the idle connection are at most this far apart if one exit has caused both."""

_SAME_END_SECONDS = 0.5
"""The ports of a service close within this time after those of its Supervisor if their container has ended."""

_HANG_TIMEOUTS = 2
"""This many requests that time out show a hang. A single one may have been under way when its node failed."""

_PING_AFTER_SECONDS = 15.0
"""A PING that times out delays a round. A Redis that is alone on its node has usually been replaced by this time."""

_FREQUENT_CHECK_SECONDS = 2.0
"""A service that has crashed, or is not Ready, is checked this often at first, and less often later."""

_LEADER_CHECK_SECONDS = 1.0
"""A leader that has just stopped being Ready may have crashed, and must be replaced before its service restarts."""

ROUTINE_CHECK_SECONDS = 15.0
"""One other service of a ring is checked in this interval, because a user's readiness probe may hide a crash loop."""


class Stall(Enum):
    """The evidence of a Supervisor that hangs, or gets no CPU time."""

    ACCEPTS = auto()
    """Its kernel has accepted the last connection, so its container still runs."""
    HAS_ACCEPTED = auto()
    """Its pod has become unreachable since, or the queue of its socket is full."""


@dataclass(slots=True, eq=False)
class ContainerState:
    """What is known about the Supervisor in one container."""

    pod: RingPod
    last_contact: float
    """When the Supervisor last answered, or else when the container started."""
    crashes: CrashCounter
    identity: SupervisorIdentity | None = None
    """This is None while the Supervisor does not answer. `error` then says why, and `retry_at` when to probe it."""
    error: ProbeError = ProbeError.CLOSED
    retry_at: float = 0.0
    member_id: str = ""
    """The id with which the Supervisor answered last, or a placeholder if another one may have replaced it."""
    min_fenced_after: float = 0.0
    """That field of the service with which it answered last."""
    failing_since: float | None = None
    """When the first probe failed after the last response."""
    stalled_since: float | None = None
    """That time for a Supervisor that has hung before its pod became unreachable. `failing_since` then began again."""
    timeouts: int = 0
    """The requests since the last response that were accepted, and then timed out."""
    lost_pings: int = 0
    """How often in a row its service has not responded either. Only a leader of Redis is asked."""
    returned_at: float = 0.0
    """When a Supervisor in this pod first answered after a long silence."""
    exited_at: float | None = None
    """When the pod last closed the controller's idle connection."""
    has_ended: bool = False
    """Whether the Supervisor that answered last and its service have both ended, before Kubernetes reports it."""
    is_outlived: bool = False
    """Whether the service has kept running since its Supervisor has exited."""
    census: CensusCheck = field(default_factory=CensusCheck)
    role: RoleCheck = field(default_factory=RoleCheck)
    position: LastPosition = field(default_factory=LastPosition)
    pid: int | None = None
    """The last known process of the service, unless the Supervisor has stopped it for a new configuration."""
    service_pid: int | None = None
    """The last known process of the service, even if the Supervisor has stopped it."""
    service_started_at: float | None = None
    """When that process came up. A Supervisor renews `Process.since` also for one that it has failed to stop."""
    reconfiguration: Reconfiguration | None = None
    """This is None until the pod's configuration changes."""

    def update_pod(self, pod: RingPod, now: float) -> None:
        """Store a newer version of the pod, whose container is the same."""
        if self.identity and self.pod.config.generation not in (None, pod.config.generation):
            self.reconfiguration = Reconfiguration.begin(self.identity, now)
        self.pod = pod

    @property
    def config_outcome(self) -> Outcome | None:
        """How the service does with its configuration, or None if its Supervisor reports no crashes.

        A crash loop also counts without a new generation, because the kubelet can deliver a change by itself.
        """
        if self.identity is None or self.identity.process is None:
            return None
        outcome = self.reconfiguration.outcome if self.reconfiguration else Outcome.UP
        if outcome is Outcome.CRASHED and not self.crashes.in_a_row:
            return Outcome.UP
        return Outcome.CRASHED if outcome is Outcome.UP and self.crashes.loop else outcome

    def record(self, identity: SupervisorIdentity, now: float) -> None:
        """Store a response. Ignore one that has no service, because a restart unloads the service for a moment."""
        if identity.hooks is None and self.identity is not None:
            self.crashes.checked_at = now
            return
        if self.is_cut_off(now):
            self.returned_at = now
        if self.member_id not in ("", identity.member_id):
            self.role, self.pid = RoleCheck(), None
        if identity.process:
            self._record_process(identity.process)
        self.identity, self.member_id, self.failing_since, self.has_ended = identity, identity.member_id, None, False
        self.is_outlived, self.timeouts, self.lost_pings, self.stalled_since = False, 0, 0, None
        self.min_fenced_after = identity.service.min_fenced_after if identity.service else self.min_fenced_after
        self.crashes.record(identity.crashes, now)
        if self.reconfiguration:
            self.reconfiguration.record(identity, now)

    def _record_process(self, process: Process) -> None:
        is_loaded_late = process.since - (self.pod.running_since or process.since) > STARTUP_SECONDS
        has_served = self.pod.has_been_ready and is_loaded_late and not self.member_id
        ran_until = self.failing_since or self.crashes.checked_at
        if self.role.record_process(process, ran_until, has_served=has_served):
            self.census = CensusCheck()
        if process.pid and self.pid not in (None, process.pid) and not process.has_ended_before:
            self.crashes.crashed_at = process.since  # The service has ended while its Supervisor was down.
        if process.pid not in (None, self.service_pid):
            self.service_pid, self.service_started_at = process.pid, process.since
        self.pid = process.pid or (None if process.has_ended_before and not self.crashes.in_a_row else self.pid)

    def record_replacement(self, now: float) -> None:
        """Record that another Supervisor answers at the address."""
        self.has_ended, self.exited_at = True, None
        self.record_failure(ProbeError.CLOSED, now)

    def record_failure(self, error: ProbeError, now: float) -> None:
        if error is ProbeError.CLOSED and self._may_be_rejected(now):
            error, self.has_ended = ProbeError.UNREACHABLE, False
        # The followers of a leader that hangs stay connected to its service, until its pod becomes unreachable, too.
        is_newly_cut_off = (self.error, error) == (ProbeError.SLOW, ProbeError.UNREACHABLE)
        if is_newly_cut_off and self.timeouts >= _HANG_TIMEOUTS:
            self.stalled_since, self.failing_since = self.stalled_since or self.failing_since, now
        elif self.failing_since is None:
            self.failing_since = now
        self.identity, self.error = None, error
        self.timeouts = self.timeouts + (error is ProbeError.SLOW) if error in SILENCE else 0
        self.stalled_since = self.stalled_since if self.timeouts else None
        if self.is_cut_off(now):
            self.role.lose_contact(self.failing_since)
            self.census = CensusCheck()
        if self.has_ended and error is not ProbeError.CLOSED:  # Its kubelet may have started the next container.
            self.has_ended, self.member_id = False, f"next in {self.pod.uid}" if self.member_id else ""
        delay = (now - self.last_contact) * _RETRY_FRACTION
        self.retry_at = now + min(_MAX_RETRY_SECONDS, max(_MIN_RETRY_SECONDS, delay))

    def _may_be_rejected(self, now: float) -> bool:
        """Return whether it is a known member of a leader group, and nothing confirms that its Supervisor is down."""
        if not (self.pod.has_leader_topology and self.member_id):
            return False
        if self.exited_at is None:
            return not self.has_ended
        # A container that has outlasted its liveness probe runs another Supervisor, whatever our probes show.
        is_refuted = self.pod.ready and now - self.exited_at > self.pod.hang_seconds
        return is_refuted or abs(self.exited_at - self.last_contact) > _SAME_EXIT_SECONDS

    @property
    def is_down(self) -> bool:
        """Whether the Supervisor has answered and now refuses connections, but its service may still run."""
        return self.identity is None and self.error is ProbeError.CLOSED and bool(self.member_id) and not self.has_ended

    @property
    def stall(self) -> Stall | None:
        """What shows that the Supervisor does nothing, although its container has kept running."""
        if self.identity is None and self.error is ProbeError.SLOW:
            return Stall.ACCEPTS
        return Stall.HAS_ACCEPTED if self.timeouts >= _HANG_TIMEOUTS else None

    def needs_ping(self, now: float) -> bool:
        """Return whether it leads a Redis, and only its service can show whether more than the Supervisor hangs."""
        pod, since = self.pod, self.stalled_since or self.failing_since or now
        is_redis = bool(self.min_fenced_after or pod.reads_replication_field) and len(pod.service_ports) == 1
        return is_redis and bool(pod.leader_label and self.stall) and now - since >= _PING_AFTER_SECONDS

    def record_ping(self, error: ProbeError | None) -> None:
        """Store the result. If only the service is unreachable, a NetworkPolicy may be the cause."""
        is_lost = error is ProbeError.SLOW or (error is not None and self.stall is Stall.HAS_ACCEPTED)
        self.lost_pings = self.lost_pings + 1 if is_lost else 0

    @property
    def is_service_silent(self) -> bool:
        return self.stall is not None and self.lost_pings >= _HANG_TIMEOUTS

    @property
    def ports_show_its_end(self) -> bool:
        """Whether a refusal by the service would mean that the container has ended.

        If the service has outlived its Supervisor, the refusal has another cause than that exit, which may be a
        firewall. Its kubelet then has to confirm it.
        """
        return self.is_down and bool(self.pod.service_ports) and not (self.is_outlived and self.pod.ready)

    def record_ports(self, now: float, *, are_closed: bool) -> None:
        """Store whether the service refuses connections while its Supervisor is down."""
        self.has_ended = are_closed
        self.is_outlived = not are_closed and now - self.last_contact >= _SAME_END_SECONDS

    def is_about_to_vote(self, now: float) -> bool:
        """Return whether it is a member of a leader group whose container has just started, and has not answered."""
        is_starting = not self.member_id and self.error is ProbeError.CLOSED
        return is_starting and self.pod.has_leader_topology and now - self.last_contact < 2 * STARTUP_SECONDS

    @property
    def has_timed_out(self) -> bool:
        return self.identity is None and self.error in SILENCE

    def is_cut_off(self, now: float) -> bool:
        """Return whether its probes keep timing out, or have all been refused although its pod has become Ready."""
        is_refused = not self.member_id and self.failing_since is not None and self.error is ProbeError.CLOSED
        is_blocked = self.has_timed_out or (is_refused and self.pod.has_been_ready)
        return is_blocked and now - self.last_contact > STARTUP_SECONDS

    def next_service_check(self) -> float | None:
        """Return when to check the service for crashes, or None if nothing suggests any."""
        identity, crashes = self.identity, self.crashes
        if identity is None:
            return None
        if self.reconfiguration and (due := self.reconfiguration.next_check(crashes.checked_at)):
            return due
        if self.pod.ready and identity.hooks is not None and not crashes.in_a_row:
            # Only its process shows later whether the Supervisor of a leader group has restarted.
            lacks_process = self.pod.has_leader_topology and identity.process and identity.process.pid is None
            return crashes.checked_at + _LEADER_CHECK_SECONDS if lacks_process and not self.role.adoption else None
        if (
            self.pod.leader_label
            and not self.pod.ready
            and crashes.checked_at - (self.pod.unready_since or 0) < ROUTINE_CHECK_SECONDS
        ):
            return crashes.checked_at + _LEADER_CHECK_SECONDS
        last_crash_at = identity.crashes.last_at if identity.crashes else 0.0
        if 0 < crashes.in_a_row < MIN_CRASHES and crashes.checked_at - last_crash_at < ROUTINE_CHECK_SECONDS:
            return crashes.checked_at + _FREQUENT_CHECK_SECONDS
        waited = crashes.checked_at - max(self.pod.unready_since or 0.0, self.pod.running_since or 0.0)
        return crashes.checked_at + min(ROUTINE_CHECK_SECONDS, max(_FREQUENT_CHECK_SECONDS, waited * _RETRY_FRACTION))
