"""Weekly time windows, such as `Mon-Fri 09:00-17:00 Europe/Berlin`."""

import re
from dataclasses import dataclass

from webhook.common.text import quote_value

DAYS = ("Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun")
_DAY = f"(?:{'|'.join(DAYS)})"
_TIME = r"(?:[01][0-9]|2[0-3]):[0-5][0-9]"
PATTERN = (
    rf"(?:(?P<days>{_DAY}(?:-{_DAY})?(?:,{_DAY}(?:-{_DAY})?)*) )?(?P<begin>{_TIME})-(?P<end>{_TIME}|24:00)"
    r"(?: (?P<zone>[A-Za-z][A-Za-z0-9_+/-]*))?"
)
_WINDOW = re.compile(PATTERN, re.ASCII)
MAX_CHARACTERS = 100


@dataclass(frozen=True, slots=True)
class Window:
    """A time of day on some days of the week, in a named time zone.

    `days` are the days on which the window opens, where 0 is Monday. `begin` and `end` are minutes after midnight. If
    `end` is less than `begin`, the window closes on the next day.
    """

    days: frozenset[int]
    begin: int
    end: int
    zone: str

    @classmethod
    def parse(cls, text: str) -> Window:
        """Parse `[DAYS ]HH:MM-HH:MM[ ZONE]`. Raises ValueError."""
        match = _WINDOW.fullmatch(text) if len(text) <= MAX_CHARACTERS else None
        if match is None:
            raise ValueError(f"{quote_value(text)} is not a time window")
        begin, end = _parse_minutes(match["begin"]), _parse_minutes(match["end"])
        if begin == end:
            raise ValueError(f"{quote_value(text)} begins and ends at the same time")
        return cls(_parse_days(match["days"]), begin, end, _parse_zone(match["zone"]))

    def contains(self, day: int, minute: int) -> bool:
        """Return whether the window contains a local time, given as a day (0 is Monday) and minutes after midnight."""
        if self.begin < self.end:
            return day in self.days and self.begin <= minute < self.end
        return (day in self.days and minute >= self.begin) or ((day - 1) % 7 in self.days and minute < self.end)


def _parse_minutes(text: str) -> int:
    hours, minutes = text.split(":")
    return int(hours) * 60 + int(minutes)


def _parse_days(text: str | None) -> frozenset[int]:
    days: set[int] = set()
    for part in text.split(",") if text else ("Mon-Sun",):
        first, _, last = part.partition("-")
        start = DAYS.index(first)
        days.update((start + step) % 7 for step in range((DAYS.index(last or first) - start) % 7 + 1))
    return frozenset(days)


def _parse_zone(name: str | None) -> str:
    if name is None or name == "UTC":  # works without a time zone database
        return "UTC"
    from zoneinfo import ZoneInfo  # imported here, because most processes never need it

    try:
        return str(ZoneInfo(name))
    except ValueError, OSError, KeyError:  # the file does not exist, or has no time zone
        raise ValueError(f"{quote_value(name)} is not a time zone") from None
