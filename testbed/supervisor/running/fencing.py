"""Model a service whose followers fence a former leader, as our hooks for PostgreSQL do.

The decisions are those of webhook/packages/hooks/postgresql/config/decide.sh. Every process starts as a standby. An
elected one is promoted when the other members have stated that they have left the former leader, and it has their newer
commits. A primary that is cut off never steps down, but no follower confirms its commits. If it leads again, it takes
over a later history that all other members have.
"""

import math
from collections.abc import Callable, Hashable, Mapping
from enum import Enum, auto
from typing import Any

from testbed.supervisor.running.gossip import ALIVE
from testbed.supervisor.running.service import Package, Promotion, Service, VolumeFault

FENCED_BY_FOLLOWERS = Package(
    hooks=frozenset({"reconfigure", "health-check"}), synchronous=True, prints_position=True, fenced_by_followers=True
)

SILENCE_SECONDS = 5.0
"""A follower gives up a stream on which nothing has arrived for this long."""
READY_SECONDS = 5.0
"""A follower stays Ready for this long without its stream."""
CONNECT_SECONDS, LOST_LEADER_SECONDS = 3.0, 0.3
"""An elected member waits this long for a member that does not answer, and for a leader whose stream had ended."""
STEP_DOWN_SECONDS = 20.0
"""An elected member keeps following a former leader that is still a primary for this long."""
CHANGING_SECONDS = 10.0
"""A primary that has just been elected does not look for a later history for this long."""
STALLED_COMMIT_SECONDS = 20.0
"""The health check fails when a commit has waited for the volume for this long, if other members could commit."""

_QUICK_STEPS = (0.25, 0.5, 0.75, 1.25, 1.5)
"""The run hook acts at these times after an election, besides once a second."""
_USUAL_GROUP_SIZE = 3


class Relation(Enum):
    """How the data of a member relates to that of a peer."""

    MISSING = auto()
    EQUAL = auto()
    BEHIND = auto()
    AHEAD = auto()
    SUPERSEDED = auto()
    """The peer's history branches off, and no commit after the branch was acknowledged."""
    FORKED = auto()


class FencingService(Service):
    """A member of such a group.

    `peers` returns the health of each other member that the ring lists, by address. `reach` returns the service at an
    address, or None if nothing answers there.
    """

    def __init__(
        self,
        *arguments: Any,
        peers: Callable[[], Mapping[str, int]],
        reach: Callable[[str], FencingService | None],
        **options: Any,
    ) -> None:
        super().__init__(*arguments, **options)
        self._peers, self._reach = peers, reach
        self._is_primary = self._is_election_open = False
        self._elected_at = 0.0
        self._streams_until = -math.inf

    # -- what the Supervisor does -------------------------------------------------------------------------------------
    def wait(self) -> None:
        self._is_election_open = True
        super().wait()

    def step(self, leader: str | None, config: str = "") -> None:
        """Take the result of an election. The run hook reads it from a file, so an adopted service gets it, too."""
        self._is_election_open = False
        if self.runs and leader != self.leader:
            self.leader = leader
            self._accept_leader()
        super().step(leader, config)

    def _start(self, leader: str | None, config: str) -> None:
        super()._start(leader, config)
        self._killed |= self.storage.fault is VolumeFault.READ_ONLY
        self._accept_leader()

    def fail_volume(self, fault: VolumeFault) -> None:
        """Break the volume. PostgreSQL ends if it cannot write its log, and does not start again."""
        super().fail_volume(fault)
        if fault is VolumeFault.READ_ONLY:
            self.kill()

    def _accept_leader(self) -> None:
        self._elected_at, self._copying_since = self.clock.now, None
        if self.leader != self._identity:
            self._detach()
            self._stop_primary()
        for seconds in _QUICK_STEPS:
            self.clock.after(seconds, self.replicate)

    def _end(self) -> None:
        self._stop_primary()
        self._streams_until = -math.inf
        super()._end()

    def _stop_primary(self) -> None:
        """Reset the connections of the followers. Those behind a cut notice nothing."""
        self._is_primary = False
        for follower in self._followers:
            if follower._source is self and self._find(follower._identity) is follower:
                follower._detach()

    # -- what clients and probes see ----------------------------------------------------------------------------------
    @property
    def accepts_writes(self) -> bool:
        return self._is_primary and self.listens and not self.storage.fault

    @property
    def caught_up(self) -> bool:
        has_stalled = self.clock.now >= self.storage.failed_at + STALLED_COMMIT_SECONDS
        leads = self._is_primary and not (has_stalled and self._can_be_replaced())
        return self.listens and (leads or self.clock.now <= self._streams_until + READY_SECONDS)

    def _can_be_replaced(self) -> bool:
        working = sum(bool(peer and not peer.storage.fault) for peer in self._observe_peers())
        return working >= (2 if self.package.synchronous else 1)

    @property
    def healthy(self) -> bool:
        return super().healthy and self.caught_up

    def health_output(self) -> dict[str, str]:
        if self.status.pid is None:
            return {}
        lines = ["synchronous: true", "fencing: true"] if self.package.synchronous else []
        if self.listens and self.storage.history:
            lines.append(f"position: {len(self.storage.history)}{len(self.entries):019}")
        is_streaming = self.leader != self._identity and self.clock.now < self._streams_until
        if self.listens and not self._is_primary and not is_streaming:
            lines.append("detached: true")
        return {"status": "OK" if self.caught_up else "CRITICAL", "stdout": "\n".join(lines) + "\n"}

    def write(self, entry: Hashable) -> bool:
        """Store an entry, and return whether a follower confirms it. The primary keeps it in either case."""
        is_confirmed = super().write(entry)
        if self.accepts_writes and not is_confirmed:
            self._append(entry)
        return is_confirmed

    # -- the run hook -------------------------------------------------------------------------------------------------
    def replicate(self) -> None:
        if not self.listens or self.storage.fault:
            return
        if self._is_primary:
            self._record_group_size()
            if self._is_outdated():
                self._stop_primary()
        elif self.leader == self._identity:
            self._act_as_leader()
        else:
            self._act_as_follower()

    def _observe_peers(self) -> list[FencingService | None]:
        """Return the service of each other member that the ring lists, or None if it does not answer."""
        return [peer if peer and peer.listens else None for peer in map(self._reach, self._peers())]

    def _is_outdated(self) -> bool:
        """Return whether all other members have left the timeline of this primary by the same promotion."""
        if not self.package.synchronous or self.clock.now < self._elected_at + CHANGING_SECONDS:
            return False
        if any(follower._upstream() is self for follower in self._followers):
            return False
        peers = self._observe_peers()
        if not all(peer and peer._descends_from(self) for peer in peers):
            return False
        promotions = {peer.storage.history[len(self.storage.history)] for peer in peers}
        return len(promotions) == 1 and self._are_all_but_one(min(len(peers), promotions.pop().witnesses))

    def _descends_from(self, peer: Service) -> bool:
        own, other = self.storage.history, peer.storage.history
        return own != other and own[: len(other)] == other

    def _awaits_takeover(self, leader: Service) -> bool:
        """Return whether this follower keeps a later history, because its leader may still take that over."""
        if not self.package.synchronous or not self._descends_from(leader):
            return False
        witnesses = self.storage.history[len(leader.storage.history)].witnesses
        if not self._are_all_but_one(witnesses) or witnesses < sum(
            health == ALIVE for health in self._peers().values()
        ):
            return False
        return not any(peer and peer._upstream() is leader for peer in self._observe_peers())

    def _upstream(self) -> Service | None:
        source = self._source
        return source if source and source.listens and self._find(source._identity) is source else None

    def _detach(self) -> None:
        self._source, self._streams_until = None, min(self._streams_until, self.clock.now)

    def _act_as_follower(self) -> None:
        leader = self._find(self.leader)
        if leader is None or not leader.listens or not leader.storage.history:
            self._source = self._copying_since = None
            return
        if self._source is not leader:
            if self._awaits_takeover(leader):
                return
            can_continue = self._relation(leader) in (Relation.EQUAL, Relation.BEHIND)
            if not can_continue and not (leader.accepts_writes and self._has_copied()):
                return
            self._take_data(leader)
            self._source, self._receives_until = leader, 0.0
            if leader.accepts_writes:
                self.storage.group_size = min(self.storage.group_size, _USUAL_GROUP_SIZE)
            if self not in leader._followers:
                leader._followers.append(self)
        self._streams_until = self.clock.now + SILENCE_SECONDS
        self._record_group_size()

    def _act_as_leader(self) -> None:
        waited = self.clock.now - self._elected_at
        peers = [self._reach(address) for address in self._peers()]
        has_lost_leader = peers.count(None) == 1 and 0 < self._streams_until <= self._elected_at
        if None in peers and waited < (LOST_LEADER_SECONDS if has_lost_leader else CONNECT_SECONDS):
            return
        # A member that has lost its volume may have had the second copy of a commit.
        witnesses, doubts = int(self.storage.group_size > 0), len(peers)
        for peer in (peer for peer in peers if peer and peer.listens):
            if peer.accepts_writes and self.storage.history and waited < STEP_DOWN_SECONDS:
                return
            if peer.storage.history and not self._catch_up(peer):
                return
            has_forked = peer.storage.history and self._relation(peer) is Relation.FORKED
            if peer.leader == self._identity and not has_forked:
                doubts -= 1
                witnesses += self._relation(peer) in (Relation.EQUAL, Relation.AHEAD)
        can_ignore = doubts == 1 and self.storage.history and self._are_all_but_one(witnesses)
        if not self._is_election_open and (not doubts or can_ignore):
            self._promote(witnesses)

    def _catch_up(self, peer: Service) -> bool:
        """Get the newer commits of a peer, and return whether that is done."""
        relation = self._relation(peer)
        needs_copy = relation in (Relation.MISSING, Relation.SUPERSEDED)
        if needs_copy and not self._has_copied():
            return False
        if needs_copy or relation is Relation.BEHIND:
            self._detach()
            self._take_data(peer)
        return True

    def _promote(self, witnesses: int) -> None:
        self._detach()
        self._is_primary = True
        self.storage.history += (Promotion(len(self.entries), witnesses),)
        self.storage.group_size = min(self.storage.group_size, _USUAL_GROUP_SIZE)
        self._record_group_size()
        for follower in self._followers:
            if follower._source is self:
                follower._source = None  # It connects again for the new timeline.
                follower.replicate()

    def _has_copied(self) -> bool:
        """Continue a rewind or a base backup, and return whether it is complete."""
        if self._copying_since is None:
            self._copying_since = self.clock.now
        return self.clock.now - self._copying_since >= self.copy_seconds

    def _take_data(self, peer: Service) -> None:
        self.entries, self.storage.history, self._copying_since = set(peer.entries), peer.storage.history, None

    def _relation(self, peer: Service) -> Relation:
        own, other = self.storage.history, peer.storage.history
        if not own:
            return Relation.MISSING
        if own == other:
            lead = len(self.entries) - len(peer.entries)
            return Relation.AHEAD if lead > 0 else Relation.BEHIND if lead < 0 else Relation.EQUAL
        if other and own[: len(other)] == other:
            return Relation.AHEAD
        if other[: len(own)] != own:
            return Relation.FORKED
        branch = other[len(own)]
        if len(self.entries) <= branch.position:
            return Relation.BEHIND
        return Relation.SUPERSEDED if self._are_all_but_one(branch.witnesses) else Relation.FORKED

    def _are_all_but_one(self, witnesses: int) -> bool:
        size = self.storage.group_size or max(_USUAL_GROUP_SIZE, len(self._peers()) + 1)
        return witnesses >= size - 1

    def _record_group_size(self) -> None:
        alive = 1 + sum(health == ALIVE for health in self._peers().values())
        self.storage.group_size = max(self.storage.group_size, alive)
