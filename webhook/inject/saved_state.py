"""Write the step of the launch script that makes a restarted container a new member of its ring.

If /hab/sup is a volume, the next Supervisor of a pod loads the member id and the elections of the last one
(testbed/supervisor.md#saved-state). A former leader then resumes its role before any controller can intervene, with
whatever data its service had saved, and its followers copy that. Without such a volume it is a new member, which has
to wait for an election. The step removes that difference. It keeps the specs of the services.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from webhook.inject import filesystem
from webhook.inject.annotations.options import Options
from webhook.inject.scripts import Script
from webhook.inject.volumes import Storage, mounts_by_path

_FOLDER = "/hab/sup/default"
_MEMBER_ID = f"{_FOLDER}/MEMBER_ID"

_STEP = Script("launch-new-member.sh")
_LOW_ID = Script("launch-low-id.sh").render()


def step(options: Options) -> str:
    """Return the lines that discard the saved state.

    Only the members of a leader group get a low id. In other groups, it would make them `first` in all binds.
    """
    return _STEP.render(low_id=_LOW_ID if options.topology == "leader" else "")


def is_in(script: str) -> bool:
    """Return whether a launch script of any release has this step."""
    return "rm -f MEMBER_ID " in script


def must_discard(options: Options, container: Mapping[str, Any], pod_spec: Mapping[str, Any], storage: Storage) -> bool:
    """Return whether a container needs the step.

    A volume that outlives the pod was mounted to keep the state, such as the result of `hab config apply`. That choice
    is respected unless it endangers the data of a leader group.
    """
    volume = filesystem.writable_volume(_MEMBER_ID, container, pod_spec, storage)
    return volume is not None and ("emptyDir" in volume or options.topology == "leader")


def is_on_volume(container: Mapping[str, Any], pod_spec: Mapping[str, Any]) -> bool:
    """Return whether the saved state of an injected container outlives it."""
    return filesystem.writable_volume(_MEMBER_ID, container, pod_spec, Storage(mounts_by_path(container))) is not None
