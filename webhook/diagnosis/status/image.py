"""Explain the problems that come from a pod's image, into which the webhook cannot look."""

from collections.abc import Collection, Mapping
from dataclasses import dataclass
from typing import Any

from webhook.common.findings.pod_causes import Cause
from webhook.common.names.keys import SERVICE_USER
from webhook.common.objects.raw import mapping, sequence, string
from webhook.diagnosis.status.causes import UnreadyReason
from webhook.diagnosis.status.service_log import printable
from webhook.inject import image_files
from webhook.inject.filesystem import identity_of
from webhook.inject.record import InjectionRecord
from webhook.inject.shell import SHOW_SHELL, find_shell

_REPLACE = "replace the pod, if an earlier version has injected it"
_RAISE_LIMIT = "raise the limit on storage to four times their size"
_NO_SHELL = (
    "it needs /bin/sh; add that to the image, or set command: [hab, sup, run, ORIGIN/NAME] with "
    "habitat.sh/entrypoint: custom and habitat.sh/gateway-auth: none, which leaves the gateway open"
)

Fields = Mapping[str, Any]


@dataclass(frozen=True, slots=True)
class ImageAdvice:
    """What to tell the owner of a pod about its image. Each text is empty if it does not apply."""

    hidden_files: str = ""
    """Which files of the image the service cannot see, and the cure."""

    if_not_writable: str = ""
    """The likely cause of a folder that is not writable, and the cure."""


def read_image_advice(pod: Fields, container: Fields, injection: InjectionRecord) -> ImageAdvice:
    """Return the advice for the Supervisor's container of a pod, as the API server sends it."""
    identity, volumes = identity_of(mapping(pod, "spec"), container), injection.added.get("volumes", ())
    has_copy = image_files.CONTAINER in injection.added.get("initContainers", ())
    cure = _REPLACE if find_shell(container).path else SHOW_SHELL
    statuses = sequence(mapping(pod, "status"), "initContainerStatuses")
    copier: Fields = next((status for status in statuses if status.get("name") == image_files.CONTAINER), {})
    hidden, not_writable = _describe_report(mapping(mapping(copier, "state"), "terminated")), ""
    if not has_copy and ("habitat-svc" in volumes or "habitat-service" in volumes):
        hidden = "emptyDirs hide any files that the image has below /hab/svc or /hab/sup, and keep the sockets of a "
        hidden += f"restarted container; {cure}"
    if identity.user is None:
        not_writable = "if the image sets USER, repeat it in runAsUser and runAsGroup"
    elif not identity.root and "habitat-svc" not in volumes:
        not_writable = f"an install hook or a Dockerfile may have left it to root: {cure}"
    return ImageAdvice(hidden, not_writable)


def explain_failed_copy(run: Fields) -> str:
    """Return why a run of the init container has failed, and the cure. `run` is its `terminated` state."""
    if string(run, "message").startswith(image_files.FAILED):
        return f"{printable([run['message']])[0]}; free space on its disk"
    # A script that has run leaves a message.
    return _describe_report(run) or ("" if run.get("reason") == "OOMKilled" else _NO_SHELL)


def _describe_report(run: Fields) -> str:
    """Return which files the init container has left out, and how to get them."""
    message = string(run, "message")
    paths = printable([message.partition(":")[2].strip()])[0]
    if message.startswith(image_files.TOO_LARGE):
        return f"files of the image are too large to be copied from {paths}; {_RAISE_LIMIT}"
    if message.startswith(image_files.NOT_COPIED):
        cure = f"let the pod's user read them, for example with supplementalGroups: [{SERVICE_USER}]"
        return f"files of the image were not copied from {paths}; to get them, {cure}"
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
