"""Keep the position of a member while its next health check runs.

A Supervisor empties the output of a hook when it starts that hook again (`tee_standard_stream` in Habitat's
components/common/src/templating/hooks.rs). On a busy node, many requests therefore find no position.
"""

from dataclasses import dataclass

from webhook.rings.gossip.reported import Position
from webhook.rings.observation.client import ProbeError

RETENTION_SECONDS = 3.0


@dataclass(slots=True)
class LastPosition:
    """The last position of a member. A synchronous group without fencing can rely only on a current one."""

    _position: Position | None = None
    _seen_at: float = 0.0

    def update(self, reported: Position | ProbeError | None, now: float) -> Position | None:
        """Record what a Supervisor reports, and return the position that counts.

        That of an asynchronous service only ranks its copy, so it still counts after a request that has failed.
        """
        if isinstance(reported, Position):
            self._position, self._seen_at = reported, now
            return reported
        last = self._position if now - self._seen_at <= RETENTION_SECONDS else None
        return last if last and (last.fencing if reported is None else not last.synchronous) else None
