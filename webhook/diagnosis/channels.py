"""Report how far workloads lag behind their Builder channel, from the status that the controller wrote on them."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

import click

from webhook.common.objects.raw import annotations_of, mapping
from webhook.common.text import escape_controls
from webhook.inject.annotations.options import FOLLOW
from webhook.packages.images.follow import controlling_owner
from webhook.packages.images.follow_record import FollowRecord

_LAGGING_STATES = frozenset({"waiting", "building", "no-image", "held", "changed", "paused", "unknown"})


@dataclass(frozen=True, slots=True)
class FollowerStatus:
    """A workload that follows a channel."""

    kind: str
    namespace: str
    name: str
    channel: str
    record: FollowRecord

    @classmethod
    def read(cls, kind: str, raw: Mapping[str, Any]) -> FollowerStatus | None:
        """Read the metadata of a workload. Return None if it no longer follows a channel."""
        metadata = mapping(raw, "metadata")
        channel = annotations_of(raw).get(FOLLOW.key)
        if not channel:
            return None
        # A workload that another object owns has only a copy of that object's record, so the record is ignored.
        owner_name = controlling_owner(metadata)
        record = (
            FollowRecord(state="owned", message=f"{owner_name} decides which image it has")
            if owner_name
            else FollowRecord.read(metadata)
        )
        return cls(kind, metadata["namespace"], metadata["name"], channel, record)

    def as_json(self) -> dict[str, Any]:
        """Return the status as JSON values."""
        return {
            "kind": self.kind,
            "namespace": self.namespace,
            "name": self.name,
            "channel": self.channel,
            "release": self.record.release or None,
            "latest": self.record.latest or None,
            "state": self.record.state,
            "message": self.record.message or None,
        }

    def as_line(self) -> str:
        """Return a line such as "Deployment/web in shop: 1.3.2-…; stable has 1.4.0-…, held: …"."""
        record = self.record
        release = record.release or ("left alone" if record.state == "owned" else "no release")
        text = f"{self.kind}/{self.name} in {self.namespace}: {release}"
        if record.latest and record.latest != record.release:
            text += f"; {self.channel} has {record.latest}"
        state = click.style(escape_controls(record.state), fg="yellow" if record.state in _LAGGING_STATES else "green")
        return f"{escape_controls(text)}, {state}" + (f": {escape_controls(record.message)}" if record.message else "")
