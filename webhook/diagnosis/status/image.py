"""Explain the problems that come from a pod's image, into which the webhook cannot look."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import dataclass
from typing import Any

from webhook.common.findings.pod_causes import Cause
from webhook.common.objects.raw import mapping, sequence, string
from webhook.diagnosis.status.causes import UnreadyReason
from webhook.diagnosis.status.service_log import printable
from webhook.inject import image_files
from webhook.inject.annotations.wrapper import ENTRYPOINT
from webhook.inject.filesystem import SERVICE_USER, identity_of
from webhook.inject.launch_script import needed_shell
from webhook.inject.record import Record

_SHOW_SHELL = f"set command: [{ENTRYPOINT}], which shows that the image has a shell"
_REPLACE = "replace the pod, if an earlier version has injected it"

Fields = Mapping[str, Any]


@dataclass(frozen=True, slots=True)
class ImageAdvice:
    """What to tell the owner of a pod about its image. Each text is empty if it does not apply."""

    hidden_files: str = ""
    """Which files of the image the service cannot see, and the cure."""

    if_not_writable: str = ""
    """The likely cause of a folder that is not writable, and the cure."""


def read_image_advice(pod: Fields, container: Fields, injection: Record) -> ImageAdvice:
    """Return the advice for the Supervisor's container of a pod, as the API server sends it."""
    spec = mapping(pod, "spec")
    identity, is_limited = identity_of(spec, container), image_files.storage_limit(spec, "") is not None
    volumes = injection.added.get("volumes", ())
    has_copy = image_files.CONTAINER in injection.added.get("initContainers", ())
    has_shell = has_copy or needed_shell(container, ()) is not None
    cure = _REPLACE if has_shell else _SHOW_SHELL
    hidden = not_writable = ""
    if paths := _not_copied(pod):
        size = "raise the limit on storage to ten times their size"
        user = f"let the pod's user read them, for example with supplementalGroups: [{SERVICE_USER}]"
        hidden = f"files of the image were not copied from {paths}; to get them, "
        hidden += f"{size}, or {user}" if is_limited else f"{user}, or {size}"
    elif not has_copy and ("habitat-svc" in volumes or "habitat-service" in volumes):
        hidden = f"emptyDirs hide any files that the image has below /hab/svc or /hab/sup; to get a copy, {cure}"
    if identity.user is None:
        not_writable = "if the image sets USER, repeat it in runAsUser and runAsGroup"
    elif not identity.root and "habitat-svc" not in volumes:
        not_writable = f"an install hook or a Dockerfile may have left it to root: {cure}"
        if has_shell or is_limited:
            not_writable += f"; with a limit on storage, set runAsGroup: {SERVICE_USER}"
    return ImageAdvice(hidden, not_writable)


def _not_copied(pod: Fields) -> str:
    """Return the paths that the init container has reported, ready for printing."""
    for status in sequence(mapping(pod, "status"), "initContainerStatuses"):
        message = string(mapping(mapping(status, "state"), "terminated"), "message")
        if status.get("name") == image_files.CONTAINER and message.startswith(image_files.NOT_COPIED):
            return printable([message.removeprefix(image_files.NOT_COPIED).strip()])[0]
    return ""


def explain_image(reason: UnreadyReason, advice: ImageAdvice, expected: str, logged: Collection[str]) -> UnreadyReason:
    """Return a more specific reason if the image may be the cause.

    `expected` is the service group of the pod's labels, and `logged` has those that its log names.
    """
    if reason.cause is Cause.NOT_WRITABLE and advice.if_not_writable:
        return UnreadyReason(reason.cause, f"{reason.message}; {advice.if_not_writable}")
    prefix = expected.partition(".")[0] + "."
    other = next((group for group in sorted(logged) if group.startswith(prefix)), None)
    if other and expected.partition("@")[0] not in logged and reason.cause in (Cause.NOT_READY, Cause.NO_QUORUM):
        cure = f"set habitat.sh/group: {other.removeprefix(prefix)}"
        return UnreadyReason(Cause.OTHER_GROUP, f"the service runs as {other} instead of {expected}; {cure}")
    return reason
