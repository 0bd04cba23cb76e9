"""Read and write the state of a workload that follows a channel. The controller stores it, and `status` shows it."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

import orjson

from webhook.common.names.keys import FOLLOW_STATUS, FOLLOWED
from webhook.common.objects.raw import mapping


@dataclass(frozen=True, slots=True)
class FollowRecord:
    """The state that the controller stores on a workload. If it is lost, the workload follows from scratch.

    `followed` is stored in a label, because `kubectl rollout undo` restores old annotations together with the old
    image. The other fields are the JSON keys of the status annotation.
    """

    followed: str | None = None
    """The release that the controller has set, or that the channel and the workload agreed on. None at first."""

    changed: str = ""
    """The release that another client has set instead."""

    before: str = ""
    """The release to roll back to while a rollout that the controller has started is running."""

    failed: str = ""
    """The release whose rollout has failed."""

    latest: str = ""
    """The release in the channel."""

    state: str = ""
    """The code of a `FollowState`."""

    message: str = ""
    previous: str = ""
    """The release to roll back to if the service crashes soon after the rollout has completed."""

    completed: str = ""
    """When the rollout completed, in RFC 3339."""

    @classmethod
    def read(cls, metadata: Mapping[str, Any]) -> FollowRecord:
        """Read the label `habitat.sh/followed`, and if there is one, the annotation `habitat.sh/follow-status`."""
        followed = mapping(metadata, "labels").get(FOLLOWED)
        if followed is None:
            return cls()
        try:
            status = orjson.loads(mapping(metadata, "annotations").get(FOLLOW_STATUS, ""))
        except orjson.JSONDecodeError:
            status = None
        return cls(
            followed, **{name: str(status.get(name, "")) for name in _STATUS_FIELDS} if isinstance(status, dict) else {}
        )

    @property
    def release(self) -> str:
        """The release that the workload runs, or "" if it is not known."""
        return self.changed or self.followed or ""

    @property
    def text(self) -> str:
        """The value of the annotation."""
        return orjson.dumps({name: value for name in _STATUS_FIELDS if (value := getattr(self, name))}).decode()


_STATUS_FIELDS = ("state", "latest", "changed", "before", "failed", "message", "previous", "completed")
