"""Model the service that a Supervisor runs, as real ones were seen to behave (testbed/supervisor.md#services).

The Supervisor acts once a second. It runs the init hook in one step and starts the process in the next. It notices an
exit or a new leader in the step after that happened, and the process is back two steps later. From the start of the
init hook until that of the process, it renders what changes, but neither restarts the service nor runs a hook for it.

While an election is open, the Supervisor still renders templates, but does nothing else (`tick` in
components/sup/src/manager/service.rs). It runs no hook, and neither notices an exit nor starts a process. The service
keeps its role, unless it reads its files again by itself.

In a leader group, the service keeps data as Redis does: the leader accepts writes, and a follower replaces all that it
has by a copy of the leader's data, even if the leader has none. A member whose volume has failed accepts no writes,
copies nothing, and fails its readiness probe. The followers of such a leader stay connected.
"""

import math
from collections.abc import Callable, Hashable
from dataclasses import dataclass, field, replace
from enum import Enum, auto

from testbed.supervisor.running.clock import Clock

FIRST_CHECK_SECONDS = 0.1
"""The time from the start of the process to the result of its first health check."""

RESTART_STEPS = 2
FIRST_PID = 30


@dataclass(frozen=True, slots=True)
class Package:
    """How a release of a service behaves. All times are in seconds."""

    listens_after: float | None = 0.0
    """The time from the start of the process until its ports are open, or None if they never open."""
    exits_after: float | None = None
    """The time from the start of the process until it crashes, or None if it never does."""
    copy_seconds: float = 0.0
    """The time that a follower needs to copy the data of its leader."""
    first_copy_seconds: float = 0.0
    """The minimum of that time for a follower without any data."""
    lag_seconds: float = 0.05
    """The time from a write on the leader until a follower that has caught up has it, too."""
    hooks: frozenset[str] = frozenset({"reconfigure"})
    """The package's optional hooks. Without `reconfigure`, a new leader or configuration restarts the service."""
    init_steps: int = 0
    """The further steps of the Supervisor that pass while the `init` hook runs."""
    has_config_in_init: bool = False
    """Whether the template of the `init` hook has the configuration, so that a change restarts the service."""
    fences: bool = False
    """Whether the leader refuses writes while an election is open.

    That needs a template that tests svc.election_is_finished, and a process that notices the changed file by itself.
    """
    fenced_after: int = 0
    """With this, the leader refuses writes unless a follower has reached it within this time, as Redis can.

    A follower that closes its connection stops counting at once (`freeClient` in Redis' src/networking.c).
    """
    persists: bool = True
    """Whether each entry is written to the data directory. Otherwise, the data ends with the process."""
    replicates: bool = True
    """Whether followers copy the leader. Otherwise they are standbys, which never catch up."""
    synchronous: bool = False
    """Whether the leader acknowledges a write only when a follower has it. That needs `prints_position`."""
    prints_position: bool = False
    checks_replication: bool = False
    """Whether the `health-check` hook passes only while the service has caught up."""
    fenced_by_followers: bool = False
    """Whether it behaves as `fencing` describes. That needs `synchronous`, and both hooks."""
    restart_delay: float = 0.0
    """The Supervisor's --service-min-backoff-period. It delays only the restart after a crash."""

    @property
    def is_ranked(self) -> bool:
        """Whether the controller can tell which copy is the most advanced."""
        return self.prints_position or "suitability" in self.hooks


HEALTHY = Package()
"""A service that listens at once, never crashes, and takes a new leader without a restart."""


@dataclass(eq=False, frozen=True, slots=True)
class Promotion:
    """The start of a timeline: the number of entries before it, and of the members that had left the former leader."""

    position: int
    witnesses: int


class VolumeFault(Enum):
    READ_ONLY = auto()
    """Each write fails."""
    FROZEN = auto()
    """Each write hangs."""


@dataclass(eq=False, slots=True)
class Storage:
    """A place that holds entries: a volume, the file system of a container, or the memory of a process."""

    entries: set[Hashable] = field(default_factory=set)
    history: tuple[Promotion, ...] = ()
    group_size: int = 0
    """Only a service that is fenced by its followers stores its history, and the most members that it has seen."""
    fault: VolumeFault | None = None
    failed_at: float = math.inf


@dataclass(frozen=True, slots=True)
class Exit:
    """The end of a process. The reason is in the Supervisor's words."""

    pid: int
    reason: str
    noticed_at: float


@dataclass(frozen=True, slots=True)
class ProcessStatus:
    """What the Supervisor knows about the process. It has no pid while it is down."""

    since: float
    pid: int | None = None
    restart_count: int = 0
    last_exit: Exit | None = None


class Service:
    """The service of one Supervisor.

    `find` returns the service of another member, or None if it cannot be reached. `log` takes the name of the
    Supervisor's component and a line that it prints. `storage` is the data directory. `on_reloaded` is called when
    the Supervisor loads the service again for a restart.
    """

    def __init__(
        self,
        clock: Clock,
        package: Package,
        identity: str,
        group: str,
        find: Callable[[str], Service | None],
        log: Callable[[str, str], None],
        *,
        storage: Storage | None = None,
        on_reloaded: Callable[[], None] = lambda: None,
    ) -> None:
        self.clock, self.package = clock, package
        self._identity, self._group, self._find, self._log = identity, group, find, log
        self._on_reloaded = on_reloaded
        self.storage = storage if storage is not None and package.persists else Storage()
        self.started_at: float | None = None
        self.status = ProcessStatus(clock.now)
        self.crashes = 0
        """How often the process was killed, whether a Supervisor has noticed that or not."""
        self.crashes_at_start = False
        """Whether each process that is started from now on exits at once."""
        self.copy_seconds, self.lag_seconds = package.copy_seconds, package.lag_seconds
        self.on_copied: Callable[[], None] = lambda: None
        """This is called just before a follower replaces its entries by those of this service."""
        self.leader: str | None = None
        """The leader according to the configuration with which the process runs."""
        self.config = ""
        """The user.toml with which the process runs."""
        self.on_initializing: Callable[[], None] = lambda: None
        """This is called when the `init` hook starts, and reads the rendered files."""
        self._pid = FIRST_PID
        self._killed = self._fenced = False
        self._rendered: tuple[str | None, str] | None = None  # A hook runs only in the step in which this changes.
        self._is_orphaned = False
        self._backoff_until = self._receives_until = 0.0
        self._followed_at: dict[Service, float] = {}
        self._steps_until_start = RESTART_STEPS
        self._source: Service | None = None
        self._copying_since: float | None = None
        self._followers: list[Service] = []

    @property
    def entries(self) -> set[Hashable]:
        return self.storage.entries

    @entries.setter
    def entries(self, entries: set[Hashable]) -> None:
        self.storage.entries = entries

    @property
    def restart_count(self) -> int:
        return self.status.restart_count

    def wait(self) -> None:
        """Let a step pass in which the Supervisor runs no hooks."""
        if self.package.fences:
            self._fenced, self._rendered = True, None
        self.replicate()

    def lose_supervisor(self) -> None:
        """Get a new Supervisor, which knows nothing of the process until it sees a finished election."""
        self._is_orphaned, self.status = True, ProcessStatus(self.clock.now)
        self._steps_until_start = RESTART_STEPS

    def step(self, leader: str | None, config: str = "") -> None:
        """Do what the Supervisor's main loop does once the service may run. `leader` is None outside a leader group."""
        has_changed, self._rendered = self._rendered != (leader, config), (leader, config)
        self._fenced = self.package.fences and leader not in (None, self._identity)
        if self._is_orphaned and self.runs:
            self.status = ProcessStatus(self.clock.now, self._pid)
        elif self._is_orphaned or self.started_at is None:
            self.started_at = None
            if self.clock.now > self._backoff_until or self.status.last_exit is None:
                self._initialize(leader, config)
        elif not self.runs:
            self._log("O", "simulated failure: this release exits")
            self._log("SV", f"Child for service '{self._group}' with PID {self._pid} exited with code exit status: 1")
            self._restart("run_hook_failed", self.restart_count + 1, self.package.restart_delay)
        elif has_changed:
            self._reconfigure(leader, config)
        self._is_orphaned = False
        self.replicate()

    def _initialize(self, leader: str | None, config: str) -> None:
        if self._steps_until_start == RESTART_STEPS and self.status.last_exit is not None:
            self._on_reloaded()
        if self._steps_until_start == RESTART_STEPS:
            self.on_initializing()
        self._steps_until_start -= 1
        if self._steps_until_start + self.package.init_steps <= 0:
            self._start(leader, config)

    def _start(self, leader: str | None, config: str) -> None:
        self.started_at, self.leader, self.config = self.clock.now, leader, config
        self._pid += 1
        self._killed = self.crashes_at_start
        self.status = replace(self.status, since=self.clock.now, pid=self._pid)
        self._log("SR", "Initializing")
        self._log("SV", "Starting service as user=hab, group=hab")
        self._log_settings()

    def _reconfigure(self, leader: str | None, config: str) -> None:
        if self.package.has_config_in_init and config != self.config:
            self._restart("init_hook_updated", 0)
        elif "reconfigure" in self.package.hooks:
            self.leader, self.config = leader, config
            self._log("O", "simulated service: reloaded its configuration")
            self._log_settings()
        else:
            self._log("SR", "Stopping service, will restart immediately")
            self._restart("app_config_updated", 0)

    def _log_settings(self) -> None:
        if self.leader is not None:
            role = "accepts writes" if self.leader == self._identity else f"replicates from member {self.leader}"
            self._log("O", f"simulated service: {role}")

    def kill(self) -> None:
        """End the process without the Supervisor's knowledge."""
        self.crashes += 1
        self._end()

    def fail_volume(self, fault: VolumeFault) -> None:
        """Break the volume for good."""
        self.storage.fault, self.storage.failed_at = fault, self.clock.now

    def lose_power(self) -> None:
        """Keep the end of the process from resetting the connections of its followers."""
        self._followers = []

    def _end(self) -> None:
        self._disconnect()
        self._killed, self._followed_at, self._copying_since = True, {}, None
        if not self.package.persists:
            self.entries = set()

    def _disconnect(self) -> None:
        """Close the connection to the leader, which notices that unless the network is cut."""
        source, self._source = self._source, None
        if source is not None and self._find(source._identity) is source:
            source._followed_at.pop(self, None)

    def stop(self) -> None:
        self._end()
        self.started_at = None

    def _restart(self, reason: str, count: int, delay: float = 0.0) -> None:
        self.stop()
        now = self.clock.now
        self.status = ProcessStatus(now, None, count, Exit(self._pid, reason, now))
        self._backoff_until = now + delay
        self._steps_until_start = RESTART_STEPS

    @property
    def uptime(self) -> float:
        """The seconds for which the process has run, 0 if it does not run."""
        return self.clock.now - self.started_at if self.started_at is not None and self.runs else 0.0

    @property
    def runs(self) -> bool:
        if self.started_at is None or self._killed:
            return False
        return self.package.exits_after is None or self.clock.now - self.started_at < self.package.exits_after

    @property
    def listens(self) -> bool:
        delay = self.package.listens_after
        return self.runs and delay is not None and (not delay or self.uptime >= delay)

    @property
    def healthy(self) -> bool:
        """Whether the gateway reports 200. Without a hook, it does until the Supervisor notices an exit."""
        checked = self.started_at is not None and self.clock.now >= self.started_at + FIRST_CHECK_SECONDS
        passes = self.caught_up if self.package.checks_replication else self.listens
        return checked and not self._is_orphaned and ("health-check" not in self.package.hooks or passes)

    def health_output(self) -> dict[str, str]:
        if not self.package.prints_position or self.status.pid is None or not self.listens:
            return {}
        mode = "synchronous: true\n" if self.package.synchronous else ""
        return {"status": "OK", "stdout": f"position: {max(self.entries, default=-1) + 1}\n{mode}"}

    # -- data ---------------------------------------------------------------------------------------------------------
    @property
    def _leads(self) -> bool:
        return self.leader in (self._identity, None) and not self._fenced and self.listens

    @property
    def accepts_writes(self) -> bool:
        seconds, followed_at = self.package.fenced_after, max(self._followed_at.values(), default=-math.inf)
        return self._leads and not self.storage.fault and (not seconds or self.clock.now - followed_at < seconds)

    @property
    def caught_up(self) -> bool:
        """Whether a readiness probe that knows about replication passes."""
        has_role = self._leads or (self._source is not None and self._source is self._upstream())
        return has_role and not self.storage.fault

    @property
    def is_copying(self) -> bool:
        """Whether it follows a leader, and has not caught up yet."""
        return self.leader not in (None, self._identity) and self.package.replicates and self._source is None

    @property
    def has_followers(self) -> bool:
        return any(follower._upstream() is self for follower in self._followers)

    def write(self, entry: Hashable) -> bool:
        """Store an entry, and return whether the write is acknowledged. Followers get the entry afterwards."""
        if not self.accepts_writes:
            return False
        self._followers = [follower for follower in self._followers if follower._source is self]
        if self.package.synchronous:
            prompt = [f for f in self._followers if f.lag_seconds == f.package.lag_seconds and f._upstream() is self]
            if not prompt:
                return False
            prompt[0].entries.update(self.entries, [entry])
        self._append(entry)
        return True

    def _append(self, entry: Hashable) -> None:
        self.entries.add(entry)
        for follower in self._followers:
            follower._receives_until = max(follower._receives_until, self.clock.now + follower.lag_seconds)
            self.clock.at(follower._receives_until, follower._receive, self, entry)

    def _receive(self, source: Service, entry: Hashable) -> None:
        if self._source is not source:
            return
        if self._find(source._identity) is source:
            self.entries.add(entry)
        else:
            self._source = None  # The connection is broken, so the follower has to catch up again.

    def _upstream(self) -> Service | None:
        """Return the leader's service, if this one is a follower that is connected to it."""
        if (
            self.leader in (None, self._identity)
            or not self.package.replicates
            or not self.listens
            or self.storage.fault
        ):
            return None
        leader = self._find(self.leader)
        return leader if leader is not None and leader._leads else None

    def replicate(self) -> None:
        if self._source is not None and self._source._identity != self.leader:
            self._disconnect()
        upstream = self._upstream()
        if upstream is None:
            self._source = self._copying_since = None
        elif upstream is not self._source:
            self._source = None
            self._copying_since = self.clock.now if self._copying_since is None else self._copying_since
            seconds = self.copy_seconds if self.entries else max(self.copy_seconds, self.package.first_copy_seconds)
            if self.clock.now - self._copying_since >= seconds:
                upstream.on_copied()
                self._source, self._copying_since, self.entries = upstream, None, set(upstream.entries)
                self._receives_until = 0.0
                if self not in upstream._followers:
                    upstream._followers.append(self)
        if self._source is not None:
            self._source._followed_at[self] = self.clock.now
