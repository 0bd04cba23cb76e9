"""Supervisors as `decide` and the healer see them: pod N of rings/members.py has the member id "idN"."""

from __future__ import annotations

from collections.abc import Mapping

from tests.controller.rings.members import NOW, member
from webhook.controller.rings.gossip.beliefs import Belief, Election, Known, Speaker
from webhook.controller.rings.gossip.message import Health, Rumor
from webhook.controller.rings.gossip.roster import Silence
from webhook.controller.rings.gossip.voices import Voice
from webhook.controller.rings.pods import Member

GROUP = "web.default"


def pod(number: int, **fields: object) -> Member:
    """A member of a leader group, the older the smaller its number."""
    return member(number, **({"leader": True, "running_since": NOW - 1000 + number} | fields))


def belief(
    *living: int,
    dead: Mapping[int, Health] | None = None,
    leader: int | None = None,
    term: int = 0,
    incarnation: int = 0,
    candidate: int = 1,
) -> Belief:
    """What a Supervisor believes: who lives, who does not, and who leads; without a leader the election is open."""
    health = dict.fromkeys(living, Health.ALIVE) | dict(dead or {})
    members = {f"id{n}": Known(pod(n).address, incarnation, state) for n, state in health.items()}
    return Belief(members, {GROUP: Election(GROUP, term, f"id{leader or candidate}", finished=leader is not None)})


def voice(number: int, says: Belief | None = None, **fields: object) -> Voice:
    return Voice(pod(number, **fields), f"id{number}", belief=says)


class Scripted:
    """Reaches Supervisors that all report the same. blocked: pods that do not answer."""

    def __init__(self, reports: Belief) -> None:
        self.reports = reports
        self.blocked: set[str] = set()
        self.sent: list[Rumor] = []

    def speaker(self, there: Member) -> Speaker | Silence:
        return Silence.UNREACHABLE if there.uid in self.blocked else Speaker(f"id{int(there.uid[1:])}")

    def belief(self, there: Member) -> Belief | Silence:
        return Silence.UNREACHABLE if there.uid in self.blocked else self.reports

    def tell(self, _: Member, rumor: Rumor) -> None:
        self.sent.append(rumor)
