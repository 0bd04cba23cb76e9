"""Decode what a Supervisor reports about itself and its ring (testbed/supervisor.md).

Any program in a pod can respond. So values that no Supervisor would send are omitted, and strings are limited.
"""

import re
import sys
from collections.abc import Collection, Container, Mapping
from collections.abc import Set as AbstractSet
from dataclasses import dataclass, field
from heapq import nlargest
from typing import Any

from webhook.common.objects.raw import mapping
from webhook.rings.core.service import GOSSIP_PORT
from webhook.rings.gossip.reported_applied import NOTHING_APPLIED, ReportedApplied, parse_applied
from webhook.rings.gossip.reported_services import LoadedService, ReportedGroup, parse_groups, parse_loaded_service
from webhook.rings.gossip.rumors import NO_CANDIDATE, AppliedName, Health

_MAX_ID_LENGTH = 64
_MAX_NAME_LENGTH = 255
MAX_ENTRIES = 5000
"""This limits members and elections, apart from the former members that `large_response` leaves out."""

_MAX_TERM = 2**63
"""No group reaches this term, and the controller can still add to it."""

_POSITION = re.compile(r"^position: ([0-9]{1,40})$", re.MULTILINE)
_STATEMENT = re.compile(r"^(synchronous|fencing|detached): true$", re.MULTILINE)

_HEALTH = {"Alive": Health.ALIVE, "Suspect": Health.SUSPECT, "Confirmed": Health.CONFIRMED, "Departed": Health.DEPARTED}


HEALTH_HOOK, SUITABILITY_HOOK = OPTIONAL_HOOKS = ("health-check", "suitability")
"""The hooks of a package that matter here. /services spells their names with underscores."""

FAILED_HOOKS = {"run_hook_failed": "run", "init_hook_failed": "init"}
"""The reasons for a restart that are crashes, and their hooks. The others are changes of configuration or package."""


MAX_CAUSES = 3
_MAX_GROUP_LENGTH = 255
_MIN_SHARE = 0.1
"""A group is a cause of the ring's age if it has at least this share of the former members of the largest one."""


@dataclass(frozen=True, slots=True)
class Crashes:
    """How often a service has crashed, the hook that failed last, and when, in seconds since the epoch."""

    count: int
    hook: str
    last_at: float


@dataclass(frozen=True, slots=True)
class Process:
    """The process of a service, as far as its Supervisor knows it."""

    pid: int | None
    since: float
    """When the Supervisor found it up or down, in seconds since the epoch."""
    has_ended_before: bool
    """Whether this Supervisor has ever seen the service exit, or has stopped it."""


@dataclass(frozen=True, slots=True)
class Position:
    """How much data a member has, according to the output of its `health-check` hook."""

    value: int
    synchronous: bool = False
    """Whether the leader acknowledges a write only when a follower has it."""
    fencing: bool = False
    """Whether a new leader accepts writes only when the others have left the last leader, and it has their data."""
    detached: bool = False
    """Whether it neither accepts writes nor receives those of the elected leader."""


@dataclass(frozen=True, slots=True)
class SupervisorIdentity:
    """The Supervisor that answers at an address."""

    member_id: str
    hostname: str = ""
    """This is "" until it has loaded a service."""
    hooks: frozenset[str] | None = None
    """The `OPTIONAL_HOOKS` that its package has, or None while it reports no service."""
    crashes: Crashes | None = None
    process: Process | None = None
    """This is None while it reports no service, and for a Supervisor that does not report the end of a process."""
    has_warning: bool = False
    """Whether the last health check has passed with a warning."""
    service: LoadedService | None = field(default=None, compare=False)


@dataclass(frozen=True, slots=True)
class MembershipEntry:
    """One entry of a member list. Its address has the form of `RingPod.address`."""

    address: str
    incarnation: int
    health: Health

    @property
    def is_alive(self) -> bool:
        """Whether the member counts as alive. A suspect does, because it refutes the suspicion by itself."""
        return self.health <= Health.SUSPECT


@dataclass(frozen=True, slots=True)
class Election:
    """One Supervisor's view of the election in a service group."""

    group: str
    """The name is like "web.default", followed by "@org" if the group has an organization."""
    term: int
    candidate: str
    """The id of the member that has won, or is about to."""
    finished: bool
    suitability: int = field(default=0, compare=False)
    """The result of the candidate's `suitability` hook."""

    @property
    def held(self) -> bool:
        """Whether a controller keeps the members from finishing it."""
        return self.candidate == NO_CANDIDATE

    @property
    def leader(self) -> str | None:
        """The id of the member that leads, or None while the election is open."""
        return self.candidate if self.finished else None


@dataclass(frozen=True, slots=True)
class Focus:
    """What the controller needs from the report of one Supervisor, whose length grows with the age of its ring."""

    member_id: str = ""
    groups: Collection[str] = ()
    """The groups whose Service rumors matter to it: its own, and those that it binds to."""
    addresses: Container[str] = ()
    """The addresses that pods of its ring have, or have recently had."""
    ring_groups: Container[str] = ()
    """The service groups of the pods of its ring, as in `RingPod.service_group`."""
    applied: Container[AppliedName] = ()
    """The configurations and files whose content is needed."""


NO_FOCUS = Focus()


@dataclass(frozen=True, slots=True)
class Age:
    """What one Supervisor remembers of former members. It knows the services only of those that it has met."""

    members: int = 0
    """The number of listed members that are not alive."""
    groups: int = 0
    """The number of groups without a live member. A former consumer leaves one for each bind to a Service."""
    causes: tuple[tuple[str, int], ...] = ()
    """The service groups with the most former members, and their numbers, the largest first."""

    @property
    def entries(self) -> int:
        """The measure of the cost. A group takes about as much memory as a member."""
        return self.members + self.groups


@dataclass(frozen=True, slots=True)
class ReportedState:
    """The members and elections that one Supervisor knows."""

    members: Mapping[str, MembershipEntry]
    """The keys are member ids."""
    elections: Mapping[str, Election]
    """The keys are service groups without their organization, as in `RingPod.service_group`."""
    groups: Mapping[str, frozenset[str]] = field(default_factory=dict)
    """The ids of the members that run each service group with an election. The keys are those of `elections`."""
    truncated: bool = False
    """Whether the report was too long, so that only the election of the Supervisor's own group was kept."""
    services: Mapping[str, ReportedGroup] = field(default_factory=dict)
    """The Service rumors of the groups in the `Focus`."""
    age: Age = field(default_factory=Age)
    """A large response has more former members than `members` does."""
    applied: ReportedApplied = NOTHING_APPLIED

    def is_alive(self, member_id: str) -> bool:
        known = self.members.get(member_id)
        return known is not None and known.is_alive

    def voters(self, group: str) -> dict[str, Health]:
        """Return the members that count for the quorum of a group, as `check_quorum_mlr` in butterfly's server.rs."""
        entries = ((member_id, self.members[member_id]) for member_id in self.groups.get(group, ()))
        return {member_id: entry.health for member_id, entry in entries if entry.health is not Health.DEPARTED}


def parse_reported_state(response: Any, focus: Focus = NO_FOCUS) -> ReportedState:
    """Parse the response to GET /butterfly. Raise ValueError if it has more entries than a Supervisor can report."""
    if not isinstance(response, dict):
        return ReportedState({}, {})
    membership = mapping(response, "member")
    health = mapping(membership, "health")
    listed_members, listed_elections = mapping(membership, "members"), mapping(mapping(response, "election"), "list")
    if max(len(listed_members), len(listed_elections)) > MAX_ENTRIES:
        raise ValueError("the response has more members or elections than a ring can have")
    members = {}
    for member_id, entry in listed_members.items():
        state = _HEALTH.get(_text(health.get(member_id)))
        address = _address(entry) if isinstance(entry, dict) else ""
        if state and address and len(member_id) <= _MAX_ID_LENGTH:
            members[member_id] = MembershipEntry(address, unsigned(entry.get("incarnation")), state)
    elections, groups, services = {}, {}, mapping(mapping(response, "service"), "list")
    for group, entry in listed_elections.items():
        election = mapping(entry, "election") if isinstance(entry, dict) else {}
        candidate = election.get("member_id")
        if isinstance(candidate, str) and len(candidate) <= _MAX_ID_LENGTH and len(group) <= _MAX_NAME_LENGTH:
            finished = election.get("status") == "Finished"
            name = sys.intern(group.partition("@")[0])
            term = min(unsigned(election.get("term")), _MAX_TERM)
            elections[name] = Election(group, term, candidate, finished, unsigned(election.get("suitability")))
            groups[name] = frozenset(member_id for member_id in mapping(services, group) if member_id in members)
    rumors = parse_groups(services, focus.groups, focus.member_id, members)
    alive = {member_id for member_id, entry in members.items() if entry.is_alive}
    age = count_age(len(members), alive, {group: mapping(services, group) for group in services})
    configs, files = (mapping(mapping(response, store), "list") for store in ("service_config", "service_file"))
    applied = parse_applied(configs, files, focus.ring_groups, focus.applied)
    return ReportedState(members, elections, groups, services=rumors, age=age, applied=applied)


def parse_census_leader(census: Any, group: str) -> str:
    """Return the leader that the services of a Supervisor follow according to GET /census, or "" if there is none."""
    entry = mapping(mapping(census, "census_groups"), group) if isinstance(census, dict) else {}
    return _text(entry.get("leader_id")) if entry.get("election_status") == "ElectionFinished" else ""


def parse_identity(services: Any) -> SupervisorIdentity | None:
    """Parse the response to GET /services, which has a member id and a host name as soon as a service is loaded."""
    for service in services if isinstance(services, list) else ():
        system = mapping(service, "sys") if isinstance(service, dict) else {}
        member_id, hostname = system.get("member_id"), system.get("hostname")
        if isinstance(member_id, str) and member_id and len(member_id) <= _MAX_ID_LENGTH and isinstance(hostname, str):
            declared_hooks = mapping(service, "hooks")
            hooks = frozenset(hook for hook in OPTIONAL_HOOKS if declared_hooks.get(hook.replace("-", "_")) is not None)
            return SupervisorIdentity(
                member_id,
                hostname[:_MAX_NAME_LENGTH],
                hooks,
                _crashes(service),
                _process(service),
                has_warning=service.get("health_check") == "Warning",
                service=parse_loaded_service(service),
            )
    return None


def _process(service: Mapping[str, Any]) -> Process | None:
    if "last_process_state" not in service:
        return None
    process, has_ended_before = mapping(service, "process"), bool(service["last_process_state"])
    return Process(unsigned(process.get("pid")) or None, unsigned(process.get("state_entered")), has_ended_before)


def parse_position(health: Any) -> Position | None:
    """Parse the response to GET /services/NAME/GROUP/health, which has the output of the hook.

    The output stays there when a restarted Supervisor does not run the hook. The status is then UNKNOWN.
    """
    output = health.get("stdout") if isinstance(health, dict) and health.get("status") != "UNKNOWN" else None
    if isinstance(output, str) and (position := _POSITION.search(output)):
        return Position(int(position[1]), **dict.fromkeys(_STATEMENT.findall(output), True))
    return None


def _crashes(service: Mapping[str, Any]) -> Crashes | None:
    last = mapping(service, "last_process_state")
    hook = FAILED_HOOKS.get(_text(last.get("termination_reason")))
    return Crashes(unsigned(service.get("restart_count")), hook, unsigned(last.get("terminated_at"))) if hook else None


def parse_identity_from_census(census: Any) -> SupervisorIdentity | None:
    """Parse the response to GET /census, which has the member id even before a service is loaded."""
    member_id = census.get("local_member_id") if isinstance(census, dict) else None
    return (
        SupervisorIdentity(member_id) if isinstance(member_id, str) and 0 < len(member_id) <= _MAX_ID_LENGTH else None
    )


def _address(entry: Mapping[str, Any]) -> str:
    address, port = _text(entry.get("address")), unsigned(entry.get("gossip_port"))
    return address if port == GOSSIP_PORT or not address else f"{address}:{port}"


def _text(value: Any) -> str:
    return value if isinstance(value, str) and len(value) <= _MAX_ID_LENGTH else ""


def unsigned(value: Any) -> int:
    return value if isinstance(value, int) and 0 <= value < 1 << 64 else 0


def count_age(listed: int, alive: AbstractSet[str], services: Mapping[str, Collection[str]]) -> Age:
    """Return the age of a report that lists this many members. `services` has the member ids of each group."""
    members = listed - len(alive)
    if not members:
        return Age()
    former = {group: len(ids) - len(alive & set(ids)) for group, ids in services.items()}
    groups = sum(0 < count == len(services[group]) for group, count in former.items())
    least = max(2, _MIN_SHARE * max(former.values(), default=0))
    large = ((count, group) for group, count in former.items() if count >= least and len(group) <= _MAX_GROUP_LENGTH)
    return Age(members, groups, tuple((group, count) for count, group in nlargest(MAX_CAUSES, large)))
