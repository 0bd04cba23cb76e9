"""What a Supervisor still has to pass on, and to whom."""

from __future__ import annotations

Rumor = tuple[str, str]
"""Its kind (MEMBER, SERVICE or ELECTION), and the member or the service group that it is about."""

MEMBER, SERVICE, ELECTION = "member", "service", "election"


class Heat:
    """Tell each rumor to each member twice; then it has cooled, until something new is known."""

    def __init__(self) -> None:
        self.news = 0  # grows with everything new
        self._since: dict[Rumor, int] = {}  # in this order
        self._told: dict[str, tuple[int, int]] = {}  # member id -> `news` at the last time but one, and at the last

    def start(self, rumor: Rumor) -> None:
        self.news += 1
        self._since.pop(rumor, None)
        self._since[rumor] = self.news

    def hot(self, member: str) -> list[Rumor]:
        """Return what the member has not been told twice, the newest first."""
        cooled = self._told.get(member, (0, 0))[0]
        found = []
        for rumor, since in reversed(self._since.items()):
            if since <= cooled:
                break
            found.append(rumor)
        return found

    def cool(self, member: str) -> None:
        """Count everything as told once more, whether it arrived or not."""
        self._told[member] = (self._told.get(member, (0, 0))[1], self.news)

    def forget(self, member: str) -> None:
        """Drop what concerns a departed member; if it comes back, it is told everything."""
        self._told.pop(member, None)
        self._since.pop((SERVICE, member), None)
