"""Write the step of the launch script that makes a restarted container a new member of its ring.

The step has three forms, whose comments have the reasons: `launch-new-member.sh`, `launch-rejoin.sh`, and
`launch-keep-applied.sh` in `scripts`.
"""

from collections.abc import Mapping
from functools import cache
from typing import Any

from webhook.common.findings.pod_warnings import PodWarning
from webhook.common.objects.raw import mapping, sequence
from webhook.common.objects.volumes import mount_containing
from webhook.inject import filesystem
from webhook.inject.annotations.options import Options
from webhook.inject.annotations.problems import ProblemCollector
from webhook.inject.scripts import Script
from webhook.inject.volumes import Storage, mounts_by_path

_FOLDER = "/hab/sup/default"
_MEMBER_ID = f"{_FOLDER}/MEMBER_ID"

WAIT_SECONDS, POLL_SECONDS = 5, 0.25
"""A restarted member waits this long for a controller, which usually reacts before the container has started."""
SAVE_SECONDS = 5

NEW_MEMBER = Script("launch-new-member.sh").render()
_REJOIN = Script("launch-rejoin.sh")
_UNPROTECTED = "a member that restarts while no controller runs can erase the data"
"""Pods carry this text, so it does not follow the wording of the warning, whose change would make them out of date."""
_KEEP_APPLIED, _LINK = Script("launch-keep-applied.sh"), Script("launch-rejoin-link.sh")


@cache
def rejoin(labels_path: str, *, on_volume: bool) -> str:
    """Return the step for a leader group with data. In other groups, its low id would become `first` in all binds."""
    return _REJOIN.render(
        labels=labels_path,
        link="" if on_volume else _LINK.render(unprotected=_UNPROTECTED).rstrip(),
        tries=round(WAIT_SECONDS / POLL_SECONDS),
        poll_seconds=POLL_SECONDS,
        save_seconds=SAVE_SECONDS,
    )


@cache
def keep_applied(*, on_volume: bool) -> str:
    """Return the step for a pod that waits for its ring."""
    link = "" if on_volume else _LINK.render(unprotected="a restart can lose the applied configuration").rstrip()
    return _KEEP_APPLIED.render(link=link, save_seconds=SAVE_SECONDS)


def has_own_shared_memory(container: Mapping[str, Any], pod_spec: Mapping[str, Any]) -> bool:
    """Return whether /dev/shm belongs to this pod alone, and is empty after a reboot."""
    if not (mount := mount_containing(container, "/dev/shm")):  # noqa: S108 - a path in the container
        return not pod_spec.get("hostIPC")
    volumes = (volume for volume in sequence(pod_spec, "volumes") if volume.get("name") == mount.get("name"))
    return any(mapping(volume, "emptyDir").get("medium") == "Memory" for volume in volumes)


def report_shared_memory(collector: ProblemCollector) -> str:
    """Warn that a member cannot rejoin, and return the step that repeats this in its log."""
    collector.advise(PodWarning.RESTART_UNPROTECTED)
    return f"echo 'habitat.sh: {_UNPROTECTED}: mount a Memory emptyDir at /dev/shm'\n"


def must_discard(options: Options, pod_spec: Mapping[str, Any], storage: Storage) -> bool:
    """Return whether a volume would give the next Supervisor a state that it must not load.

    A volume that outlives the pod was mounted to keep the state, such as the result of `hab config apply`. That choice
    is respected unless it endangers the data of a leader group.
    """
    volume = filesystem.writable_volume(_MEMBER_ID, pod_spec, storage)
    return volume is not None and ("emptyDir" in volume or options.topology == "leader")


def is_on_volume(container: Mapping[str, Any], pod_spec: Mapping[str, Any]) -> bool:
    """Return whether the saved state of an injected container outlives it."""
    return filesystem.writable_volume(_MEMBER_ID, pod_spec, Storage(mounts_by_path(container))) is not None
