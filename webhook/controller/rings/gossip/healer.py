"""Keep one ring whole: ask its Supervisors, decide, check the addresses, and send messages.

The state is only a cache: a new process learns it again within a few rounds.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from operator import itemgetter
from typing import Any

from webhook.controller.rings.gossip.answers import gather
from webhook.controller.rings.gossip.beliefs import Belief, Speaker
from webhook.controller.rings.gossip.decide import decide
from webhook.controller.rings.gossip.ends import Ends
from webhook.controller.rings.gossip.message import ElectionRumor, MemberRumor
from webhook.controller.rings.gossip.recent import Recent
from webhook.controller.rings.gossip.roster import Line, Roster, Silence, is_in
from webhook.controller.rings.gossip.standing import MOST_ASKED, Crowd, Standing, electorate, standings
from webhook.controller.rings.gossip.voices import SETTLE_SECONDS, Kind, Message, Voice, by_group
from webhook.controller.rings.pods import Member

ASKED_AT_ONCE = 8
"""How many Supervisors are asked in one round while something is wrong. The others follow in later rounds."""

_LINES_AT_ONCE = 2000
"""The maximum number of entries in all member lists of one round, so that fewer members of large rings are asked."""

_TOLD_AT_ONCE = 64
"""The maximum number of messages in one round. A large ring that starts as a whole takes several rounds."""

_CHECKED = 64
"""How many Supervisors are asked again after something was wrong. Most rings have fewer members."""

_APPOINTED_SECONDS = 2.0
_APPOINTED_LOOK = 0.1
"""From one look to the next once a leader was named. Its members say so after a second at most, and clients wait."""

_LEADER_SECONDS = 0.25
_PROMPT_LOOKS = 8
"""From one look to the next while a group waits for its leader; after that many, later each time."""

_MOST_SECONDS = 5.0
"""Between two looks at a ring that stays split: the network may be whole again at any time."""


@dataclass(frozen=True, slots=True)
class Look:
    """What came of a look.

    silent: by pod uid. standings: by service group, where the group has a leader. again: seconds until the next look,
    None for the usual sweep.
    """

    voices: Sequence[Voice] = ()
    told: Sequence[Message] = ()
    silent: Mapping[str, Silence] = field(default_factory=dict)
    standings: Mapping[str, Standing] = field(default_factory=dict)
    again: float | None = None


@dataclass(frozen=True, slots=True)
class _Appointment:
    """uid: of the pod that was named leader. replaces: the member that led before."""

    uid: str
    replaces: str
    at: float


class Healer:
    """Of one ring. map: the built-in, or an executor's to ask several at a time. allowed: asked before each message.

    current: whether the API server still has the pods of a group as they are here; asked before a leader is named.
    """

    def __init__(
        self,
        line: Line,
        map: Callable[..., Iterable[Any]] = map,  # noqa: A002 -- it is one
        allowed: Callable[[], bool] = lambda: True,
        current: Callable[[Sequence[Member]], bool] = lambda _: True,
    ) -> None:
        self.looked_at = 0.0
        """When it looked last, in seconds since the epoch."""

        self._line = line
        self._allowed = allowed
        self._current = current
        self._map = map
        self._roster = Roster(line, map)
        self._ends = Ends()
        self._crowd = Crowd()
        self._recent = Recent()
        self._leaders: dict[str, str | None] = {}
        self._led: dict[str, str] = {}  # by group, the member that led last
        self._led_in: dict[str, Voice] = {}  # by pod uid, the Supervisor that led there last
        self._turn = 0  # who is asked next
        self._wrong = 0  # looks in a row that found something wrong
        self._unchecked = 0  # Supervisors to ask until the ring counts as whole again
        self._unsettled: list[str] = []  # groups whose leader is not certain, or has no label; the next to ask first
        self._waits = 0  # looks in a row with such a group
        self._appointed: dict[str, _Appointment] = {}  # by group

    def look(
        self,
        members: Iterable[Member],
        now: float,
        *,
        cut_off: Collection[str] = (),
        connected: Collection[str] = (),
    ) -> Look:
        """Ask, decide and tell once.

        members: of the ring, as Kubernetes has them. now: seconds since the epoch. cut_off: pods whose Supervisor may
        have ended. connected: those where one certainly runs (lifelines.py).
        """
        self.looked_at, members = now, list(members)
        ended = self._ends.note(members, now)
        answered = self._roster.call([m for m in members if m.live and m.running_since is not None], now)
        voices = self._roster.voices
        told: list[Message] = []
        deaf: dict[str, Silence] = {}
        found: dict[str, Standing] = {}
        if len(voices) > 1 or any(v.pod.leader for v in voices):
            asked = self._asked(voices, cut_off, now, doubtful=ended or answered or self._unchecked > 0)
            voices, lost = self._ask(voices, asked, now)
            dead = self._dead_leaders(voices, lost, now)
            voices = [v for v in voices if v.pod.uid not in dead]
            places = self._ends.places(self._roster.unclear(now))
            whole = [replace(v, belief=None) if v.belief and v.belief.brief else v for v in voices]
            wanted = decide(whole, places, self._recent.buried(now), self._recent.relieved(now), self._led, now)
            if self._appointed:  # to check that a pod is gone can take a second
                wanted = [m for m in wanted if m.kind is not Kind.DEPARTURE]
            told, deaf = self._tell(self._recent.due(wanted, now)[:_TOLD_AT_ONCE], members, now)
            self._judge(len(voices), len(asked), wrong=bool(wanted or lost) or self._leaders_differ(voices))
            heard, voices = self._crowd.with_earlier(voices, now), whole
            found = dict(standings(heard, members, now, ended=dead, handing_over=self._appointed))
            crashed = self._crashed_leaders(members)
            found = {group: replace(standing, ended=crashed) for group, standing in found.items()}
            leaving = [m for m in members if m.gone and m.uid in connected and m.service in self._appointed]
            found |= {group: replace(found[group], leader="") for group in self._still_led(leaving) if group in found}
        self._await_leaders(found, now, fresh=ended or answered or bool(told))
        return Look(voices, told, self._roster.silent | deaf, found, self._again(now))

    def _await_leaders(self, found: Mapping[str, Standing], now: float, *, fresh: bool) -> None:
        """Remember which groups to ask again soon, those that were asked longest ago first."""
        self._appointed = {
            group: one
            for group, one in self._appointed.items()
            if now - one.at < _APPOINTED_SECONDS and group in found and one.uid != found[group].leader
        }
        open_now = [group for group, standing in found.items() if not standing.settled or group in self._appointed]
        kept = [group for group in self._unsettled if group in open_now]
        self._unsettled = kept[1:] + [group for group in open_now if group not in kept] + kept[:1]
        self._waits = 0 if fresh or not open_now else self._waits + 1

    def _judge(self, size: int, asked: int, *, wrong: bool) -> None:
        """Ask the same ones again until they are right, and then all others once."""
        if wrong:
            self._wrong, self._unchecked = self._wrong + 1, min(size, _CHECKED)
        else:
            self._wrong, self._unchecked, self._turn = 0, max(0, self._unchecked - asked), self._turn + asked

    def _again(self, now: float) -> float | None:
        pace = min(_MOST_SECONDS, SETTLE_SECONDS * (0.5 + self._wrong / 8)) if self._unchecked else None
        waits = max(0, self._waits - _PROMPT_LOOKS)
        usual = _APPOINTED_LOOK if self._appointed else _LEADER_SECONDS
        leaders = min(_MOST_SECONDS, usual * 1.25**waits) if self._unsettled else None
        return min((t for t in (pace, leaders, self._roster.next_call(now)) if t is not None), default=None)

    # -- what the Supervisors believe ---------------------------------------------------------------------------------
    def _asked(self, voices: Sequence[Voice], cut_off: Collection[str], now: float, *, doubtful: bool) -> list[Member]:
        """Choose the leaders, one in turn, and one that could hang in an election; in doubt several.

        A leader that has lost its quorum steps down, and the others do not notice for some seconds.
        """
        turn = self._turn % len(voices)
        in_turn = [*voices[turn:], *voices[:turn]]
        # Anyone who may change pods can label all of them as leaders.
        first = [v for v in in_turn if v.pod.uid in cut_off] + [v for v in in_turn if v.pod.mark]
        doubtful = doubtful or bool(cut_off)
        waiting = [v for v in voices if v.pod.leader and not v.pod.ready]
        order = [*(voices[:1] if doubtful else ()), *waiting, *in_turn]
        most = max(2, min(ASKED_AT_ONCE, _LINES_AT_ONCE // len(voices))) if doubtful else 1 + bool(waiting)
        chosen = list({v.pod.uid: v.pod for v in order}.values())[:most]
        asked = [v.pod for v in first[:MOST_ASKED]] + chosen + [v.pod for v in self._electors(voices, now)]
        return list({pod.uid: pod for pod in asked}.values())

    def _electors(self, voices: Sequence[Voice], now: float) -> list[Voice]:
        """Choose most members of each group whose leader is not certain, and those that may lead it."""
        found: list[Voice] = []
        groups = by_group(voices)
        for group in self._unsettled:
            of_group = groups.get(group, [])
            electors = electorate((v.pod for v in of_group), now)
            leader = self._leaders.get(group)
            known = {v.identity for v in of_group if v.pod.mark or v.identity == leader}
            ranks = [(v.identity not in known, v.pod.uid not in electors, self._crowd.has_heard(v)) for v in of_group]
            first = [v for _, v in sorted(zip(ranks, of_group, strict=True), key=itemgetter(0))]
            found += first[: max(ASKED_AT_ONCE, min(len(electors) // 2 + 1, MOST_ASKED))]
            if len(found) >= MOST_ASKED:
                break
        return found

    def _still_led(self, leaving: Sequence[Member]) -> Iterator[str]:
        """Yield the groups whose former leader has not noticed yet that another one leads, and may take writes.

        leaving: pods that are being deleted.
        """
        answers = gather(self._line.belief, leaving, self._map)
        for pod in leaving:
            answer = answers[pod.uid]
            election = answer.elections.get(pod.service) if isinstance(answer, Belief) else None
            if election and election.leader == self._appointed[pod.service].replaces:
                yield pod.service

    def _ask(
        self, voices: Sequence[Voice], pods: Sequence[Member], now: float
    ) -> tuple[list[Voice], dict[str, Silence]]:
        """Return the voices with their beliefs, and which pods have fallen silent: the network may have changed."""
        answers = gather(self._line.belief, pods, self._map)
        lost = {uid: answer for uid, answer in answers.items() if isinstance(answer, Silence)}
        for uid, why in lost.items():
            self._roster.lose(uid, why, now)
        heard = {uid: answer for uid, answer in answers.items() if isinstance(answer, Belief)}
        return [replace(v, belief=heard.get(v.pod.uid)) for v in voices], lost

    def _dead_leaders(self, voices: Sequence[Voice], lost: Mapping[str, Silence], now: float) -> set[str]:
        """Return the pods of leaders that refuse connections now: their Supervisor has ended."""
        for group, members in by_group(voices).items():
            said = [e.leader for v in members if v.belief and (e := v.belief.elections.get(group)) and e.leader]
            if said:
                [(self._led[group], _)] = Counter(said).most_common(1)
        led = set(self._led.values())
        leaders = {v.pod.uid: Voice(v.pod, v.identity) for v in voices if v.identity in led}
        self._led_in |= leaders
        # A leader that seems to have stepped down may be another Supervisor, after a restart that is not reported yet.
        self._roster.verify([v for v in voices if v.identity in led and _denies_leading(v)], now)
        dead = [v.pod for uid, v in leaders.items() if lost.get(uid) is Silence.CLOSED]
        for pod in dead:
            self._ends.refuse(pod, now)
        return {pod.uid for pod in dead}

    def _crashed_leaders(self, members: Iterable[Member]) -> frozenset[str]:
        """Return the pods in which the Supervisor that led has ended. Another one may run there already."""
        self._led_in = {m.uid: self._led_in[m.uid] for m in members if m.uid in self._led_in and not m.gone}
        return frozenset(uid for uid, former in self._led_in.items() if self._roster.has_ended(former))

    def _leaders_differ(self, voices: Sequence[Voice]) -> bool:
        """Return whether one follows another leader than the one that was asked before: a calm look asks one alone."""
        groups = by_group(voices)
        said = [v.belief.elections for v in voices if v.belief]
        leaders = {group: held[group].leader for held in said for group in groups if group in held}
        before, self._leaders = self._leaders, leaders
        return any(before.get(group, leader) != leader for group, leader in leaders.items())

    # -- what they are told -------------------------------------------------------------------------------------------
    def _tell(
        self, messages: Sequence[Message], members: Sequence[Member], now: float
    ) -> tuple[list[Message], dict[str, Silence]]:
        """Tell what still holds: addresses go from pod to pod, so each one is asked again right before.

        Return what was told, and who could not be told anything.
        """
        pods = {pod.uid: pod for m in messages for pod in self._concerned(m)}
        answers = dict(zip(pods, self._map(self._line.speaker, pods.values()), strict=True))
        told, deaf = [], {}
        appointed = {m.to.pod.service: m.rumor for m in messages if isinstance(m.rumor, ElectionRumor)}
        stale = {group for group in appointed if not self._current([m for m in members if m.service == group])}
        self._tell_leaving([m for m in members if m.gone and m.service in appointed.keys() - stale], appointed)
        for message in messages:
            if not self._allowed():
                break
            if isinstance(message.rumor, ElectionRumor) and message.to.pod.service in stale:
                continue
            if not self._holds(message, answers, now):
                continue
            trouble = self._line.tell(message.to.pod, message.rumor)
            if trouble is None:
                self._recent.say(message, now)
                told.append(message)
                if isinstance(message.rumor, ElectionRumor) and message.about:
                    about = message.about.pod.uid, message.replaces
                    self._appointed[message.to.pod.service] = _Appointment(*about, now)
            else:
                deaf[message.to.pod.uid] = trouble
        return told, deaf

    def _tell_leaving(self, pods: Iterable[Member], appointed: Mapping[str, ElectionRumor]) -> None:
        """Tell members whose pod is being deleted, too: they would go on to tell the others of the former leader."""
        running = [pod for pod in pods if pod.running_since is not None]
        for pod, answer in zip(running, self._map(self._line.speaker, running), strict=True):
            if isinstance(answer, Speaker) and is_in(pod, answer.hostname) and self._allowed():
                self._line.tell(pod, appointed[pod.service])

    def _concerned(self, message: Message) -> Iterator[Member]:
        """Yield the pods at the addresses that the message relies on."""
        yield message.to.pod
        if message.about is not None:
            yield message.about.pod
        elif isinstance(message.rumor, MemberRumor):
            yield self._ends.pod_at(message.rumor.at)
        if replaced := self._replaced(message):
            yield replaced

    def _replaced(self, message: Message) -> Member | None:
        """Return the pod in which the container of the leader until now is said to have ended."""
        if message.kind is not Kind.SUCCESSION:
            return None
        known = message.to.belief and message.to.belief.members.get(message.replaces)
        return self._ends.ended_at(known.address) if known else None

    def _holds(self, message: Message, answers: Mapping[str, Speaker | Silence], now: float) -> bool:
        for voice in filter(None, (message.to, message.about)):
            answer = answers[voice.pod.uid]
            if not isinstance(answer, Speaker) or answer.identity != voice.identity:
                self._roster.lose(voice.pod.uid, answer if isinstance(answer, Silence) else Silence.CLOSED, now)
                return False
        replaced = self._replaced(message)
        if replaced and _still_runs(message.replaces, replaced, answers[replaced.uid]):
            return False  # it leads on, whatever the API server says
        if message.kind is not Kind.DEPARTURE or not isinstance(message.rumor, MemberRumor):
            return True
        pod = self._ends.pod_at(message.rumor.at)
        answer = answers[pod.uid]
        # Any pod can invent members. The message must not show what has an address that the ring no longer has.
        if isinstance(answer, Silence) and self._ends.is_held(message.rumor.at):
            return answer in (Silence.CLOSED, Silence.UNREACHABLE)
        return not _still_runs(message.rumor.member, pod, answer)


def _denies_leading(voice: Voice) -> bool:
    election = voice.belief and voice.belief.elections.get(voice.pod.service)
    return voice.belief is not None and not (election and election.leader == voice.identity)


def _still_runs(identity: str, pod: Member, answer: Speaker | Silence) -> bool:
    """Return whether a member answers in its pod, and not in another one that has its address now."""
    return isinstance(answer, Speaker) and answer.identity == identity and is_in(pod, answer.hostname)
