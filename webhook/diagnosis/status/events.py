"""Read an Event. Anyone who may create Events can choose their content."""

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime
from typing import Any

from webhook.common.objects.raw import mapping, string
from webhook.common.text import truncate

_MAX_MESSAGE_LENGTH = 1024


@dataclass(frozen=True, slots=True)
class ObjectEvent:
    """An Event and the object that it regards. Times are in seconds since the epoch."""

    namespace: str
    api_version: str
    kind: str
    name: str
    uid: str
    reason: str
    action: str
    message: str
    first: float
    last: float
    container: str = ""
    """The container that it regards, if the object is a pod."""

    @classmethod
    def read(cls, raw: Mapping[str, Any]) -> ObjectEvent:
        """Read an Event of the core API, in which the writers of the two Event APIs fill different fields of time."""
        regarding = mapping(raw, "involvedObject")
        first = parse_time(string(raw, "firstTimestamp") or string(raw, "eventTime"))
        last = parse_time(string(mapping(raw, "series"), "lastObservedTime") or string(raw, "lastTimestamp"))
        return cls(
            namespace=string(mapping(raw, "metadata"), "namespace"),
            api_version=string(regarding, "apiVersion"),
            kind=string(regarding, "kind"),
            name=string(regarding, "name"),
            uid=string(regarding, "uid"),
            reason=string(raw, "reason"),
            action=string(raw, "action"),
            message=truncate(string(raw, "message"), _MAX_MESSAGE_LENGTH),
            first=first,
            last=max(first, last),
            container=string(regarding, "fieldPath").partition("{")[2].removesuffix("}"),
        )


def parse_time(text: str) -> float:
    """Return the seconds since the epoch of a timestamp, or 0 if there is none."""
    try:
        return datetime.fromisoformat(text).timestamp()
    except ValueError:
        return 0.0
