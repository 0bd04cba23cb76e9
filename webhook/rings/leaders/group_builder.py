"""Assemble the evidence about each leader group of a ring, for one round."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace

from webhook.rings.core.pods import RingPod, leader_groups
from webhook.rings.leaders import timings
from webhook.rings.leaders.cluster import Cluster
from webhook.rings.leaders.data import edits, in_sync, restores
from webhook.rings.leaders.evidence import status
from webhook.rings.leaders.evidence.group import Group
from webhook.rings.leaders.evidence.member import Member
from webhook.rings.leaders.evidence.votes import VoteCache, count_votes
from webhook.rings.leaders.record import Record
from webhook.rings.observation.registry import SupervisorRegistry
from webhook.rings.observation.supervisors import LiveSupervisor, Observation, by_group

_MAX_CLAIMS_PER_ROUND = 32


@dataclass(eq=False)
class GroupBuilder:
    """Builds the groups of one ring. It caches the claims that it has read."""

    registry: SupervisorRegistry
    cluster: Cluster
    votes: VoteCache
    _claims: dict[tuple[str, str], tuple[float, restores.Claim]] = field(default_factory=dict)

    def groups(
        self, observed: Observation, current: Mapping[str, Record], stored: Callable[[str], Record], now: float
    ) -> Iterator[Group]:
        """Yield each group. Its `current` record may be newer than the `stored` one."""
        pods = leader_groups(observed.pods)
        answering = {s.pod.uid: s for s in (*observed.voters, *observed.terminating)}
        voters = by_group(self.votes.with_cached_votes(observed.voters, now)) if pods else {}
        ring_size = sum(status.is_running(pod) for pod in observed.pods)
        for name, group_pods in sorted(pods.items()):
            record = current[name]
            reports = [s for pod in group_pods if (s := answering.get(pod.uid)) and s.reported]
            ids_by_address = _ids_by_address(reports) if any(pod.uid not in answering for pod in group_pods) else {}
            members = [self._member(pod, answering.get(pod.uid), record, ids_by_address) for pod in group_pods]
            ended = [member.pod.uid for member in members if not member.may_run]
            group = Group(
                name=name,
                members=members,
                now=now,
                votes=count_votes(voters.get(name, ()), group_pods, now, ended),
                ended=observed.ended,
                ring_size=ring_size,
                ring=answering,
                ring_pods=observed.pods,
                stored_voters=stored(name).voters,
                has_key=all(map(self.registry.client.can_send, group_pods)),
            )
            if not group.members_elect and edits.may_have_predecessor(group, record):
                group.predecessor = edits.find_predecessor(group, record, *self.cluster.related(group_pods))
            yield group

    def add_claims(self, group: Group, record: Record) -> None:
        """Add the facts about the claims of a group and of its record."""
        pods = [member.pod for member in group.members]
        needed = dict.fromkeys((*in_sync.claims_to_read(group, record), *restores.claims_to_read(pods)))
        keys = list(needed)[:_MAX_CLAIMS_PER_ROUND]
        for key in keys:
            if key not in self._claims:
                self._claims[key] = group.now, self.cluster.read_claim(*key)
        claims = {key: self._claims[key][1] for key in keys}
        served_at = restores.last_served(pods, [record]) if claims else 0.0
        group.restored_claims = frozenset(key for key, claim in claims.items() if claim.is_restored_after(served_at))
        stored_at = self.cluster.service_created(pods[0].ring) if claims and pods[0].ring else 0.0
        group.claims_created = restores.creation_times(claims, record, stored_at)

    def _member(
        self, pod: RingPod, supervisor: LiveSupervisor | None, record: Record, ids_by_address: Mapping[str, str]
    ) -> Member:
        known = self.registry.last_known(pod.uid)
        member_id = known.member_id
        if not member_id and known.unreachable_since is not None:  # It has never answered this controller.
            copies = (record.leader, *record.in_sync)
            same = (c.member_id for c in copies if c and status.shows_container_of(pod, c))
            member_id = next(same, "") or ids_by_address.get(pod.address, "")
        return Member(pod, supervisor, **vars(replace(known, member_id=member_id)))

    def expire_claims(self, now: float) -> None:
        self._claims = {key: entry for key, entry in self._claims.items() if now - entry[0] < timings.CLAIM_CACHE}


def _ids_by_address(supervisors: Sequence[LiveSupervisor]) -> dict[str, str]:
    """Return the member that is most alive at each address, according to the first of these reports."""
    entries = supervisors[0].reported.members.items() if supervisors and supervisors[0].reported else ()
    return {entry.address: member_id for member_id, entry in sorted(entries, key=lambda item: -item[1].health)}
