"""Define how much is measured: enough for stable medians, and well under ten minutes on two cores."""

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class RunSize:
    """The size of a benchmark run."""

    rounds: int
    """The number of rounds of each interleaved measurement."""
    engine_calls: int
    """The number of calls for each kind of call, size and round."""
    load_requests: int
    load_seconds: float
    """A measurement under load ends after this time or after `load_requests`, whichever comes first."""
    pod_creates: int
    """The number of pods for each kind and round."""
    memory_reviews: int
    """The number of reviews between the start of a server and the last sample of its memory."""


FULL = RunSize(
    rounds=5, engine_calls=200, load_requests=4000, load_seconds=1.0, pod_creates=300, memory_reviews=100_000
)
QUICK = RunSize(rounds=2, engine_calls=16, load_requests=500, load_seconds=0.3, pod_creates=25, memory_reviews=5_000)
