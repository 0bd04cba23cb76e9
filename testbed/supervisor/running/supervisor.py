"""Model the process of a Supervisor, as testbed/supervisor.md describes it.

The model includes each behavior that can break a ring:

- The peers file is read only while no member is known, and a line that is not an address ends the process.
- Its addresses are pinged until more members are known than half of the list, and then never again.
- The Supervisor of a restarted container has forgotten everything, and is a new member, unless /hab/sup is a volume.
  It is then the same member, and loads its rumors. After SIGTERM, they say that it has departed.
- After a panic, the launcher starts it again as the same member, and it adopts its service without running a hook.
- A service in leader topology starts when an election has finished, and keeps running whatever happens to its ring.
- A service starts at once, and gets its group's applied configuration whenever that arrives.
- Its `init` hook does not run again for a change that arrives before the process has started, nor does `file-updated`.
- Services follow the census, which can miss the last rumor that arrived.
- A service with strict binds starts when each bound group has a live member with the required exports.
- `first` of a bind is the leader, or else the lowest member id that was ever seen in the group, alive or not.
"""

import contextlib
import tomllib
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from functools import partial
from random import Random
from typing import Any

from testbed.supervisor.running import gateway
from testbed.supervisor.running.applied import AppliedCensus
from testbed.supervisor.running.clock import Clock
from testbed.supervisor.running.election import Election
from testbed.supervisor.running.fencing import FencingService
from testbed.supervisor.running.frames import Departure, read
from testbed.supervisor.running.gossip import (
    ALIVE,
    DEPARTED,
    ELECTION,
    PUSH_SECONDS,
    SERVICE,
    SUSPECT,
    AppliedEntry,
    Gossip,
    Known,
    Network,
    ServiceEntry,
)
from testbed.supervisor.running.peersfile import parse
from testbed.supervisor.running.saved import SavedState
from testbed.supervisor.running.service import HEALTHY, Package, Service, Storage

START_SECONDS = 1.0
"""The time from the start of the process until gossip listens and the peers file is first read."""
POLL_SECONDS = 1.0
"""The interval at which the peers file is checked for changes."""
LOOP_SECONDS = 1.0
"""The interval of the main loop."""
PERSIST_SECONDS = 30.0
"""The interval at which the rumors are written to a file, from which a restarted Supervisor loads them."""
FATAL_EXIT_CODE = 86


@dataclass(frozen=True, slots=True)
class BindData:
    """What templates read of a bind (`BindGroup` in components/sup/src/manager/service/context.rs)."""

    first: ServiceEntry | None = None
    leader: ServiceEntry | None = None
    members: list[ServiceEntry] = field(default_factory=list)


class Supervisor(Gossip):
    """One process, from its start to its end.

    `identity` is the member id, unless `saved` has that of an earlier container. `sys_ip` is the address that templates
    read, if that is not the one for gossip. `file` reads the mounted peers file, and `peers` holds the addresses of
    `--peer` instead. `key` is the 32 bytes of the ring key. `group` is the service group of its one service, and
    `leads` says that this has the leader topology. `binds` maps the name of each bind to a service group.
    `required` has the exports that each bind needs, and `exported` the names of the settings that the service exports.
    `exited` is called with the exit code if the process ends by itself. `storage` is the service's data directory.
    The service is not loaded before `is_desired_up` returns True, which stands for the state in its spec.
    """

    def __init__(
        self,
        clock: Clock,
        network: Network,
        random: Random,
        *,
        identity: str,
        address: str,
        saved: SavedState | None = None,
        persist_seconds: float = PERSIST_SECONDS,
        launch_script: Iterable[float] = (),
        sys_ip: str = "",
        file: Callable[[], str | None] | None = None,
        peers: list[str] | None = None,
        key: bytes | None = None,
        group: str = "web.default",
        leads: bool = False,
        hostname: str = "",
        binds: Mapping[str, str] | None = None,
        waits_for_binds: bool = True,
        required: Mapping[str, Collection[str]] | None = None,
        exported: Collection[str] = ("port",),
        read_config: Callable[[], str] = str,
        is_desired_up: Callable[[], bool] = lambda: True,
        package: Package = HEALTHY,
        storage: Storage | None = None,
        exited: Callable[[int], None] = lambda code: None,
        log: Callable[[str], None] = lambda line: None,
    ) -> None:
        self.saved = saved or SavedState()
        self.saved.identity = identity = self.saved.identity or identity
        super().__init__(clock, network, random, identity=identity, address=address, key=key)
        self._persist_seconds, self._sys_ip = persist_seconds, sys_ip or address.partition(":")[0]
        self.file, self.initial = file, list(peers or ())
        self.group, self.leads, self.hostname = group, leads, hostname
        self.binds, self._waits_for_binds = binds or {}, waits_for_binds
        self._required, self._exported = required or {}, exported
        self._config_text: str | None = None
        self._config: dict[str, Any] = {}
        self._bind_leaders: dict[str, str] = {}  # The census keeps a leader while the next election is open.
        self.exited, self._read_config, self._log = exited, read_config, log
        self._is_desired_up, self.is_loaded = is_desired_up, False
        self.applied_census = AppliedCensus(group)
        self.running = True
        self.is_slow = False
        """Whether its gateway responds too late for any probe, while it still gossips and runs its service."""
        self.on_ended: list[Callable[[], None]] = []
        """These are called when the process ends, as its kernel then closes its connections."""
        fencing = partial(FencingService, peers=self._peers_in_group, reach=self._service_at)
        self.service = (fencing if package.fenced_by_followers else Service)(
            clock,
            package,
            identity,
            group,
            self._service_of,
            self._log_service,
            storage=storage,
            on_reloaded=self._stand,
        )
        self.service.on_initializing = self._run_init_hook
        self.config_at_init = ""
        """The configuration that the last `init` hook has read."""
        self.file_updates = 0
        """How often a `file-updated` hook has run."""
        self.census_election: Election | None = None
        """The election as the service sees it."""
        self.census_leader: str | None = None
        """The winner of the last finished election in the census. It remains svc.leader while the next one is open."""
        self.misses_next_result = False
        """Whether the next result of an election arrives while the census is being rebuilt.

        The census then lacks it until any other rumor changes (`update_from_rumors` in components/sup/src/census.rs).
        """
        self.on_term_raised: Callable[[], None] = lambda: None
        """This is called when a frame has raised the term, which is when a real Supervisor may panic."""
        self.health: dict[str, str] = {}
        """The response to GET /services/NAME/GROUP/health."""
        self._saved_at = clock.now
        self._departures: set[str] = set()
        self._addresses: dict[str, str] = {}  # The service stays connected, whatever its Supervisor forgets.
        self._shown_status = self.service.status
        self._last_wait: list[str] = []
        self.shown: tuple[Mapping[str, Known], Mapping[str, Election]] = ({}, {})
        """The members and the elections that the HTTP gateway reports."""
        self._shown_rumors: Mapping[str, Mapping[str, ServiceEntry]] = {}
        self._shown_version = 0
        self._peers_text: str | None = None
        self._peers_changed = True
        self._launch(iter(launch_script))

    def _launch(self, script: Iterator[float]) -> None:
        """Start after a script, which yields the seconds of each of its sleeps, and may change the saved state."""
        if (seconds := next(script, None)) is None:
            self.incarnation = self.saved.incarnation
            self.clock.after(START_SECONDS, self._start)
        elif self.running:
            self.clock.after(seconds, self._launch, script)

    def _start(self) -> None:
        if not self.running:
            return
        self.listening = True
        self._log(f"hab-sup(MR): Supervisor Member-ID {self.identity}")
        self._log("hab-sup(MR): Starting gossip-listener on 0.0.0.0:9638")
        self._log("hab-sup(MR): Starting http-gateway on 0.0.0.0:9631")
        self._load_saved_state()
        self._config_text, self.is_loaded = None, False
        self._load_service()
        self.round()  # The file has not been read yet, so the first ping is sent in the second round.
        self._peers_text = self.file() if self.file else None
        self._main_loop()
        if self.file:
            self._after(self.random.uniform(0, POLL_SECONDS), self._watch_peers_file)
        self._after(self.random.uniform(0, PUSH_SECONDS), self.push)

    def _load_service(self) -> None:
        if not self.is_loaded and self._is_desired_up():
            self.is_loaded = True
            self.applied_census.write_files(only_changed=False)
            self._load_config()
            self._stand()

    def _load_saved_state(self) -> None:
        """Load the rumors as `read_into` in butterfly's rumor/dat_file.rs does. It does not refute its own entry."""
        saved = self.saved
        self.members, self.rumors, self.elections = {}, dict(saved.rumors), dict(saved.elections)
        self._ever_confirmed.clear()
        self._departures, self.applied = set(saved.departures), {}
        for entry in saved.applied.values():
            self.receive_applied(entry)
        for identity, known in saved.members.items():
            self._store_member(identity, known)
        for identity in self.rumors:
            if identity not in self._departures:
                self.heat.start((SERVICE, identity))
        for group in self.elections:
            self.heat.start((ELECTION, group))

    def _save_state(self) -> None:
        saved, self._saved_at = self.saved, self.clock.now
        saved.members, saved.rumors, saved.elections = dict(self.members), dict(self.rumors), dict(self.elections)
        saved.departures, saved.applied = frozenset(self._departures), self.applied

    def _load_config(self) -> None:
        """Announce the service with its exports, whenever its configuration has changed. Invalid TOML is ignored."""
        if (text := self._read_config()) == self._config_text:
            return
        self._config_text = text
        with contextlib.suppress(tomllib.TOMLDecodeError):
            self._config = tomllib.loads(text)
        known = self.rumors.get(self.identity, {}).get(self.group)
        sys = {"ip": self._sys_ip, "hostname": self.hostname}
        exports = {name: value for name, value in self._config.items() if name in self._exported}
        package = f"acme/{self.group.partition('.')[0]}"
        self.receive_service(
            ServiceEntry(self.identity, self.group, known.incarnation + 1 if known else 1, package, sys, exports)
        )

    def _stand(self) -> None:
        """Stand for election in term 0, as a Supervisor does whenever it loads a service in leader topology."""
        if self.leads:
            self.start_election(self.group, term=0)

    def terminate(self) -> None:
        """End as on SIGTERM: announce the departure to a few members, and save it."""
        if self.listening and not self.hangs:
            self._log("hab-sup(MR): Gracefully departing from butterfly network.")
            self.announce_departure()
            if self.identity in self.members:
                self.members[self.identity] = replace(self.members[self.identity], health=DEPARTED)
            self._save_state()
        self.kill()

    def kill(self) -> None:
        """End as on SIGKILL, without notifying any member."""
        self.running = False
        self.saved.incarnation = self.incarnation  # It has a file of its own, which is written on each change.
        self.service.stop()
        self._close_ports()

    def _close_ports(self) -> None:
        self.listening = self.hangs = self.is_slow = False
        while self.on_ended:
            self.on_ended.pop()()

    def panic(self, downtime: float) -> None:
        """End alone with an exit code. The launcher starts it again, and the service keeps running."""
        if self.listening and not self.hangs:
            self._end_alone()
            self._after(downtime, self._restart)

    def kill_alone(self, stop_seconds: float) -> None:
        """End alone by SIGKILL. The launcher then stops the service, and ends the container."""
        if self.listening:
            self._end_alone()
            self._after(stop_seconds, self._exit, 0)

    def hang(self) -> None:
        """Stop until `resume`. The service keeps running in its role."""
        if self.listening and not self.hangs:
            self.hangs = True
            self._run_without_supervisor()

    @property
    def is_stalled(self) -> bool:
        """Whether its gateway accepts connections, but does not respond."""
        return self.listening and (self.hangs or self.is_slow)

    @property
    def responds(self) -> bool:
        return self.listening and not self.is_stalled

    def _end_alone(self) -> None:
        self.restarts += 1
        self._close_ports()
        self._run_without_supervisor()

    def _run_without_supervisor(self) -> None:
        if self.running and (self.hangs or not self.listening):
            self.service.replicate()
            self.clock.after(LOOP_SECONDS, self._run_without_supervisor)

    def _restart(self) -> None:
        self._start_afresh()
        self.census_election = self.census_leader = None
        self._shown_version, self._peers_changed = -1, True
        self.service.lose_supervisor()
        self._start()

    def _exit(self, code: int) -> None:
        if self.running:
            self.kill()
            self.exited(code)

    def suitability(self) -> int:
        """Return what a hook would that counts the entries. It does not run before the service is initialized."""
        service = self.service
        return len(service.entries) if "suitability" in service.package.hooks and service.status.pid else 0

    def _main_loop(self) -> None:
        """Load the peers while no member is known, update the election and the gateway, and then the service."""
        if not self.running:
            return
        self._load_service()
        if self._peers_changed and self.file is not None and not self.members:
            self._peers_changed = False
            self._load_peers()
        if self.leads and self.listening:
            self.renew_election(self.group)
        for group in self.binds.values():
            if group != self.group and group in self.elections and group in self.rumors.get(self.identity, ()):
                self.renew_election(group)
        if self._shown_version != self.heat.news:
            self._shown_version = self.heat.news
            self.shown, self._shown_rumors = (dict(self.members), dict(self.elections)), dict(self.rumors)
            self._update_census()
        self._shown_status, self.health = self.service.status, self.service.health_output()
        if not self.running:
            return
        if self.clock.now - self._saved_at >= self._persist_seconds:
            self._save_state()
        if self.is_loaded:
            self._step_service()
        self._after(LOOP_SECONDS, self._main_loop)

    def _step_service(self) -> None:
        self._load_config()
        if self.applied and not self.unsatisfied_binds:
            has_changed = self.applied_census.write_files(only_changed=True)
            if has_changed and self.service.status.pid and "file-updated" in self.service.package.hooks:
                self.file_updates += 1
        if self._service_must_wait():
            self.service.wait()
        else:
            self.service.step(self.census_leader, self._read_config() + self.applied_census.config)

    def _run_init_hook(self) -> None:
        self.config_at_init = self._read_config() + self.applied_census.config

    def _update_census(self) -> None:
        self.applied_census.update(self.applied)
        bound = (self.elections.get(group) for group in self.binds.values())
        self._bind_leaders |= {election.group: election.leader for election in bound if election and election.finished}
        election = self.elections.get(self.group) if self.leads else None
        if election is not None and election.finished:
            if self.misses_next_result and (election.leader != self.census_leader or not self.has_leader):
                self.misses_next_result = False
                return
            self.census_leader = election.leader
        self.census_election = election

    @property
    def has_leader(self) -> bool:
        """Whether the election is finished according to the census."""
        return self.census_election is not None and self.census_election.finished

    def _service_must_wait(self) -> bool:
        """Return whether the service waits for an election or for a bind. Log the reason whenever it changes."""
        reasons = []
        if self.leads and not self.has_leader:
            reasons.append("Waiting to execute hooks; election in progress.")
        if self.binds:
            reasons += [
                f"The specified service group '{group}' for binding '{name}' is not (yet?) present in the census data."
                for name, group in self.unsatisfied_binds.items()
            ]
        if reasons != self._last_wait:
            for line in reasons or self._lines_after_waiting():
                self._log_service("SR", line)
            self._last_wait = reasons
        return bool(reasons)

    def _lines_after_waiting(self) -> list[str]:
        lines = [f"The group '{group}' satisfies the `{name}` bind" for name, group in self.binds.items()]
        return [*lines, f"Executing hooks; {self.census_leader} is the leader"] if self.leads else lines

    @property
    def unsatisfied_binds(self) -> dict[str, str]:
        """The strict binds that keep the service from starting. Once it has started, a lost bind does not stop it."""
        if not self._waits_for_binds or self.service.started_at is not None or self.service.status.last_exit:
            return {}
        return {name: group for name, group in self.binds.items() if self.bind(name) is None}

    def bind(self, name: str) -> BindData | None:
        """Return what templates read of a bind, or None while it has no live member with the required exports."""
        group, (known, _) = self.binds[name], self.shown
        entries = dict(sorted((i, rumors[group]) for i, rumors in self._shown_rumors.items() if group in rumors))
        members = [e for i, e in entries.items() if (known[i].health <= SUSPECT if i in known else i == self.identity)]
        leader = entries.get(self._bind_leaders.get(group, ""))
        if not members or not (leader or members[0]).exports.keys() >= set(self._required.get(name, ())):
            return None
        return BindData(leader or next(iter(entries.values())), leader, members)

    def _members_of(self, group: str) -> list[str]:
        live = (identity for identity, known in self.members.items() if known.health <= SUSPECT)
        return [identity for identity in live if group in self.rumors.get(identity, ())]

    def _peers_in_group(self) -> dict[str, int]:
        """Return the health of the other members in svc.members, by address."""
        members = (self.members[identity] for identity in self._members_of(self.group))
        return {known.address: known.health for known in members if known.address != self.address}

    def _service_at(self, address: str) -> Service | None:
        other = self.network.reach(self.address, address)
        return other.service if other is not None and other.service.package.fenced_by_followers else None

    def _log_service(self, component: str, line: str) -> None:
        self._log(f"{self.group}({component}): {line}")

    def _service_of(self, identity: str) -> Service | None:
        if known := self.members.get(identity):
            self._addresses[identity] = known.address
        other = self.network.reach(self.address, self._addresses[identity]) if identity in self._addresses else None
        return other.service if other is not None and other.identity == identity else None

    def _watch_peers_file(self) -> None:
        if not self.running or self.file is None or self.members:
            return  # The file no longer matters once a member is known.
        content = self.file()
        if content != self._peers_text:
            self._peers_text, self._peers_changed = content, True
        self._after(POLL_SECONDS, self._watch_peers_file)

    def _load_peers(self) -> None:
        try:
            self.initial = parse(self._peers_text)
        except ValueError:
            self._exit(FATAL_EXIT_CODE)

    def receive(self, frame: bytes) -> None:
        """Process a frame that was pushed to the gossip port."""
        if not self.listening or self.hangs:
            return
        rumor = read(frame, self.key)
        if isinstance(rumor, tuple):
            self.receive_member(*rumor)
        elif isinstance(rumor, ServiceEntry):
            self.receive_service(rumor)
        elif isinstance(rumor, AppliedEntry):
            self.receive_applied(rumor)
        elif isinstance(rumor, Departure):
            self._departures.add(rumor.member)
            self.heat.forget(rumor.member)
            if rumor.member == self.identity:
                self._exit(FATAL_EXIT_CODE)
        elif rumor is not None:
            before = self.elections.get(rumor.group)
            self.receive_election(rumor)
            if before and rumor.group == self.group and self.elections[rumor.group].term > before.term:
                self.on_term_raised()

    def butterfly(self) -> dict[str, Any]:
        applied = gateway.applied_stores(self.applied_census.entries.values())
        return gateway.butterfly(*self.shown, self._shown_rumors) | applied

    def addresses_in_census(self) -> set[str]:
        """Return `gossip_ip` of each member that is known with a service."""
        return {known.address for identity, known in self.shown[0].items() if identity in self._shown_rumors}

    def services(self) -> list[dict[str, Any]]:
        sys = {"member_id": self.identity, "hostname": self.hostname, "ip": self.address}
        return gateway.services(
            self.group,
            sys,
            self.service.package.hooks,
            self._shown_status,
            self.clock.epoch,
            cfg=self._config,
            binding_mode="strict" if self._waits_for_binds else "relaxed",
            binds=[f"{name}:{group}" for name, group in self.binds.items()],
            all_pkg_binds=[{"service": name, "exports": list(exports)} for name, exports in self._required.items()],
        )

    def census(self) -> dict[str, Any]:
        return gateway.census(self.identity, self.group, self.census_election, self.census_leader)

    @property
    def healthy(self) -> bool:
        """Whether the service's health is 200, as the injected readiness probe requires."""
        return self.service.healthy

    def sees(self, other: Gossip) -> bool:
        """Return whether `other` is alive in this Supervisor's census."""
        known = self.members.get(other.identity)
        return known is not None and known.health == ALIVE
