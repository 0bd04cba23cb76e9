"""Recognize a pod with data whose replacement would be in another group, because a default or a policy has changed.

No admission review warns about that, since the workload itself is not edited.
"""

from __future__ import annotations

from collections.abc import Mapping
from itertools import pairwise
from typing import Any

from webhook.common.objects.raw import containers_of, sequence
from webhook.rings.core.pod_parser import ring_pod


def would_move(pod: Mapping[str, Any], new_pod: Mapping[str, Any]) -> bool:
    """Return whether a pod has data in a leader group, or would join one, that its replacement cannot copy."""
    old, new = ring_pod(pod), ring_pod(new_pod)
    if not old.keeps_data or not (old.has_leader_topology or new.has_leader_topology):
        return False
    return (old.identity, old.key.secret, _orgs(pod)) != (new.identity, new.key.secret, _orgs(new_pod))


def _orgs(pod: Mapping[str, Any]) -> list[str]:
    args = (str(arg) for container in containers_of(pod) for arg in sequence(container, "args"))
    words = [word for arg in args for word in arg.split("=", 1)]
    return [value for flag, value in pairwise(words) if flag == "--org"]
