"""Keep the position of a member while its next health check runs.

A Supervisor empties the output of a hook when it starts that hook again (`tee_standard_stream` in Habitat's
components/common/src/templating/hooks.rs). On a busy node, many requests therefore find no position.
"""

from __future__ import annotations

from dataclasses import dataclass

from webhook.rings.gossip.reported import Position

RETENTION_SECONDS = 3.0


@dataclass(slots=True)
class LastPosition:
    """The last position of a package that vouches for fencing. In other groups, only a current one is safe."""

    _position: Position | None = None
    _seen_at: float = 0.0

    def update(self, reported: Position | None, now: float) -> Position | None:
        """Record what a Supervisor reports, and return the position that counts."""
        if reported:
            self._position, self._seen_at = reported if reported.fencing else None, now
            return reported
        return self._position if now - self._seen_at <= RETENTION_SECONDS else None
