"""Declare what the judge knows about a run: what clients saw, and which faults happened. Times are in seconds."""

import math
from collections.abc import Collection
from dataclasses import dataclass, field
from typing import NamedTuple

from testbed.supervisor.running.service import Package


class Member(NamedTuple):
    pod: str
    node: str
    group: str


@dataclass(slots=True)
class Fault:
    """A step of a history, or a consequence such as the deletion of a pod. It hits a pod, a whole node, or neither."""

    action: str
    start: float
    end: float
    pod: str = ""
    node: str = ""

    def hits(self, member: Member) -> bool:
        return self.pod == member.pod or self.node == member.node


class Write(NamedTuple):
    """A write that a member has acknowledged."""

    entry: int
    time: float
    member: Member


@dataclass(slots=True)
class Copy:
    """All that a client has ever read from one place. docs/leader-packages.md says when a copy ends."""

    member: Member
    entries: set[int] = field(default_factory=set)
    ready_at: float = math.inf
    """When its pod had first been Ready for two seconds while a controller reached it."""
    existed_at: float = 0.0


class Loss(NamedTuple):
    """A write that `leader` lacked at `time`. `last` is the write that the Service had acknowledged before."""

    write: Write
    last: Write
    leader: Member
    time: float


class Overlap(NamedTuple):
    """Two members have both acknowledged writes, from `since` until `time`. `former` was the first to do so."""

    former: Member
    latter: Member
    since: float
    time: float


@dataclass(slots=True)
class Facts:
    package: Package
    controller_nodes: tuple[str, ...]
    faults: list[Fault] = field(default_factory=list)
    copies: list[Copy] = field(default_factory=list)
    writes: list[Write] = field(default_factory=list)
    """The writes that were acknowledged through the Service."""
    losses: list[Loss] = field(default_factory=list)
    overlaps: list[Overlap] = field(default_factory=list)
    elections: list[tuple[float, Member]] = field(default_factory=list)
    """The elections that the members have finished by themselves, and their winners."""
    warnings: list[float] = field(default_factory=list)
    """The times of the Warnings DataLost."""

    def during(self, start: float, end: float, actions: Collection[str], *members: Member) -> list[Fault]:
        """Return the faults of some kinds that were in effect in a period. With `members`, they must hit one."""
        faults = (f for f in self.faults if f.action in actions and f.start <= end and f.end >= start)
        return [fault for fault in faults if not members or any(map(fault.hits, members))]
