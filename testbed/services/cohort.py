"""Keep scenarios that run side by side in step, so that one failure of a node serves all of them."""

import threading
from collections.abc import Callable
from concurrent.futures import Future
from typing import Any

Position = tuple[int, int]
"""The number of a try, and the number of a step in it."""


class Cohort:
    """The state that the members share. All members must join before the first one takes a step."""

    def __init__(self) -> None:
        self.changed = threading.Condition()
        self.positions: dict[Member, Position] = {}
        self.outcomes: dict[Position, Future[Any]] = {}


class Member:
    """One thread of a cohort. All members take the same steps, but a member may end a try early, or leave."""

    def __init__(self, cohort: Cohort) -> None:
        self._cohort = cohort
        self._position = cohort.positions[self] = (0, 0)

    def together[T](self, action: Callable[[], T]) -> T:
        """Wait for the other members, and run the action once. Every member gets its result or its exception."""
        self._move((self._position[0], self._position[1] + 1))
        self.wait_for_others()
        with self._cohort.changed:
            outcome: Future[T] | None = self._cohort.outcomes.get(self._position)
            if outcome is None:
                outcome = self._cohort.outcomes[self._position] = Future()
                try:
                    outcome.set_result(action())
                except Exception as error:  # noqa: BLE001 - every member raises it
                    outcome.set_exception(error)
        return outcome.result()

    def end_try(self) -> None:
        """Skip the remaining steps of this try."""
        self._move((self._position[0] + 1, 0))

    def wait_for_others(self) -> None:
        """Wait until no member is behind this one."""
        with self._cohort.changed:
            self._cohort.changed.wait_for(lambda: all(other >= self._position for other in self._others()))

    def leave(self) -> None:
        with self._cohort.changed:
            self._cohort.positions.pop(self, None)
            self._cohort.changed.notify_all()

    def _others(self) -> list[Position]:
        return list(self._cohort.positions.values()) if self in self._cohort.positions else []

    def _move(self, position: Position) -> None:
        with self._cohort.changed:
            self._position = position
            if self in self._cohort.positions:
                self._cohort.positions[self] = position
                self._cohort.changed.notify_all()
