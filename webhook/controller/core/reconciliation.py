"""Hold what the steps of one reconciliation share, and let them continue if one of them fails.

Pods need their peers even if a quota forbids Secrets. So a failed attempt is retried with its own backoff. Other
reconciliations of the ring neither retry it earlier nor reset its backoff.
"""

import math
import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field

from webhook.common.kube.client import ApiError
from webhook.common.names.rings import Ring
from webhook.common.runtime.backoff import backoff
from webhook.rings.core.pods import RingPod

_UNAVAILABLE_SECONDS = 5.0
"""This limits the backoff in a namespace that is terminating or missing, because a shared ring may be named before
its namespace is created."""


class PostponedError(Exception):
    """An attempt cannot be completed now, although nothing is wrong. It backs off, but is not among the errors."""


@dataclass(frozen=True, slots=True)
class Failure:
    """The number of times that an attempt has failed in a row, and the monotonic time of the next one."""

    count: int
    due: float


_NONE = Failure(0, -math.inf)


@dataclass(eq=False)
class Reconciliation:
    """One pass over the steps for a ring. `previous` has the failures of the last pass, to continue their backoff."""

    ring: Ring
    pods: Sequence[RingPod]
    previous: Mapping[str, Failure] = field(default_factory=dict)
    max_backoff: float = math.inf

    # What a step tells the later ones
    generations: Mapping[str, str] = field(default_factory=dict)
    """The generation of its configuration that each pod gets with its first peers, by uid."""
    isolated: frozenset[str] = frozenset()
    """The uids of the pods that get no peers, and that no list names."""
    awaits_service: bool = False
    """Whether the ring's Service is about to be restored from a backup."""
    keeps_service: bool = False
    """Whether the ring's Service must stay when the ring is empty."""

    # The result
    requeue_delays: list[float] = field(default_factory=list)
    """The seconds after which steps want to run again, even if nothing changes."""
    errors: list[ApiError] = field(default_factory=list)
    failed: dict[str, Failure] = field(default_factory=dict)
    """Every attempt that is backing off, by name."""
    pods_written: bool = True
    """Whether all batches of writes to pods have succeeded."""

    def __post_init__(self) -> None:
        self.active = [pod for pod in self.pods if not pod.terminating_or_finished]

    @property
    def requeue_after(self) -> float | None:
        return min(self.requeue_delays, default=None)

    @property
    def error(self) -> ApiError | None:
        """The first error that has another cause than a missing or terminating namespace."""
        return next((error for error in self.errors if not namespace_unavailable(error)), None)

    def attempt(self, name: str, action: Callable[[], float | None]) -> bool:
        """Run an action unless it is backing off, and return whether it has succeeded.

        The action returns the seconds until it wants to run again, or None.
        """
        previous = self.previous.get(name, _NONE)
        now = time.monotonic()
        if previous.due > now:
            self.failed[name] = Failure(previous.count, min(previous.due, now + self.max_backoff))
            self.requeue_delays.append(self.failed[name].due - now)
            return False
        try:
            requeue_after = action()
        except ApiError as error:
            self.errors.append(error)
            self._back_off(name, previous, _UNAVAILABLE_SECONDS if namespace_unavailable(error) else self.max_backoff)
            return False
        except PostponedError:
            self._back_off(name, previous, self.max_backoff)
            return False
        if requeue_after is not None:
            self.requeue_delays.append(requeue_after)
        return True

    def _back_off(self, name: str, previous: Failure, max_delay: float) -> None:
        delay = min(backoff(previous.count), max_delay)
        self.failed[name] = Failure(previous.count + 1, time.monotonic() + delay)
        self.requeue_delays.append(delay)


Step = Callable[[Reconciliation], None]
"""A step raises ApiError only inside of an attempt, and NotLeadingError anywhere."""


def namespace_unavailable(error: ApiError) -> bool:
    """Return whether a write was refused because its namespace is terminating or does not exist."""
    return "NamespaceTerminating" in error.causes or (error.status == 404 and error.details_kind == "namespaces")
