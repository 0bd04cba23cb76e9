"""Model the gossip of a ring: who is alive, who runs which service, and who leads (testbed/supervisor.md).

The model includes each behavior that can break a ring:

- A member accepts any Supervisor that pings it, even itself. It learns of itself from the others, and counts itself.
- A confirmed or departed member is no longer contacted, so two halves that consider each other dead never meet again.
- A member refutes a rumor about its own death as soon as it receives it.
- Each rumor is sent to each member twice, and then never again.
- An election of a higher term is ignored unless it comes from the current leader.
- No member is ever forgotten, and a round of gossip takes a second for every five, whether they are alive or not.
- A message with another ring key is dropped silently.

Unlike real messages, those of the model take no time.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from random import Random
from typing import Any, Protocol

from testbed.supervisor.running.clock import Clock
from testbed.supervisor.running.election import LAST_LEADER, Election, Electorate, Status, merge

PING_SECONDS = 1.0
"""The timeout of a ping."""
PING_BY_OTHERS_SECONDS = 2.1
ROUND_SECONDS = PING_SECONDS + PING_BY_OTHERS_SECONDS
"""A SWIM round, in which one member is probed."""
INDIRECT_PINGS = 5
RUMORS_IN_A_PING = 5
PUSH_SECONDS = 1.0
PUSH_FANOUT = 5
CONFIRM_SECONDS = 3 * ROUND_SECONDS
"""The time from suspect to confirmed. It is checked every EXPIRE_SECONDS."""
EXPIRE_SECONDS = 0.5
DEPARTURE_FANOUT = 10

ALIVE, SUSPECT, CONFIRMED, DEPARTED = range(4)

Rumor = tuple[str, str]
"""The kind of a rumor, and the member, the service group, or the file that is its subject."""

MEMBER, SERVICE, ELECTION, APPLIED = "member", "service", "election", "applied"


class Network(Protocol):
    """Finds the receiver of a message. There is none if no process listens at the address, or the network is cut."""

    def reach(self, sender: str, address: str) -> Gossip | None: ...


@dataclass(frozen=True, slots=True)
class Known:
    """One entry of a member list."""

    address: str
    health: int
    incarnation: int = 0


@dataclass(frozen=True, slots=True)
class ServiceEntry:
    """The Service rumor of one member about one group."""

    member: str
    group: str
    incarnation: int
    package: str
    sys: Mapping[str, Any]
    exports: Mapping[str, Any]


@dataclass(frozen=True, slots=True)
class AppliedEntry:
    """The rumor of `hab file upload`, or without a file name, that of `hab config apply`."""

    group: str
    incarnation: int
    content: bytes
    file: str | None = None
    encrypted: bool = False
    sender: str = "butterflyclient"

    @property
    def name(self) -> str:
        return self.group if self.file is None else f"{self.group}/{self.file}"


@dataclass(frozen=True, slots=True)
class Swim:
    """A ping or an ack, with its sender and a few entries of the sender's member list."""

    identity: str
    address: str
    incarnation: int
    rumors: tuple[tuple[str, Known], ...]
    health: int = ALIVE


class Heat:
    """Tracks which rumors are hot. A rumor cools for a member after it was sent there twice, until it changes."""

    def __init__(self) -> None:
        self.news = 0  # This version grows with each new or changed rumor.
        self._versions: dict[Rumor, int] = {}  # The version of each rumor, the oldest first.
        self._sent_versions: dict[str, tuple[int, int]] = {}  # For each member, the versions at the last two sends.

    def start(self, rumor: Rumor) -> None:
        self.news += 1
        self._versions.pop(rumor, None)
        self._versions[rumor] = self.news

    def hot(self, member: str) -> list[Rumor]:
        """Return the rumors that were not yet sent to the member twice, the newest first."""
        cooled = self._sent_versions.get(member, (0, 0))[0]
        rumors = []
        for rumor, version in reversed(self._versions.items()):
            if version <= cooled:
                break
            rumors.append(rumor)
        return rumors

    def cool(self, member: str) -> None:
        """Count all rumors as sent once more, whether they have arrived or not."""
        self._sent_versions[member] = (self._sent_versions.get(member, (0, 0))[1], self.news)

    def forget(self, member: str) -> None:
        """Forget a departed member. If it comes back, it is sent all rumors."""
        self._sent_versions.pop(member, None)
        self._versions.pop((SERVICE, member), None)


class Gossip:
    """One member while its process runs. `identity` is its member id, and `key` the 32 bytes of the ring key."""

    def __init__(
        self, clock: Clock, network: Network, random: Random, *, identity: str, address: str, key: bytes | None = None
    ) -> None:
        self.clock, self.network, self.random = clock, network, random
        self.identity, self.address, self.key = identity, address, key
        self.listening = False
        self.hangs = False
        """Whether the process is stopped, as by SIGSTOP. Its ports stay open."""
        self._overdue: list[tuple[int, Callable[..., None], tuple[object, ...]]] = []
        self.incarnation = 0
        self.restarts = 0
        """How often the process has ended, while its container has kept running."""
        self.members: dict[str, Known] = {}
        self._ever_confirmed: set[str] = set()  # This avoids a search of all members for each new Service rumor.
        self.rumors: dict[str, Mapping[str, ServiceEntry]] = {}  # The Service rumors, by member and by group.
        self.elections: dict[str, Election] = {}
        self.applied: Mapping[str, AppliedEntry] = {}
        self.on_elected: Callable[[], None] = lambda: None
        """This is called when the members' votes, and not a finished rumor, make this member the leader."""
        self.initial: list[str] = []
        self._start_afresh()

    def _start_afresh(self) -> None:
        self.seeding_over = False
        self.heat = Heat()
        self._idle_version = 0  # The version at which no rumor was left to send.
        self._sent_something = False
        self._to_push: list[str] = []
        self._to_check: list[str] = []
        self._to_verify: dict[str, Known] = {}  # These are alive here, but another member reports them as dead.

    def _after(self, seconds: float, call: Callable[..., None], *arguments: object) -> None:
        """Schedule a call, which does not happen if the process has restarted by then."""
        self.clock.after(seconds, self._call_in_run, self.restarts, call, arguments)

    def _call_in_run(self, restarts: int, call: Callable[..., None], arguments: tuple[object, ...]) -> None:
        if self.hangs:
            self._overdue.append((restarts, call, arguments))
        elif restarts == self.restarts:
            call(*arguments)

    def resume(self) -> None:
        """Continue after a hang, with all that has become due meanwhile."""
        overdue, self._overdue, self.hangs = self._overdue, [], False
        for postponed in overdue:
            self._call_in_run(*postponed)

    def suitability(self) -> int:
        """Return the result of the `suitability` hook."""
        return 0

    def _reach(self, address: str) -> Gossip | None:
        """Return the member that listens at an address and can decrypt a message from this one."""
        other = self.network.reach(self.address, address)
        return other if other is not None and other.listening and not other.hangs and other.key == self.key else None

    # -- SWIM: failure detection ---------------------------------------------------------------------------------------
    def round(self) -> None:
        """Probe one member. All have their turn before the initial members and doubtful ones are pinged again."""
        if not self.listening:
            return
        if all(self.members[identity].health > SUSPECT for identity in self._to_check):  # These take no time.
            self._ping_initial_members()
            if self._to_verify:
                self._verify(*self._to_verify.popitem())
                return
            self._to_check = [i for i in self.members if i != self.identity]
            self.random.shuffle(self._to_check)
        while self._to_check:
            identity = self._to_check.pop()
            if self.members[identity].health <= SUSPECT:
                self._probe(identity)
                break
        self._after(ROUND_SECONDS, self.round)

    def _ping_initial_members(self) -> None:
        if self.seeding_over or not self.initial:
            return
        if len(self.members) >= len(self.initial) // 2 + 1:
            self.seeding_over = True  # This is never reset.
            return
        for address in self.initial:
            self._ping(address)

    def _ping(self, address: str, intended: str = "") -> Gossip | None:
        """Exchange a ping and its ack. Return the member that responded, which may not be the intended one."""
        other = self._reach(address)
        if other is not None:
            ack = other.build_swim(self.identity)  # The ack is sent before the ping is processed.
            other.receive_swim(self.build_swim(intended))
            self.receive_swim(ack)
        return other

    def build_swim(self, member: str) -> Swim:
        """Build a ping or an ack. It includes the receiver's own entry, so that the receiver can refute it."""
        hot = [subject for kind, subject in reversed(self.heat.hot(member)) if kind == MEMBER]
        subjects = (member, *hot[:RUMORS_IN_A_PING])
        rumors = tuple((identity, self.members[identity]) for identity in subjects if identity in self.members)
        return Swim(self.identity, self.address, self.incarnation, rumors)

    def receive_swim(self, message: Swim) -> None:
        """Process a ping or an ack. Its sender is alive despite any rumor, unless it announces its departure."""
        for identity, entry in message.rumors:
            self.receive_member(identity, entry)
        sender = Known(message.address, message.health, message.incarnation)
        known = self.members.get(message.identity)
        if sender.health == DEPARTED:
            self._merge_member(message.identity, sender)
        elif known is None or known.health != ALIVE or known.incarnation < message.incarnation:
            self._store_member(message.identity, sender)

    def _probe(self, identity: str) -> None:
        member = self.members[identity]
        responder = self._ping(member.address, identity)
        if responder is None or responder.identity != identity:
            self._after(PING_SECONDS, self._probe_by_others, identity, member)

    def _probe_by_others(self, identity: str, member: Known) -> None:
        """Ask a few members to ping it, and suspect it if none of them gets an ack."""
        if not self.listening:
            return
        alive = [
            known.address
            for i, known in self.members.items()
            if known.health == ALIVE and i not in (identity, self.identity)
        ]
        for address in self.random.sample(alive, min(INDIRECT_PINGS, len(alive))):
            proxy = self._reach(address)
            target = proxy._reach(member.address) if proxy is not None else None
            if target is not None and target.identity == identity:
                self.receive_swim(target.build_swim(self.identity))
                return
        self._after(PING_BY_OTHERS_SECONDS, self._suspect, identity, member)

    def _suspect(self, identity: str, member: Known) -> None:
        if self.listening:
            self._merge_member(identity, replace(member, health=SUSPECT))

    def _confirm(self, identity: str, suspected: Known) -> None:
        if self.listening and self.members[identity] is suspected:
            self._store_member(identity, replace(suspected, health=CONFIRMED))

    def _verify(self, identity: str, entry: Known) -> None:
        """Ping a member that another one reports as dead. The responder raises its incarnation."""
        other = self._reach(entry.address)
        if other is not None:
            other.incarnation += 1
            self.receive_swim(other.build_swim(self.identity))
            other.receive_member(self.identity, Known(self.address, ALIVE, self.incarnation))
        if other is not None and other.identity == identity:
            self.round()
        else:
            self._after(PING_SECONDS, self._on_verify_timeout, identity, entry)

    def _on_verify_timeout(self, identity: str, entry: Known) -> None:
        if self.listening:
            self._merge_member(identity, entry)
            self.round()

    # -- rumors: TCP, every second, to a few members at a time ---------------------------------------------------------
    def push(self) -> None:
        if not self.listening:
            return
        if self._to_push or self._idle_version != self.heat.news:
            self._push()
        self._after(PUSH_SECONDS, self.push)

    def _push(self) -> None:
        if not self._to_push:
            if not self._sent_something:
                self._idle_version = self.heat.news
            self._sent_something = False
            self._to_push = [i for i in self.members if i != self.identity]
            self.random.shuffle(self._to_push)
        for _ in range(min(PUSH_FANOUT, len(self._to_push))):
            identity = self._to_push.pop()
            member = self.members[identity]
            rumors = self.heat.hot(identity) if member.health <= SUSPECT else []
            if rumors:
                self._sent_something = True
                self.heat.cool(identity)
                other = self._reach(member.address)
                if other is not None:
                    if self.elections:  # The order matters only for elections.
                        self.random.shuffle(rumors)
                    self._send_rumors(other, rumors)

    def _send_rumors(self, other: Gossip, rumors: list[tuple[str, str]]) -> None:
        for kind, subject in rumors:
            if kind == MEMBER:
                other.receive_member(subject, self.members[subject])
            elif kind == SERVICE:
                for entry in self.rumors[subject].values():
                    other.receive_service(entry)
            elif kind == APPLIED:
                other.receive_applied(self.applied[subject])
            else:
                other.receive_election(self.elections[subject])

    def receive_applied(self, entry: AppliedEntry) -> None:
        known = self.applied.get(entry.name)
        if known is None or known.incarnation < entry.incarnation:
            self.applied = {**self.applied, entry.name: entry}
            self.heat.start((APPLIED, entry.name))

    # -- members -------------------------------------------------------------------------------------------------------
    def receive_member(self, identity: str, entry: Known) -> None:
        """Process one entry of another member's list."""
        if identity == self.identity:
            if entry.health != ALIVE:  # The next pings and acks refute this.
                self.incarnation = max(self.incarnation, entry.incarnation + 1)
                entry = replace(entry, health=ALIVE)
        elif entry.health == CONFIRMED:
            known = self.members.get(identity)
            if known is not None and known.health <= SUSPECT and known.incarnation <= entry.incarnation:
                self._to_verify[identity] = entry
                return
        self._merge_member(identity, entry)

    def _merge_member(self, identity: str, entry: Known) -> None:
        """Merge an entry. A higher incarnation wins, and within one incarnation the worse health does."""
        known = self.members.get(identity)
        if known is None or (entry.incarnation, entry.health) > (known.incarnation, known.health):
            self._store_member(identity, entry)

    def _store_member(self, identity: str, member: Known) -> None:
        self.members[identity] = member
        if member.health == CONFIRMED:
            self._ever_confirmed.add(identity)
        if member.health == DEPARTED:
            self.heat.forget(identity)
        self.heat.start((MEMBER, identity))
        if member.health == SUSPECT:
            seconds = CONFIRM_SECONDS + self.random.uniform(0, EXPIRE_SECONDS)
            self._after(seconds, self._confirm, identity, member)

    def announce_departure(self) -> None:
        """Announce the departure to a few members, including dead ones whose addresses may be in another ring now."""
        self.incarnation += 1
        others = [(identity, known.address) for identity, known in self.members.items() if identity != self.identity]
        for identity, address in self.random.sample(others, min(DEPARTURE_FANOUT, len(others))):
            other = self._reach(address)
            if other is not None:
                other.receive_swim(replace(self.build_swim(identity), health=DEPARTED))

    # -- service groups and their leaders ------------------------------------------------------------------------------
    def receive_service(self, entry: ServiceEntry) -> None:
        """Store a newer Service rumor. If it adds a member to a group without a quorum, one dead member departs."""
        rumors = self.rumors.get(entry.member, {})
        known = rumors.get(entry.group)
        if known and known.incarnation >= entry.incarnation:
            return
        confirmed = [] if known else [i for i in self._ever_confirmed if self.members[i].health == CONFIRMED]
        dead = [i for i in confirmed if entry.group in self.rumors.get(i, ())]
        self.rumors[entry.member] = {**rumors, entry.group: entry}
        if dead and not self.electorate(entry.group).has_quorum:
            self._store_member(min(dead), replace(self.members[min(dead)], health=DEPARTED))
        self.heat.start((SERVICE, entry.member))

    def members_with_rumor(self, group: str) -> list[str]:
        return [identity for identity, rumors in self.rumors.items() if group in rumors]

    def electorate(self, group: str) -> Electorate:
        healths = [(i, self.members[i].health) for i in self.members_with_rumor(group) if i in self.members]
        alive = {identity for identity, health in healths if health == ALIVE}
        return Electorate(alive, sum(health != DEPARTED for _, health in healths))

    def start_election(self, group: str, term: int, suitability: int = 0) -> None:
        """Stand as a candidate. The candidacy is merged into the stored election, if there is one."""
        status = Status.RUNNING if self.electorate(group).has_quorum else Status.NO_QUORUM
        own = Election(self.identity, group, term, suitability, status, (self.identity,))
        self.elections[group] = merge(self.elections[group], own)[0] if group in self.elections else own
        self.heat.start((ELECTION, group))

    def _start_term(self, group: str, term: int) -> None:
        """Replace the stored election. A member that it names claims the highest suitability, even if it never led."""
        was_named = self.elections.pop(group).leader == self.identity
        self.start_election(group, term, LAST_LEADER if was_named else self.suitability())

    def receive_election(self, received: Election) -> None:
        """Process another view of an election, as `insert_election` in components/butterfly/src/server.rs does."""
        group, was_finished = received.group, received.finished
        known = self.elections.get(group)
        if group in self.rumors.get(self.identity, ()):
            if known is None:
                self.start_election(group, received.term)
            elif received.term > known.term:
                if known.leader not in (self.identity, received.leader):
                    return  # "not from the current leader": habitat #5264, #5188
                self._start_term(group, received.term)
            if not was_finished or received.leader == self.identity:
                received = self.electorate(group).judge(received, self.identity)
            known = self.elections[group]
        self.elections[group], is_hot = merge(known, received) if known is not None else (received, True)
        if is_hot:
            self.heat.start((ELECTION, group))
        already_led = known is not None and known.finished and known.leader == self.identity
        if received.finished and not was_finished and self.elections[group] is received and not already_led:
            self.on_elected()

    def renew_election(self, group: str) -> None:
        """Start the next term if the leader is dead or leads without a quorum, as `elections_to_restart` does."""
        last = self.elections[group]
        if not last.finished:
            return
        if last.leader == self.identity:
            is_over = not self.electorate(group).has_quorum
        else:
            leader = self.members.get(last.leader)
            is_over = leader is None or leader.health >= CONFIRMED
        if is_over:
            self._start_term(group, last.term + 1)
