"""Decide the next step for a workload that follows a channel. This module has no I/O and no clock."""

from collections.abc import Callable
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from enum import Enum
from zoneinfo import ZoneInfo

from webhook.common.commands import command
from webhook.common.names.keys import FOLLOWED
from webhook.common.objects.image_reference import ImageReference
from webhook.common.objects.rollout import RolloutStage
from webhook.controller.follow.workload import Workload, label_value
from webhook.inject.annotations.options import FOLLOW_WINDOW
from webhook.inject.annotations.window import Window
from webhook.packages.images.follow import Follower
from webhook.packages.images.follow_record import FollowRecord
from webhook.packages.images.habitat.release import Release

PROBATION = timedelta(minutes=10)
"""A `Failure` within this time after a rollout has completed is blamed on the new release."""


class Failure(Enum):
    """How a service can fail in a pod that stays Ready. The value completes "the service …"."""

    CRASH_LOOP = "keeps restarting"
    NOT_LISTENING = "refuses connections on every port"


class FollowState(Enum):
    """The state of a workload. `code` is for annotations and metrics, and `meaning` for people."""

    CURRENT = "current", "The workload runs the release in the channel."
    UPDATING = "updating", "A rollout is running. The next one starts when it has ended."
    WAITING = "waiting", f"Another release is in the channel. Its rollout waits for {FOLLOW_WINDOW.key}."
    BUILDING = "building", "Another release is in the channel, and its image is being built."
    NO_IMAGE = "no-image", "Another release is in the channel, but its image was not found."
    HELD = "held", "The rollout of the release in the channel failed and was rolled back."
    CHANGED = "changed", "Another client has changed the image, so the controller leaves it alone."
    PAUSED = "paused", "Rollouts of the workload are paused."
    PINNED = "pinned", "The image has a digest or no release in its tag, so the controller leaves it alone."
    NO_RELEASE = "no-release", "The channel has no release of the package, or the controller may not see it."
    INVALID = "invalid", "The workload cannot follow a channel."
    UNKNOWN = "unknown", "The controller does not know the release in the channel."

    def __init__(self, code: str, meaning: str) -> None:
        self.code = code
        self.meaning = meaning


_STATES_FROM_BUILDER = frozenset(
    state.code
    for state in (
        FollowState.CURRENT,
        FollowState.WAITING,
        FollowState.BUILDING,
        FollowState.NO_IMAGE,
        FollowState.HELD,
        FollowState.NO_RELEASE,
    )
)
"""The states that are based on a response from Builder. They are kept while Builder is unavailable."""


@dataclass(frozen=True, slots=True)
class QueryFailure:
    """Builder could not be queried for the release in a channel."""

    reason: str


@dataclass(frozen=True, slots=True)
class ImageBuilding:
    """The image builder is building the image. `message` says which builder, and since when."""

    message: str


ChannelResult = Release | str | QueryFailure
"""The release in a channel, a sentence that explains why it has none, or the failure of the query."""

ImageProblem = Callable[[Follower, Release], ImageBuilding | str | None]
"""Returns why the image of a release cannot be used, "" if it can, or None if that is not known yet."""


@dataclass(frozen=True, slots=True)
class Decision:
    """The state of a workload, the record to write on it, and the image to roll out ("" to keep the current one)."""

    state: FollowState
    record: FollowRecord
    image: str = ""


def plan_update(
    workload: Workload,
    latest: ChannelResult | None,
    now: datetime,
    image_problem: ImageProblem,
    *,
    failure: Failure | None = None,
) -> Decision:
    """Return the next step for a workload.

    `latest` is None until Builder has been queried. `image_problem` is called only if nothing else prevents a rollout.
    `failure` says how the service of a pod with the current release fails.
    """
    follower, stored = workload.follows, workload.record
    latest_tag = latest.tag if isinstance(latest, Release) else ""
    record = replace(stored, followed=stored.followed or "", latest=latest_tag or stored.latest)

    # Leave the workload alone if it is invalid, pinned or paused, or if another client has changed its image.
    if not isinstance(follower, Follower):
        return _keep_image(FollowState.INVALID, record, follower)
    if follower.pinned_reason:
        record = replace(record, followed="", changed="", previous="", completed="")
        return _keep_image(FollowState.PINNED, record, follower.pinned_reason)
    if workload.paused:
        return _keep_image(FollowState.PAUSED, record)

    current_tag = ImageReference.parse(follower.image).tag
    if record.followed not in ("", label_value(current_tag)):
        if current_tag != latest_tag:
            return _keep_image(FollowState.CHANGED, replace(record, changed=current_tag), resume_instructions(workload))
        record = replace(record, before="", failed="", previous="", completed="")
    record = replace(record, followed=label_value(current_tag), changed="")

    if rollback := _plan_rollback(follower, workload.rollout.stage, record, latest_tag, failure, now):
        return rollback
    if workload.rollout.stage is RolloutStage.RUNNING:
        return Decision(FollowState.UPDATING, stored)
    record = _after_rollout(record, now)
    unknown = Decision(
        FollowState.UNKNOWN, replace(stored, before="", previous=record.previous, completed=record.completed)
    )

    # Start a rollout if the channel has another release, the window is open, and the image exists.
    if latest is None or (isinstance(latest, QueryFailure) and record.state in _STATES_FROM_BUILDER):
        return unknown
    if isinstance(latest, QueryFailure):
        return _keep_image(FollowState.UNKNOWN, record, latest.reason)
    if isinstance(latest, str):
        return _keep_image(FollowState.NO_RELEASE, replace(record, latest=""), latest)
    if latest_tag == current_tag:
        return _keep_image(FollowState.CURRENT, replace(record, failed=""))
    if latest_tag == record.failed:
        return _keep_image(FollowState.HELD, record, resume_instructions(workload))
    if follower.window and not _is_open(follower.window, now):
        return _keep_image(FollowState.WAITING, record, follower.data_format_note(latest))
    problem = image_problem(follower, latest)
    if problem is None:
        return unknown
    if isinstance(problem, ImageBuilding):
        return _keep_image(FollowState.BUILDING, record, problem.message)
    if problem:
        return _keep_image(FollowState.NO_IMAGE, record, problem)
    message = "; ".join(
        filter(None, (f"the channel {follower.channel} has {latest_tag}", follower.data_format_note(latest)))
    )
    return _roll_out(follower, latest_tag, FollowRecord(before=current_tag, latest=latest_tag, message=message))


def _plan_rollback(
    follower: Follower,
    stage: RolloutStage,
    record: FollowRecord,
    latest_tag: str,
    failure: Failure | None,
    now: datetime,
) -> Decision | None:
    """Roll back if the last rollout has failed, or if its release was demoted in the meantime."""
    tag = ImageReference.parse(follower.image).tag
    fallback = record.before or (record.previous if _on_probation(record, now) else "")
    if fallback and (failure or (record.before and stage is RolloutStage.STALLED)):
        message = f"the service of {tag} {failure.value}" if failure else f"the rollout of {tag} did not complete"
        return _roll_out(follower, fallback, FollowRecord(failed=tag, latest=record.latest, message=message))
    if record.before and latest_tag == record.before:
        message = f"the channel went back to {latest_tag}"
        return _roll_out(follower, latest_tag, FollowRecord(latest=record.latest, message=message))
    return None


def _after_rollout(record: FollowRecord, now: datetime) -> FollowRecord:
    """Start the probation of a release whose rollout has just completed, or end one that is over."""
    if record.before:
        return replace(record, before="", previous=record.before, completed=now.isoformat(timespec="seconds"))
    return record if _on_probation(record, now) else replace(record, previous="", completed="")


def _on_probation(record: FollowRecord, now: datetime) -> bool:
    try:
        return abs(now - datetime.fromisoformat(record.completed)) < PROBATION
    except TypeError, ValueError:  # The timestamp is missing or was edited.
        return False


def _is_open(window: Window, now: datetime) -> bool:
    local = now.astimezone(UTC if window.zone == "UTC" else ZoneInfo(window.zone))
    return window.contains(local.weekday(), local.hour * 60 + local.minute)


def _keep_image(state: FollowState, record: FollowRecord, message: str = "") -> Decision:
    return Decision(state, replace(record, state=state.code, message=message))


def _roll_out(follower: Follower, tag: str, record: FollowRecord) -> Decision:
    record = replace(record, followed=label_value(tag), state=FollowState.UPDATING.code)
    return Decision(FollowState.UPDATING, record, ImageReference.parse(follower.image).with_tag(tag))


def resume_instructions(workload: Workload) -> str:
    """Return a sentence with the command that makes a workload follow its channel again."""
    name = f"{workload.kind.lower()}/{workload.name}"
    return "To follow the channel again: " + command("kubectl -n {} label {} {}-", workload.namespace, name, FOLLOWED)
