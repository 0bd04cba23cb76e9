"""Describe the speed of waves. Commands load this with the controller's settings, so it imports no other module."""

import math
from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Pace:
    """The speed at which a change spreads over a ring. Invalid values raise ValueError."""

    parts: int = 4
    """The number of waves."""
    seconds: float = 3.0
    """The minimum time from one wave to the next."""
    ready_timeout: float = 30.0
    """The seconds after which a service that is not up stops the waves, and a patch that is not seen counts as lost."""

    def __post_init__(self) -> None:
        if self.parts < 1 or not 0 < self.seconds <= self.ready_timeout < math.inf:
            raise ValueError(f"{self} is invalid; allowed: parts ≥ 1, 0 < seconds ≤ ready_timeout")
