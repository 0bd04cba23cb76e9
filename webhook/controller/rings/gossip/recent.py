"""Remember what a ring was told recently, to give each message time to take effect."""

from __future__ import annotations

from collections.abc import Collection, Iterable
from dataclasses import dataclass, field

from webhook.controller.rings.gossip.repairs import SETTLE_SECONDS, Kind, Repair

_MINUTE = 60.0
_HOUR = 3600.0
_MOST_SECONDS = 20.0
_Topic = tuple[str, Kind, str]


@dataclass(slots=True)
class Recent:
    """Times in seconds since the epoch."""

    _said: dict[_Topic, tuple[float, int]] = field(default_factory=dict)
    """When it was said last, and how often in a row."""
    _departed: dict[str, float] = field(default_factory=dict)
    _relieved: dict[str, float] = field(default_factory=dict)
    _wrong: dict[_Topic, float] = field(default_factory=dict)
    """What could come right by itself, and since when it is wrong."""

    def departed(self, now: float) -> Iterable[str]:
        """Return the members that were reported as departed within the last minute."""
        self._departed = {identity: at for identity, at in self._departed.items() if now - at < _MINUTE}
        return self._departed

    def relieved(self, now: float) -> Collection[str]:
        """Return the members that were replaced within the last hour, because they led and were not healthy."""
        self._relieved = {identity: at for identity, at in self._relieved.items() if now - at < _HOUR}
        return self._relieved.keys()

    def due(self, wanted: Iterable[Repair], now: float) -> list[Repair]:
        """Return what may be said now: not what was said just now, nor what may still come right by itself."""
        wanted = list(wanted)
        self._said = {topic: (at, times) for topic, (at, times) in self._said.items() if now - at < _MINUTE}
        self._wrong = {m.topic: self._wrong.get(m.topic, now) for m in wanted if m.grace_period}
        return [m for m in wanted if self._has_rested(m.topic, now) and self._lasts(m, now)]

    def _has_rested(self, topic: _Topic, now: float) -> bool:
        """Return whether to say it again. What has no effect is said less and less."""
        at, times = self._said.get(topic, (-_MINUTE, 0))
        return now - at >= min(_MOST_SECONDS, SETTLE_SECONDS * 2.0 ** (times // 4))

    def _lasts(self, message: Repair, now: float) -> bool:
        return now - self._wrong.get(message.topic, now) >= message.grace_period

    def say(self, message: Repair, now: float) -> None:
        """Note that it was said."""
        self._said[message.topic] = now, self._said.get(message.topic, (now, 0))[1] + 1
        if message.kind is Kind.DEPARTURE:
            self._departed[message.topic[2]] = now
        elif message.kind is Kind.REPLACE_UNHEALTHY:
            self._relieved[message.replaces] = now
