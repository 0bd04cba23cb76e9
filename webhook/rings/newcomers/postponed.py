"""Keep the copies of applied configuration that a member cannot take yet."""

from collections.abc import Collection, Iterable

from webhook.rings.gossip.reported_applied import MAX_COPIED_BYTES
from webhook.rings.gossip.rumors import AppliedName, AppliedRumor
from webhook.rings.messages import Message, applied_copies
from webhook.rings.observation.supervisors import LiveSupervisor

_MAX_POSTPONED_BYTES = 2 * MAX_COPIED_BYTES


class PostponedCopies:
    """The waiting rumors of one ring, by their recipient's uid. The only pod that had them may end meanwhile."""

    def __init__(self) -> None:
        self._rumors: dict[str, list[AppliedRumor]] = {}

    def keep(self, message: Message) -> bool:
        """Keep the rumors of a message, and return whether there is room for them."""
        rumors = [rumor for rumor in message.rumors if isinstance(rumor, AppliedRumor)]
        shared = {rumor: rumor for some in (rumors, *self._rumors.values()) for rumor in some}
        if sum(len(rumor.content) for rumor in shared) > _MAX_POSTPONED_BYTES:
            return False
        self._rumors.setdefault(message.recipient.pod.uid, []).extend(shared[rumor] for rumor in rumors)
        return True

    def names(self, member: LiveSupervisor) -> set[AppliedName]:
        return {rumor.name for rumor in self._rumors.get(member.pod.uid, ())}

    def take(self, members: Iterable[LiveSupervisor]) -> list[Message]:
        """Return the messages for another attempt, and forget them."""
        return [copy for member in members for copy in applied_copies(member, self._rumors.pop(member.pod.uid, ()))]

    def retain(self, uids: Collection[str]) -> None:
        """Forget the rumors of all other pods."""
        self._rumors = {uid: rumors for uid, rumors in self._rumors.items() if uid in uids}
