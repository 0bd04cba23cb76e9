"""Put unexpected text into every position of a JSON value."""

from collections.abc import Iterator
from typing import Any


def forgeries(value: Any, texts: tuple[str, ...]) -> Iterator[Any]:
    """Yield copies of a value, each with one key or scalar replaced by one of the texts."""
    if isinstance(value, dict):
        for key, old in value.items():
            yield from ({**value, key: new} for new in forgeries(old, texts))
            start = "habitat.sh/" if key.startswith("habitat.sh/") else ""
            yield from ({start + text if name == key else name: v for name, v in value.items()} for text in texts)
    elif isinstance(value, list):
        for index, old in enumerate(value):
            yield from ([*value[:index], new, *value[index + 1 :]] for new in forgeries(old, texts))
    else:
        yield from texts
