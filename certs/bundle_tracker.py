"""Track how long each CA has been in every caBundle."""

from collections.abc import Iterable, Sequence
from datetime import timedelta

from certs import bundle

MAX_GAP_SECONDS = 45.0
"""After this many seconds without an observation, earlier ones no longer count."""


class BundleTracker:
    """Records since when each CA has been in every caBundle. Times are seconds of a monotonic clock."""

    def __init__(self) -> None:
        self._since: dict[str, float] = {}
        self._observed_at = float("-inf")

    def observe(self, bundles: Sequence[bytes], authorities: Iterable[str], now: float) -> None:
        """Record which of the `authorities`, given by fingerprint, are in all of the managed `bundles`.

        If there are no bundles, every CA counts as present.
        """
        if now - self._observed_at > MAX_GAP_SECONDS:
            self._since.clear()
        self._observed_at = now
        bundled = [bundle.fingerprints(pem) for pem in bundles]
        in_all_bundles = {ca for ca in authorities if all(ca in fingerprints for fingerprints in bundled)}
        self._since = {ca: self._since.get(ca, now) for ca in in_all_bundles}

    def time_in_bundles(self, now: float) -> dict[str, timedelta]:
        """Return how long each CA has been in every caBundle. CAs that are missing from any are omitted."""
        return {ca: timedelta(seconds=now - since) for ca, since in self._since.items()}
