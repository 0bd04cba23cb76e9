"""Run a few modeled Supervisors with hand-written peers files, as in the experiments with real ones.

See testbed/supervisor.md#peers.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from random import Random

from testbed.supervisor.running.clock import Clock
from testbed.supervisor.running.gossip import ALIVE, ROUND_SECONDS
from testbed.supervisor.running.network import Network
from testbed.supervisor.running.saved import SavedState
from testbed.supervisor.running.supervisor import Supervisor
from webhook.rings.gossip.rumors import ElectionRumor, Health, MemberRumor, Rumor, frame

A, B, C, D, E, F = ADDRESSES = [f"10.0.0.{n}" for n in range(1, 7)]
DEAD = "10.9.9.9"

STEP = 0.05
"""The seconds between two checks of `Lab.when`."""
OBSERVATION_SECONDS = 0.5
"""The seconds between two checks in the experiments with real Supervisors, on a busy machine."""


class Lab(Network):
    """A network in virtual time. `seed` decides the phases of all loops, and how long `wait` takes."""

    def __init__(self, seed: int) -> None:
        super().__init__()
        self.clock, self.random = Clock(), Random(seed)
        self.files: dict[str, str | None] = {}
        self.exits: dict[str, int] = {}
        self.starts = 0

    def start(
        self,
        address: str,
        text: str | None = None,
        *,
        key: bytes | None = None,
        leads: bool = False,
        saved: SavedState | None = None,
    ) -> Supervisor:
        """Start a process at an address. `text` is its peers file, or None for no file."""
        self.files[address] = text
        self.starts += 1
        self.listening[address] = Supervisor(
            self.clock,
            self,
            self.random,
            identity=f"{address}#{self.starts}",
            address=address,
            saved=saved,
            file=lambda: self.files[address],
            key=key,
            leads=leads,
            exited=lambda code: self.exits.update({address: code}),
        )
        return self.listening[address]

    def ring(self, *addresses: str, leads: bool = True, key: bytes | None = None) -> list[Supervisor]:
        """Start a ring whose peers files are complete, and let it settle."""
        ring = [self.start(a, others(a, addresses), leads=leads, key=key) for a in addresses]
        self.when(lambda: whole(*ring), 30)
        self.wait(20)
        return ring

    def run(self, seconds: float) -> None:
        self.clock.run_until(self.clock.now + seconds)

    def wait(self, seconds: float) -> None:
        """Run for these seconds and a random few more, so that no loop is in step with the test."""
        self.run(seconds + self.random.uniform(0, 4))

    def when(self, condition: Callable[[], bool], within: float) -> float:
        """Return the seconds until a condition holds. Fail if that takes longer than `within`."""
        started_at = self.clock.now
        while not condition():
            assert self.clock.now - started_at <= within, f"not within {within} s"
            self.run(STEP)
        return self.clock.now - started_at

    def tell(self, receiver: Supervisor, rumor: Rumor) -> None:
        """Push a rumor to a Supervisor from outside, as the controller does."""
        receiver.receive(frame(rumor, receiver.key))


def health(member: Supervisor, seen_by: Supervisor) -> int | None:
    known = seen_by.members.get(member.identity)
    return known.health if known else None


def joined(*supervisors: Supervisor) -> bool:
    """Return whether each has all the others in its census as alive."""
    return all(a.sees(b) for a in supervisors for b in supervisors if a is not b)


def strangers(*supervisors: Supervisor) -> bool:
    """Return whether none of them knows another."""
    ours = {s.identity for s in supervisors}
    return all(not (ours - {s.identity}) & set(s.members) for s in supervisors)


def labs(count: int = 10) -> Iterator[Lab]:
    """Return labs with different seeds, to repeat an experiment."""
    return map(Lab, range(count))


def others(address: str, addresses: Iterable[str]) -> str:
    """Return the text of a peers file with all other addresses."""
    return "\n".join(a for a in addresses if a != address)


def leader(*ring: Supervisor) -> str | None:
    """Return the leader that all of them name on their HTTP gateways, None while they disagree or vote."""
    elections = [supervisor.shown[1].get(supervisor.group) for supervisor in ring]
    leaders = {e.leader if e is not None and e.finished else None for e in elections}
    return leaders.pop() if len(leaders) == 1 else None


def whole(*ring: Supervisor) -> bool:
    """Return whether all gateways report all members as alive, and agree on one of them if the group has a leader."""
    ids = [supervisor.identity for supervisor in ring]
    for supervisor in ring:
        members, _ = supervisor.shown
        if any(identity not in members or members[identity].health != ALIVE for identity in ids):
            return False
    return leader(*ring) in ids or not any(s.leads for s in ring)


def alive(member: Supervisor, incarnation: int = 0) -> MemberRumor:
    return MemberRumor(member.identity, member.address, incarnation, Health.ALIVE)


def departed(member: Supervisor, incarnation: int = 0) -> MemberRumor:
    return MemberRumor(member.identity, member.address, incarnation, Health.DEPARTED)


def elected(leader: str, receiver: Supervisor, *, terms_ahead: int = 0) -> ElectionRumor:
    """Return a rumor that appoints a leader, in the receiver's term or in a later one."""
    term = receiver.elections[receiver.group].term + terms_ahead
    return ElectionRumor(leader, receiver.group, term)


def agree(times: Sequence[float], *observed: float, slack: float = ROUND_SECONDS) -> None:
    """Check the model's times against those of a few real runs, which are exact to OBSERVATION_SECONDS.

    Those must be possible in the model, and it must not leave them by more than `slack`.
    """
    shortest, longest = min(times), max(times)
    message = f"{shortest:.1f} to {longest:.1f} s, observed {observed}"
    assert shortest - OBSERVATION_SECONDS <= max(observed), message
    assert longest + OBSERVATION_SECONDS >= min(observed), message
    assert min(observed) - slack <= shortest, message
    assert longest <= max(observed) + slack, message
