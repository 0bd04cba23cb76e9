"""The precedence of the sources of a value, for the tests and the documentation."""

from collections.abc import Iterator
from dataclasses import dataclass
from enum import Enum

REFUSED = "refused"
"""A container that contradicts a forced value is not changed, so the pod is refused."""


class Level(Enum):
    """The sources of a value, in order of precedence. Each has a title, and a description of how it is written."""

    FORCE = "policy force", "`force` of a rule"
    CONTAINER = "container", "the container's own flag or variable, as `--group=x` or `HAB_LISTEN_HTTP`"
    POD = "pod", "annotation `habitat.sh/<name>` of the pod"
    NAMESPACE = "namespace default", "annotation `default.habitat.sh/<name>` of the namespace"
    DEFAULT = "policy default", "`defaults` of a rule"
    BUILT_IN = "built-in", "the default of [annotations](reference/annotations.md)"

    @property
    def title(self) -> str:
        return self.value[0]

    @property
    def written_as(self) -> str:
        return self.value[1]


@dataclass(frozen=True, slots=True)
class Row:
    """Two sources with different values for one option. `result` is the title of the winner, or REFUSED."""

    stronger: Level
    weaker: Level
    result: str


def table() -> Iterator[Row]:
    """Yield every pair of sources."""
    levels = list(Level)
    for index, stronger in enumerate(levels):
        for weaker in levels[index + 1 :]:
            refused = (stronger, weaker) == (Level.FORCE, Level.CONTAINER)
            yield Row(stronger, weaker, REFUSED if refused else stronger.title)
