"""Describe what the controller remembers about a leader group, and convert it to and from JSON.

The records of a ring are the annotation habitat.sh/leader-records of its Service, so they outlive all pods and
controllers. `status` and `switchover` read them, too. README.md, beside this file, has the format.
"""

import re
from collections.abc import Mapping
from dataclasses import asdict, dataclass
from enum import StrEnum
from typing import Any

import orjson

from webhook.common.objects.raw import mapping, sequence
from webhook.rings.core.pods import RingPod
from webhook.rings.core.service import LEADER_RECORDS_LENGTH
from webhook.rings.gossip.reported import unsigned

FORMAT = 1

MAX_COPIES = 16
"""A record names at most this many members that are in sync, and as many that are behind."""

MAX_RECORD_LENGTH = 12_000
"""The JSON of a record with that many copies has about this many characters."""

_MAX_GROUPS_WITHOUT_DATA = 16

_NAME = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,252}")
_POSITION = re.compile(r"[0-9]{1,40}")
_MEMBER_ID = re.compile(r"[ -~]{1,64}")


class Phase(StrEnum):
    """The state of a group. The values are stored, and are metric labels."""

    STARTING = "Starting"
    LEADING = "Leading"
    HANDING_OVER = "HandingOver"
    HELD = "Held"
    WAITING = "Waiting"


class Obstacle(StrEnum):
    """Why the election of a group is held open. The values are stored."""

    NONE = ""
    LEADER_UNREACHABLE = "LeaderUnreachable"
    LEADER_HANGS = "LeaderHangs"
    LEADER_TERMINATING = "LeaderTerminating"
    NO_DATA = "NoMemberHasData"
    NO_MAJORITY = "NoMajority"
    PODS_UNCONFIRMED = "PodsUnconfirmed"
    DATA_ELSEWHERE = "DataInAnotherGroup"
    COMPARING = "ComparingCopies"
    LAST_WRITE_UNKNOWN = "LastWriteUnknown"
    WRONG_ROLE = "WrongRole"
    RESTORED_APART = "RestoredMembersApart"
    RESTORED_UNRANKED = "RestoredWithoutRecord"

    @property
    def explanation(self) -> str:
        return _EXPLANATIONS[self]


_EXPLANATIONS = {
    Obstacle.NONE: "",
    Obstacle.LEADER_UNREACHABLE: "the leader does not answer, and has not had the time to step down",
    Obstacle.LEADER_HANGS: "the leader's Supervisor does not respond, and its service may still accept writes",
    Obstacle.LEADER_TERMINATING: "the leader's pod is being deleted, and no follower is Ready to take over",
    Obstacle.NO_DATA: "no member that answers has the data",
    Obstacle.NO_MAJORITY: "no member that has the data reaches a majority of the group",
    Obstacle.PODS_UNCONFIRMED: "the API server or the members have not confirmed a change of the leader",
    Obstacle.DATA_ELSEWHERE: "an edit has moved these pods, and the data is still in the workload's old pods",
    Obstacle.COMPARING: "the controller compares how much data the members have",
    Obstacle.LAST_WRITE_UNKNOWN: "a follower that may have the last acknowledged write does not report its position",
    Obstacle.WRONG_ROLE: "a restarted Supervisor has left its service in the wrong role, which is being repaired",
    Obstacle.RESTORED_APART: "its volumes were restored, and the controller has not joined its members yet",
    Obstacle.RESTORED_UNRANKED: "its volumes were restored, and no record says which of them has the newest data",
}


class Followers(StrEnum):
    """What the readiness of a group's followers says about their data. The values are stored."""

    UNKNOWN = ""
    REPLICAS = "Replicas"
    """They become Ready when they have the data."""
    PASSIVE = "Standbys"
    """Only the leader is ever Ready, so any member may lead. The value has nothing to do with a standby controller."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Copy:
    """A copy of a group's data, named by the places where it may survive. Times are seconds since the epoch."""

    namespace: str
    pod: str
    uid: str
    node: str = ""
    started_at: float = 0.0
    """The start of the container. It identifies the container together with `member_id`, which changes sooner."""
    member_id: str = ""
    on_volume: bool = False
    """Whether the data survives the container."""
    claim: str = ""
    """The PersistentVolumeClaim on which the data survives the pod, or "" if there is none."""
    crashed_at: float = 0.0
    """The last crash of the service before this copy was recorded. After a later one, the data may be gone."""
    since: float = 0.0
    """When the copy caught up with the leader, or fell behind."""
    epoch: int = 0
    """The epoch of the last leader that it has followed."""
    fencing: bool = False
    """Whether its package has vouched for fencing by followers."""

    @classmethod
    def of(cls, pod: RingPod, member_id: str, crashed_at: float, now: float, epoch: int = 0) -> Copy:
        """Return the copy that a running pod has now."""
        return cls(
            namespace=pod.namespace,
            pod=pod.name,
            uid=pod.uid,
            node=pod.node,
            started_at=pod.running_since or 0.0,
            member_id=member_id,
            on_volume=pod.data_volume is not None,
            claim=pod.data_volume.claim if pod.data_volume else "",
            crashed_at=crashed_at,
            since=now // 1,
            epoch=epoch,
        )

    def has_place_of(self, other: Copy | None) -> bool:
        """Return whether two copies were recorded in the same pod, or on the same claim."""
        if other is None or self.namespace != other.namespace:
            return False
        return self.uid == other.uid or (bool(self.claim) and self.claim == other.claim)

    def describe(self) -> str:
        """Return where the copy is, for a message."""
        place = f"pod {self.pod} on node {self.node}" if self.node else f"pod {self.pod}"
        return f"volume {self.claim} (last used by {place})" if self.claim else place


@dataclass(frozen=True, slots=True)
class Origin:
    """Where a workload had its data before an edit."""

    ring: str
    """The ring as "name.namespace", or "" if the pods were in none."""
    group: str
    pods: tuple[str, ...] = ()
    """The names of the old pods that still exist."""
    standalone: bool = False


@dataclass(frozen=True, slots=True, kw_only=True)
class Record:
    """What must be known about a group to choose its next leader."""

    leader: Copy | None = None
    """The member that leads, or that led last."""
    in_sync: tuple[Copy, ...] = ()
    """The copies that have all data, except for the last writes. It is empty until a leader has been Ready."""
    behind: tuple[Copy, ...] = ()
    """The copies that were in sync earlier, the most recent first."""
    epoch: int = 0
    """This counts the changes of the leader, as Kafka's leader epoch does."""
    followers: Followers = Followers.UNKNOWN
    has_positions: bool = False
    """Whether a member has printed a position before any follower was Ready. Many rounds find none on a busy node."""
    term: int = 0
    """The highest term that the leader has reported, or in which it was appointed."""
    voters: int = 0
    """How many running members the leader counted for its quorum when it last answered, or 0 if that is unknown."""
    phase: Phase = Phase.STARTING
    obstacle: Obstacle = Obstacle.NONE
    changing_since: float = 0.0
    """Since when the group has been handing over, or has had no leader that can serve (`effects/outage_start.py`)."""
    data_lost_at: float = 0.0
    """When the group last continued without its latest data, or 0 if it never has."""
    unverified_at: float = 0.0
    """When the controller last could not tell whether the group had lost data, or 0 if that has never happened."""
    synchronous: bool = False
    """Whether the leader acknowledges a write only when a follower has it."""
    min_position: int = 0
    """The leader's position when it was appointed or last lost a follower. A copy below it lacks writes."""
    is_fetching: bool = False
    """Whether the leader may still have to fetch acknowledged writes from its followers."""
    wrong_roles: tuple[str, ...] = ()
    """The uids of the pods whose service has missed the result of an election."""
    moved_from: Origin | None = None
    """This is set while the group has only inherited its record, and has not had a leader of its own."""

    @property
    def led_since(self) -> float:
        return self.leader.since if self.leader else 0.0

    @property
    def may_change_roles(self) -> bool:
        """Whether members may be getting another leader. Most holds only keep every service in its role."""
        changing = {Phase.STARTING, Phase.HANDING_OVER, Obstacle.COMPARING, Obstacle.WRONG_ROLE}
        return not changing.isdisjoint((self.phase, self.obstacle))

    @property
    def given_up_at(self) -> float:
        """When the group last continued without a copy that was in sync, whether or not it is known to lack data."""
        return max(self.data_lost_at, self.unverified_at)

    @property
    def fencing(self) -> bool:
        """Whether all copies in sync have vouched for fencing by followers."""
        return self.synchronous and bool(self.in_sync) and all(copy.fencing for copy in self.in_sync)

    @property
    def lacks_follower(self) -> bool:
        """Whether the leader needs a follower for each write, and has lost the last one that was in sync."""
        return self.synchronous and len(self.in_sync) == 1 and self.followers is Followers.REPLICAS

    @property
    def awaits_backup(self) -> bool:
        """Whether it only says that a restored group waits, so that the record from the backup may replace it."""
        is_restored = self.obstacle in (Obstacle.RESTORED_APART, Obstacle.RESTORED_UNRANKED)
        return is_restored and self.leader is None and not self.in_sync

    @property
    def has_claims(self) -> bool:
        """Whether data of the group can exist without a pod."""
        return any(copy.claim for copy in (*self.in_sync, *self.behind))


NO_RECORD = Record()
"""This stands for the record of a group that has never had a leader."""


def updated_text(stored: str, current: Mapping[str, Record | None]) -> str:
    """Return the annotation with the records of the groups that have pods, where None keeps the stored one.

    Of the groups without pods, all with claims are kept, because their data waits for them. Of the others, the last few
    are kept, so that the loss of their data is reported if they start again.
    """
    records = from_text(stored)
    for name, record in current.items():
        if record and not (record.awaits_backup and records.get(name, NO_RECORD).leader):
            records[name] = record
    podless = sorted(records.keys() - current.keys(), key=lambda name: (-records[name].led_since, name))
    with_claims = [name for name in podless if records[name].has_claims]
    others = [name for name in podless if not records[name].has_claims][:_MAX_GROUPS_WITHOUT_DATA]
    return to_text({name: records[name] for name in (*sorted(current), *with_claims, *others) if name in records})


def to_text(records: Mapping[str, Record]) -> str:
    """Return JSON of at most LEADER_RECORDS_LENGTH characters, or "". If not all groups fit, the first ones do."""
    groups, length = {}, len(orjson.dumps({"format": FORMAT, "groups": {}}))
    for name, record in records.items():
        fields = _without_defaults(
            leader=_copy_to_json(record.leader) if record.leader else None,
            inSync=[_copy_to_json(copy) for copy in record.in_sync],
            behind=[_copy_to_json(copy) for copy in record.behind],
            followers=record.followers,
            positions=record.has_positions,
            term=record.term,
            voters=record.voters,
            phase=record.phase,
            obstacle=record.obstacle,
            changingSince=int(record.changing_since),
            dataLostAt=int(record.data_lost_at),
            unverifiedAt=int(record.unverified_at),
            epoch=record.epoch,
            synchronous=record.synchronous,
            minPosition=str(record.min_position) if record.min_position else "",  # It can exceed 64 bits.
            fetching=record.is_fetching,
            wrongRoles=list(record.wrong_roles[:MAX_COPIES]),
            movedFrom=_without_defaults(**asdict(record.moved_from)) if record.moved_from else None,
        )
        length += len(orjson.dumps({name: fields}))
        if length > LEADER_RECORDS_LENGTH:
            break
        groups[name] = fields
    return orjson.dumps({"format": FORMAT, "groups": groups}, option=orjson.OPT_SORT_KEYS).decode() if groups else ""


def _copy_to_json(copy: Copy) -> dict[str, Any]:
    return _without_defaults(
        namespace=copy.namespace,
        pod=copy.pod,
        uid=copy.uid,
        node=copy.node,
        startedAt=int(copy.started_at),
        member=copy.member_id if _MEMBER_ID.fullmatch(copy.member_id) else "",
        onVolume=copy.on_volume,
        claim=copy.claim,
        crashedAt=int(copy.crashed_at),
        since=int(copy.since),
        epoch=copy.epoch,
        fencing=copy.fencing,
    )


def _without_defaults(**fields: object) -> dict[str, Any]:
    return {name: value for name, value in fields.items() if value}


def from_text(text: str) -> dict[str, Record]:
    """Parse the JSON, and omit anything that the controller would not write. Anyone may change a Service."""
    groups = _stored_groups(text) or {}
    return {name: _read_record(mapping(groups, name)) for name in groups if _NAME.fullmatch(name)}


def is_readable(text: str) -> bool:
    """Return whether an annotation is empty or has this format, so that `from_text` knows all of its groups."""
    return not text or _stored_groups(text) is not None


def _stored_groups(text: str) -> Mapping[str, Any] | None:
    try:
        stored = orjson.loads(text) if 0 < len(text) <= LEADER_RECORDS_LENGTH else None
    except ValueError:
        return None
    return mapping(stored, "groups") if isinstance(stored, dict) and stored.get("format") == FORMAT else None


def _read_record(fields: Mapping[str, Any]) -> Record:
    def copies(name: str) -> tuple[Copy, ...]:
        return tuple(filter(None, map(_read_copy, sequence(fields, name)[:MAX_COPIES])))

    return Record(
        leader=_read_copy(fields.get("leader")),
        in_sync=copies("inSync"),
        behind=copies("behind"),
        followers=_read_choice(fields.get("followers"), Followers.UNKNOWN),
        has_positions=fields.get("positions") is True,
        term=unsigned(fields.get("term")),
        voters=unsigned(fields.get("voters")),
        phase=_read_choice(fields.get("phase"), Phase.HELD),
        obstacle=_read_choice(fields.get("obstacle"), Obstacle.NONE),
        changing_since=unsigned(fields.get("changingSince")),
        data_lost_at=unsigned(fields.get("dataLostAt")),
        unverified_at=unsigned(fields.get("unverifiedAt")),
        epoch=unsigned(fields.get("epoch")),
        synchronous=fields.get("synchronous") is True,
        min_position=int(_read_text(fields.get("minPosition"), _POSITION) or 0),
        is_fetching=fields.get("fetching") is True,
        wrong_roles=_read_texts(fields.get("wrongRoles"), _NAME),
        moved_from=_read_origin(mapping(fields, "movedFrom")),
    )


def _read_origin(fields: Mapping[str, Any]) -> Origin | None:
    ring, group = _read_text(fields.get("ring"), _NAME), _read_text(fields.get("group"), _NAME)
    pods = _read_texts(fields.get("pods"), _NAME)
    return Origin(ring, group, pods, standalone=fields.get("standalone") is True) if group else None


def _read_copy(fields: object) -> Copy | None:
    if not isinstance(fields, dict):
        return None
    copy = Copy(
        namespace=_read_text(fields.get("namespace"), _NAME),
        pod=_read_text(fields.get("pod"), _NAME),
        uid=_read_text(fields.get("uid"), _NAME),
        node=_read_text(fields.get("node"), _NAME),
        started_at=unsigned(fields.get("startedAt")),
        member_id=_read_text(fields.get("member"), _MEMBER_ID),
        on_volume=fields.get("onVolume") is True,
        claim=_read_text(fields.get("claim"), _NAME),
        crashed_at=unsigned(fields.get("crashedAt")),
        since=unsigned(fields.get("since")),
        epoch=unsigned(fields.get("epoch")),
        fencing=fields.get("fencing") is True,
    )
    return copy if copy.namespace and copy.pod and copy.uid else None


def _read_text(value: object, pattern: re.Pattern[str]) -> str:
    return value if isinstance(value, str) and pattern.fullmatch(value) else ""


def _read_texts(values: object, pattern: re.Pattern[str]) -> tuple[str, ...]:
    listed = values[:MAX_COPIES] if isinstance(values, list) else []
    return tuple(filter(None, (_read_text(value, pattern) for value in listed)))


def _read_choice[E: StrEnum](value: object, default: E) -> E:
    return next((choice for choice in type(default) if choice == value), default)
