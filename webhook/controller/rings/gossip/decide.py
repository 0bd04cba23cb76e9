"""Decide which messages repair a ring, from its live pods and from what their Supervisors know. Pure.

Kubernetes knows which pods are alive. Supervisors that have lost each other do not find out by themselves
(docs/notes/supervisor.md#gossip). There are three kinds of messages:

1. **Introductions.** One Supervisor, the *core*, is told of every live one that it does not know or takes for dead. It
   contacts that one, and both learn what the other knows. This joins new pods, and repairs a split. A pod of a leader
   group is introduced to the leader of its group, so that it does not start an election of its own. It hears of the
   leader first: if it heard who leads before it knows this member, it would take it for dead, and have all elect again.
   The only pod of a ring is introduced to itself and told that it leads, because a Supervisor without members waits for
   a quorum.
2. **Elections** that do not end, or whose leader is gone: see elections.py.
3. **Departures.** The others are told of members whose container has ended: the Supervisor at the pod's address now has
   another id, or the pod is gone. At most half of a ring is reported within a minute, because a ring that loses too
   many members at once falls apart for good. Those whose address has a new Supervisor do not count, because they have
   certainly ended. A single pod is told of all, because there is nothing to fall apart.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from types import MappingProxyType

from webhook.controller.rings.gossip.beliefs import Belief, Known
from webhook.controller.rings.gossip.elections import elections
from webhook.controller.rings.gossip.ends import Places
from webhook.controller.rings.gossip.message import Health, MemberRumor
from webhook.controller.rings.gossip.voices import SETTLE_SECONDS, Kind, Message, Voice, age

_DEPARTURES = 16
"""In one look. Any program can invent members, and each message is checked and sent on its own."""


def decide(
    voices: Sequence[Voice],
    places: Places,
    buried: Iterable[str],
    relieved: Collection[str] = (),
    led: Mapping[str, str] = MappingProxyType({}),
    now: float = 0.0,
) -> list[Message]:
    """Return the messages that repair the ring.

    buried: the members that were reported as departed within the last minute. relieved: see `elections.heir`. led: by
    service group, the member that led last. now: seconds since the epoch.
    """
    believed = {i: known for v in voices if v.belief for i, known in v.belief.members.items()}
    live, addresses = {v.identity for v in voices}, {v.pod.address for v in voices}
    replaced = {i for i, known in believed.items() if known.address in addresses} - live
    gone = replaced | ({i for i, known in believed.items() if known.address in places.ended} - live)
    leaving = {i for i, known in believed.items() if known.address in places.leaving}
    elected = list(elections(voices, gone, leaving, places, relieved, led, now))
    # A leader's departure opens an election among those that follow it, so all have to be told of the next one first.
    told = {m.to.identity for m in elected if not m.patience}
    followed = set() if told == live else {m.replaces for m in elected if not m.patience}
    certain = gone if places.one_pod else replaced
    departures = _departures(voices, believed, gone - followed, certain, set(buried) - replaced)
    return [*_introductions(voices), *_lonely(voices, places), *elected, *departures]


def _core(voices: Sequence[Voice]) -> tuple[Voice, Belief] | None:
    """Return the one that knows the most of the others; of several, the oldest."""

    def rank(pair: tuple[Voice, Belief]) -> tuple[int, tuple[float, str]]:
        voice, belief = pair
        return -sum(belief.lives(other.identity) for other in voices), age(voice)

    return min(((v, v.belief) for v in voices if v.belief), key=rank, default=None)


def _introductions(voices: Sequence[Voice]) -> Iterator[Message]:
    found = _core(voices)
    if found is None:
        return
    core, belief = found
    by_identity = {v.identity: v for v in voices}
    for voice in voices:
        if voice is core:
            continue
        known = belief.members.get(voice.identity)
        if known is None or not known.lives:
            election = belief.elections.get(voice.pod.service) if voice.pod.leader else None
            leader = by_identity.get(election.leader or "") if election else None
            if leader and not (voice.belief and voice.belief.lives(leader.identity)):
                yield _introduction(voice, leader, voice.belief.members.get(leader.identity) if voice.belief else None)
            yield _introduction(leader or core, voice, known)
        # The core may have been told of it while no message reached it, and it does not call the core by itself.
        held = voice.belief and voice.belief.members.get(core.identity)
        if held and not held.lives:
            yield _introduction(voice, core, held)


def _lonely(voices: Sequence[Voice], places: Places) -> Iterator[Message]:
    """Introduce the only pod to itself. It then counts itself, so that one of one is a quorum."""
    for voice in voices if places.one_pod else ():
        if voice.pod.leader and voice.belief and not voice.belief.lives(voice.identity):
            known = voice.belief.members.get(voice.identity)
            yield replace(_introduction(voice, voice, known), patience=SETTLE_SECONDS)


def _introduction(to: Voice, about: Voice, known: Known | None) -> Message:
    """Say that a member lives. One that is held for dead needs a higher incarnation."""
    incarnation = 0 if known is None else known.incarnation + 1
    rumor = MemberRumor(about.identity, about.pod.address, incarnation, Health.ALIVE)
    return Message(Kind.INTRODUCTION, to, rumor, about)


def _departures(
    voices: Sequence[Voice], believed: Mapping[str, Known], gone: set[str], certain: set[str], buried: set[str]
) -> Iterator[Message]:
    """Tell every Supervisor that was asked, because elections wait for it, and rumors take seconds to spread.

    Omit one that knows the member at another address, because no container is known to have ended there.
    """
    for voice in voices:
        members = voice.belief.members if voice.belief else {}
        staying = {identity: known for identity, known in members.items() if known.health != Health.DEPARTED}
        most = len(staying.keys() | buried | {voice.identity}) // 2
        found = {i for i in staying.keys() & gone if staying[i].address == believed[i].address}
        for identity in sorted(found)[:_DEPARTURES]:
            if identity in certain or identity in buried or len(buried) < most:
                buried |= {identity} - certain
                known = staying[identity]
                rumor = MemberRumor(identity, known.address, known.incarnation, Health.DEPARTED)
                yield Message(Kind.DEPARTURE, voice, rumor)
