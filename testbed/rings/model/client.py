"""Build Supervisors, reports, and clients for tests of rounds. The Supervisor in pod N has the member id "idN"."""

from collections.abc import Callable, Collection, Mapping

import orjson

from testbed.rings.model.pods import NOW, numbered_pod
from testbed.supervisor.running.supervisor import Supervisor
from webhook.rings.core.pods import RingPod
from webhook.rings.gossip.large_response import parse_large_state
from webhook.rings.gossip.reported import (
    NO_FOCUS,
    Election,
    Focus,
    MembershipEntry,
    Position,
    ReportedState,
    SupervisorIdentity,
    parse_census_leader,
    parse_identity,
    parse_position,
    parse_reported_state,
)
from webhook.rings.gossip.rumors import Health, Rumor, frame
from webhook.rings.observation.client import ProbeError
from webhook.rings.observation.supervisors import LiveSupervisor

GROUP = "web.default"
LARGE_RING = 200


def pod(number: int, **fields: object) -> RingPod:
    """Return a pod of a group that elects a leader. A lower number is an older pod."""
    return numbered_pod(number, **({"has_leader_topology": True, "running_since": NOW - 1000 + number} | fields))


def reported(
    *living: int,
    dead: Mapping[int, Health] | None = None,
    leader: int | None = None,
    term: int = 0,
    incarnation: int = 0,
    candidate: int = 1,
) -> ReportedState:
    """Return a report with these living and dead members. Without a leader, the election is open."""
    health = dict.fromkeys(living, Health.ALIVE) | dict(dead or {})
    members = {f"id{n}": MembershipEntry(pod(n).address, incarnation, state) for n, state in health.items()}
    election = Election(GROUP, term, f"id{leader or candidate}", finished=leader is not None)
    return ReportedState(members, {GROUP: election}, {GROUP: frozenset(members)})


def supervisor(number: int, state: ReportedState | None = None, **fields: object) -> LiveSupervisor:
    """Return the Supervisor in a numbered pod, with its report if it was probed."""
    return LiveSupervisor(pod(number, **fields), f"id{number}", reported=state)


def read_state(process: Supervisor, focus: Focus) -> ReportedState:
    """Parse the report of a simulated Supervisor. That of an old ring is large, and takes the path for those."""
    if len(process.members) > LARGE_RING:
        return parse_large_state(memoryview(orjson.dumps(process.butterfly())), focus)
    return parse_reported_state(process.butterfly(), focus)


class ScriptedClient:
    """A client whose Supervisors all report the same state. The pods whose uids are in `blocked` do not respond."""

    def __init__(self, reports: ReportedState) -> None:
        self.reports = reports
        self.blocked: set[str] = set()
        self.sent: list[Rumor] = []
        self.refusing: set[str] = set()

    def identify(self, target: RingPod) -> SupervisorIdentity | ProbeError:
        return ProbeError.UNREACHABLE if target.uid in self.blocked else SupervisorIdentity(f"id{int(target.uid[1:])}")

    def fetch_state(self, target: RingPod, focus: Focus = NO_FOCUS) -> ReportedState | ProbeError:
        return ProbeError.UNREACHABLE if target.uid in self.blocked else self.reports

    def fetch_census_leader(self, target: RingPod, group: str) -> str | ProbeError:
        state = self.fetch_state(target)
        return state if isinstance(state, ProbeError) else state.elections[group].leader or ""

    def refuses_ports(self, target: RingPod, ports: Collection[int]) -> bool:
        return target.uid in self.refusing

    def key_of(self, _: RingPod) -> None:
        return None

    def can_send(self, _: RingPod) -> bool:
        return True

    def send(self, _: RingPod, *rumors: Rumor) -> None:
        self.sent.append(rumors[-1])


class ModelClient:
    """A client for simulated Supervisors. The real code parses their responses and encodes the messages to them."""

    def __init__(
        self,
        supervisor_at: Callable[[str], Supervisor | None],
        key_of: Callable[[RingPod], bytes | None] = lambda _: None,
    ) -> None:
        self.supervisor_at, self.key_of = supervisor_at, key_of

    def connect(self, target: RingPod) -> Supervisor | ProbeError:
        process = self.supervisor_at(target.address)
        return process if process is not None and process.listening else ProbeError.CLOSED

    def identify(self, target: RingPod) -> SupervisorIdentity | ProbeError:
        process = self.connect(target)
        return (
            process
            if isinstance(process, ProbeError)
            else parse_identity(process.services()) or ProbeError.INVALID_RESPONSE
        )

    def fetch_state(self, target: RingPod, focus: Focus = NO_FOCUS) -> ReportedState | ProbeError:
        process = self.connect(target)
        return process if isinstance(process, ProbeError) else read_state(process, focus)

    def fetch_census_leader(self, target: RingPod, group: str) -> str | ProbeError:
        process = self.connect(target)
        return process if isinstance(process, ProbeError) else parse_census_leader(process.census(), group)

    def fetch_position(self, target: RingPod, group: str) -> Position | ProbeError | None:
        process = self.connect(target)
        return process if isinstance(process, ProbeError) else parse_position(process.health)

    def refuses_ports(self, target: RingPod, ports: Collection[int]) -> bool:
        process = self.supervisor_at(target.address)
        return process is None or not process.service.listens

    def can_send(self, _: RingPod) -> bool:
        return True

    def send(self, target: RingPod, *rumors: Rumor) -> ProbeError | None:
        process = self.connect(target)
        if isinstance(process, ProbeError):
            return process
        for rumor in rumors:
            process.receive(frame(rumor, self.key_of(target)))
        return None
