"""The cached form of a workload that follows a channel, and the patch that updates it."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from webhook.common.names.keys import FOLLOW_STATUS, FOLLOWED
from webhook.common.objects.image_reference import ImageReference
from webhook.common.objects.raw import mapping
from webhook.common.objects.rollout import Rollout, parse_rollout
from webhook.inject.annotations.options import FOLLOW
from webhook.inject.workloads import KubeObject, json_pointer
from webhook.packages.images.follow import CannotFollowError, Follower, read_follower
from webhook.packages.images.follow_record import FollowRecord
from webhook.rings.core.pods import RingPod

_MAX_LABEL_LENGTH = 63
_LABEL_PATH = "/metadata/labels/" + FOLLOWED.replace("/", "~1")
_STATUS_PATH = "/metadata/annotations/" + FOLLOW_STATUS.replace("/", "~1")


def label_value(tag: str) -> str:
    """Return a tag as a label value. A long tag loses its beginning, because the release at its end is unique."""
    return tag[-_MAX_LABEL_LENGTH:].lstrip("-_.")


@dataclass(frozen=True, slots=True)
class Workload:
    """A workload with the annotation `habitat.sh/follow`."""

    kind: str
    namespace: str
    name: str
    uid: str
    follows: Follower | str
    """The package and channel that the workload follows, or the reason why it cannot follow one."""

    record: FollowRecord
    status: str | None
    """The raw value of the status annotation, or None if there is none."""

    has_labels: bool
    paused: bool
    rollout: Rollout

    @property
    def display_name(self) -> str:
        return f"{self.kind}/{self.name}"

    @property
    def path(self) -> str:
        return f"/apis/apps/v1/namespaces/{self.namespace}/{self.kind.lower()}s/{self.name}"

    @property
    def reference(self) -> Mapping[str, str]:
        """The object reference for Events."""
        identity = {"namespace": self.namespace, "name": self.name, "uid": self.uid}
        return {"apiVersion": "apps/v1", "kind": self.kind, **identity}

    def runs_current_release(self, pod: RingPod) -> bool:
        """Return whether a pod is one of this workload's, and has the release of its pod template.

        Only the tags are compared, because another webhook may change the registry of a pod's image or add a digest.
        """
        if pod.terminating_or_finished or pod.namespace != self.namespace or not pod.belongs_to(self.kind, self.name):
            return False
        return (
            isinstance(self.follows, Follower)
            and ImageReference.parse(pod.image).tag == ImageReference.parse(self.follows.image).tag
        )

    def patch(self, record: FollowRecord, image: str = "") -> list[dict[str, Any]]:
        """Return a JSON Patch that writes the record, and the image unless it is "".

        The patch fails if any value that it replaces has changed in the meantime.
        """
        operations = [_test_operation("/metadata/uid", self.uid)]
        if isinstance(self.follows, Follower):
            for path in map(json_pointer, self.follows.image_paths):
                operations.append(_test_operation(path, self.follows.image))
                operations += [{"op": "replace", "path": path, "value": image}] if image else []
        if self.has_labels:
            operations += _compare_and_set(_LABEL_PATH, self.record.followed, record.followed)
        else:
            operations += _compare_and_set("/metadata/labels", None, {FOLLOWED: record.followed})
        return operations + _compare_and_set(_STATUS_PATH, self.status, record.text)


def parse_workload(raw: Mapping[str, Any], kind: str) -> Workload | None:
    """Return the cached form of an object, or None if it follows no channel."""
    metadata = raw["metadata"]
    annotations = mapping(metadata, "annotations")
    if not annotations.get(FOLLOW.key) or "deletionTimestamp" in metadata:
        return None
    record = FollowRecord.read(metadata)
    follows: Follower | str | None
    try:
        follows = read_follower(KubeObject(raw, (), "apps/v1", kind))
    except CannotFollowError as error:
        follows = str(error)
    if follows is None:
        return None
    return Workload(
        kind=kind,
        namespace=metadata["namespace"],
        name=metadata["name"],
        uid=metadata["uid"],
        follows=follows,
        record=record,
        status=annotations.get(FOLLOW_STATUS),
        has_labels="labels" in metadata,
        paused=mapping(raw, "spec").get("paused") is True,
        rollout=parse_rollout(kind, raw, trust_conditions=not record.before),
    )


def _test_operation(path: str, value: Any) -> dict[str, Any]:
    """Return a JSON Patch `test`. A value of None asserts that the path does not exist."""
    return {"op": "test", "path": path, "value": value}


def _compare_and_set(path: str, old: Any, new: Any) -> list[dict[str, Any]]:
    return [_test_operation(path, old), {"op": "add", "path": path, "value": new}]
