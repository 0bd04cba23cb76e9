"""Find the pairs of live Supervisors that have lost each other, and which of them are cut off from the rest.

One member list cannot show that, because a member that is cut off considers all others dead. Also, a member that the
controller has introduced across a broken network looks alive for some seconds. So all lists of a round are compared.
"""

from collections import defaultdict
from collections.abc import Collection, Sequence

from webhook.rings.gossip.rumors import Health
from webhook.rings.observation.supervisors import LiveSupervisor, oldest_first


class BrokenLinks:
    """The pairs in which one Supervisor suspects the other or considers it dead. It is false if there is none."""

    def __init__(self, supervisors: Sequence[LiveSupervisor]) -> None:
        self._live = {supervisor.member_id: supervisor for supervisor in supervisors}
        self._broken: dict[str, set[str]] = defaultdict(set)
        self._considered_dead: list[tuple[str, str]] = []  # Each pair is a reporter and the member that it has lost.
        for supervisor in supervisors:
            reporter = supervisor.member_id
            for member_id, entry in supervisor.reported.members.items() if supervisor.reported else ():
                if entry.health is not Health.ALIVE and member_id in self._live and member_id != reporter:
                    self._broken[reporter].add(member_id)
                    self._broken[member_id].add(reporter)
                    if not entry.is_alive:
                        self._considered_dead.append((reporter, member_id))

    def __bool__(self) -> bool:
        return any(self._broken.values())

    def best_connected_first(self, supervisor: LiveSupervisor) -> tuple[int, tuple[float, str]]:
        """Return a sort key that puts first the Supervisor that reaches the most others."""
        listed = supervisor.reported.members.keys() if supervisor.reported else set()
        reached = (self._live.keys() & listed) - self._broken[supervisor.member_id] - {supervisor.member_id}
        return -len(reached), oldest_first(supervisor)

    def cut_off_from(self, reference: LiveSupervisor, suspected: Collection[str]) -> list[LiveSupervisor]:
        """Return the member on the far side of `reference` from each pair in which one considers the other dead.

        If the reference reaches both, `suspected` decides: it has the ids of the members that were cut off before.
        """
        far_side = self._broken[reference.member_id]
        cut_off = set()
        for reporter, lost in self._considered_dead:
            reporter_is_cut_off = lost not in far_side and (reporter in far_side or reporter in suspected)
            cut_off.add(reporter if reporter_is_cut_off else lost)
        return [self._live[member_id] for member_id in cut_off - {reference.member_id}]
