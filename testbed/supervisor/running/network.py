"""Connect the Supervisors of one process. A message from one to another is a method call."""

from collections.abc import Callable, Iterable

from testbed.supervisor.running.supervisor import Supervisor


class Network:
    """Finds Supervisors by address. `listening` holds the latest process at each address."""

    def __init__(self) -> None:
        self.listening: dict[str, Supervisor] = {}
        self._cuts: list[tuple[frozenset[str], frozenset[str]]] = []

    def reach(self, sender: str, address: str) -> Supervisor | None:
        receiver = self.listening.get(address)
        return receiver if receiver is not None and receiver.running and not self.is_cut(sender, address) else None

    def cut(self, side: Iterable[str], other_side: Iterable[str]) -> Callable[[], None]:
        """Drop all traffic between two sets of addresses or of nodes. Return a function that restores it."""
        sides = frozenset(side), frozenset(other_side)
        self._cuts.append(sides)
        return lambda: self._cuts.remove(sides)

    def is_cut(self, source: str, destination: str) -> bool:
        return bool(self._cuts) and any(
            (source in side and destination in other_side) or (destination in side and source in other_side)
            for side, other_side in self._cuts
        )
