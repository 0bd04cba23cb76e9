"""Build observations and records of a group for the tests of the state machine. Member N is in pod web-N."""

from dataclasses import replace
from typing import Any

from testbed.rings.model.client import GROUP, pod, reported
from testbed.rings.model.pods import NOW
from webhook.rings.core.data_volume import DataVolume
from webhook.rings.gossip.reported import Election, ReportedState
from webhook.rings.gossip.rumors import NO_CANDIDATE, ElectionRumor, Health
from webhook.rings.leaders.changes.updates import updated
from webhook.rings.leaders.evidence.group import Group
from webhook.rings.leaders.evidence.member import Member
from webhook.rings.leaders.evidence.votes import count_votes
from webhook.rings.leaders.machine import decide
from webhook.rings.leaders.record import Copy, Followers, Obstacle, Phase, Record
from webhook.rings.leaders.state import Decision, GroupState
from webhook.rings.leaders.terms import Term
from webhook.rings.messages import MessageKind
from webhook.rings.observation.census import Census
from webhook.rings.observation.supervisors import LiveSupervisor

TERM = 10


def view(*alive: int, leader: int | None = 1, suspect=(), dead=(), term: int = TERM) -> ReportedState:
    """Return a report. Without a leader, the election is held."""
    health = dict.fromkeys(suspect, Health.SUSPECT) | dict.fromkeys(dead, Health.CONFIRMED)
    state = reported(*alive, dead=health, leader=leader, term=term)
    return state if leader else replace(state, elections={GROUP: Election(GROUP, term, NO_CANDIDATE, finished=False)})


ALL = view(1, 2, 3)
WITHOUT_1 = view(2, 3, suspect=[1])
HELD = view(1, 2, 3, leader=None, term=20)


def member(number: int, report: ReportedState | None = ALL, *, crashed_at=0, adoption=None, **fields: Any) -> Member:
    """Return a member that answers. Keywords are fields of its LiveSupervisor, or else of its pod."""
    names = "hooks", "crash_loop", "census", "member_id", "position", "service", "process"
    own = {name: fields.pop(name) for name in names if name in fields}
    since = {"ready_since": NOW - 900 + number} if fields.get("ready", True) else {"unready_since": NOW - 1}
    its_pod = pod(number, **(since | fields))
    supervisor = replace(LiveSupervisor(its_pod, f"id{number}", reported=report, census=Census.CURRENT), **own)
    return Member(its_pod, supervisor, member_id=supervisor.member_id, crashed_at=crashed_at, adoption=adoption)


def leading(number: int = 1, report: ReportedState | None = ALL, **fields: Any) -> Member:
    return member(number, report, leader_label="true", **fields)


def new(number: int, report: ReportedState | None = ALL, age: float = 40, **fields: Any) -> Member:
    """Return a member in a new pod that has not been Ready yet."""
    times = {"created": NOW - age, "running_since": NOW - age, "unready_since": NOW - age}
    return member(number, report, **({"ready": False, "uid": f"new{number}"} | times | fields))


def silent(number: int, seconds: float, **fields: Any) -> Member:
    return Member(pod(number, **fields), member_id=f"id{number}", unreachable_since=NOW - seconds)


def ended(number: int, **fields: Any) -> Member:
    return Member(pod(number, **({"running_since": None, "ready": False} | fields)))


def on_claim(number: int) -> dict[str, Any]:
    return {"data_volume": DataVolume(f"data-{number}")}


def copy(number: int, since: float = NOW - 500, *, claim: bool = False) -> Copy:
    return Copy.of(pod(number, **(on_claim(number) if claim else {})), f"id{number}", 0, since)


def state(*in_sync: int, leader: int = 1, behind=(), claims: bool = False, **fields: Any) -> GroupState:
    """Return the state of a group that has been led for a long time. Keywords are fields of its record."""
    record = Record(
        leader=copy(leader, claim=claims),
        in_sync=tuple(copy(n, claim=claims) for n in in_sync or (1, 2, 3)),
        behind=tuple(copy(n, NOW - 100 * (1 + age), claim=claims) for age, n in enumerate(behind)),
        followers=Followers.REPLICAS,
        term=TERM,
        voters=3,
        phase=Phase.LEADING,
    )
    return GroupState(record=replace(record, **fields), term=Term(TERM, f"id{leader}"))


_VOUCHED = tuple(replace(copy(n), fencing=True) for n in (1, 2, 3))
FENCING = replace(state(), record=replace(state().record, synchronous=True, in_sync=_VOUCHED))
"""The state of a group whose members have vouched for fencing by followers."""


def group(*members: Member, after: float = 0, **fields: Any) -> Group:
    """Return an observation of these members, `after` seconds later than NOW."""
    supervisors = [m.supervisor for m in members if m.supervisor and m.pod.live]
    votes = count_votes(
        supervisors, [m.pod for m in members], NOW + after, [m.pod.uid for m in members if not m.may_run]
    )
    fields = {"pods_confirmed": True, "record_stored": True} | fields
    return Group(name=GROUP, members=members, now=NOW + after, votes=votes, ring_size=len(members), **fields)


def sent(decision: Decision) -> list[str]:
    """Return a line such as "2 follows 1", "3 is held" or "2 DEPARTURE 1" for each message."""
    lines = []
    for message in decision.messages:
        rumor, recipient = message.rumor, message.recipient.pod.name.removeprefix("web-")
        if not isinstance(rumor, ElectionRumor):
            lines.append(f"{recipient} {message.kind.name} {rumor.member[2:]}")
        elif message.kind is MessageKind.KEEP_RUNNING:
            lines.append(f"{recipient} {'may stop' if rumor.candidate == NO_CANDIDATE else 'keeps running'}")
        else:
            lines.append(f"{recipient} follows {rumor.candidate[2:]}" if rumor.finished else f"{recipient} is held")
    return lines


def names(copies) -> list[int]:
    return sorted(int(copy.pod.removeprefix("web-")) for copy in copies)


def leader_of(decision: Decision) -> int:
    return names([decision.state.record.leader])[0]


def phase(decision) -> tuple[Phase, Obstacle]:
    return decision.state.record.phase, decision.state.record.obstacle


def after_waiting(*members, before: GroupState, **fields):
    """Return the decision when nothing has changed for 15 s."""
    return decide(group(*members, after=15, **fields), decide(group(*members, **fields), before).state)


def in_sync_after(seconds: float, *members, before=None) -> list[int]:
    first = updated(group(*members), before or state())
    return names(updated(group(*members, after=seconds), first).record.in_sync)
