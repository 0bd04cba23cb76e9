"""Network partitions."""

from __future__ import annotations

from collections.abc import Callable, Iterable


class Cuts:
    """Pairs of sets, of addresses or of nodes, between which nothing arrives, in either direction."""

    def __init__(self) -> None:
        self._sides: list[tuple[frozenset[str], frozenset[str]]] = []

    def cut(self, one: Iterable[str], other: Iterable[str]) -> Callable[[], None]:
        """Part two sets. Return what joins them again."""
        sides = frozenset(one), frozenset(other)
        self._sides.append(sides)
        return lambda: self._sides.remove(sides)

    def between(self, a: str, b: str) -> bool:
        return any((a in one and b in other) or (b in one and a in other) for one, other in self._sides)
