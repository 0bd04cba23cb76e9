"""Track for how long every caBundle has had a CA, from observations at intervals."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from datetime import timedelta

from certs import bundle

BREAK_SECONDS = 45.0
"""After this many seconds without an observation, earlier ones no longer count."""


class Observed:
    """Records since when each CA was in every observed caBundle. Times are in seconds of a monotonic clock."""

    def __init__(self) -> None:
        self._since: dict[str, float] = {}
        self._observed_at = float("-inf")

    def observe(self, bundles: Sequence[bytes], authorities: Iterable[str], now: float) -> None:
        """Record an observation.

        bundles: all managed caBundles. If there are none, no caBundle lacks a CA.
        authorities: the fingerprints of the CAs to look for.
        """
        if now - self._observed_at > BREAK_SECONDS:
            self._since.clear()
        self._observed_at = now
        found = [bundle.held(text) for text in bundles]
        everywhere = {ca for ca in authorities if all(ca in one for one in found)}
        self._since = {ca: self._since.get(ca, now) for ca in everywhere}

    def held(self, now: float) -> dict[str, timedelta]:
        """Return for how long each CA has been in every caBundle. CAs that are missing from one are omitted."""
        return {ca: timedelta(seconds=now - since) for ca, since in self._since.items()}
