"""Declare the writes of the controller whose refusal `status` reports.

A refusal is stored as an Event, because the object that could have an annotation may be the one that is refused. The
Event's `action` names the write. The newest Event with that action on an object says whether the refusal still holds.
controller/refusals.py writes these Events, and diagnosis/status/refusals.py reads them.
"""

from dataclasses import dataclass
from enum import Enum

from webhook.common.findings.event_reasons import EventReason
from webhook.common.findings.model import FindingKind
from webhook.common.findings.ring_codes import RingCode

RING_CONTROLLER = "habitat.sh/ring-controller"
FOLLOW_CONTROLLER = "habitat.sh/follow-controller"
"""These are the values of `reportingController` in the Events."""


@dataclass(frozen=True)
class WriteKind:
    """A kind of write. `action` is stored in Events, so it must not change."""

    action: str
    reason: FindingKind
    """The reason of the Warning about a refusal."""
    description: str


class Write(WriteKind, Enum):
    """The kinds of writes."""

    SERVICE = ("WriteService", RingCode.WRITE_REFUSED, "the ring's Service")
    KEY = ("CreateKey", RingCode.WRITE_REFUSED, "the Secret with the ring key")
    TOKEN = ("CreateToken", EventReason.GATEWAY_TOKEN_MISSING, "the Secret with the gateway token")
    POD = ("UpdatePod", EventReason.POD_UPDATE_DENIED, "the update of pods")
    ROLLOUT = ("StartRollout", EventReason.ROLLOUT_NOT_STARTED, "the rollout for a changed configuration")
    FOLLOW = ("FollowChannel", EventReason.CHANNEL_NOT_FOLLOWED, "the update for a channel")
