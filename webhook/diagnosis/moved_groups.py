"""Recognize a pod with data whose replacement would be in another group, because a default or a policy has changed.

No admission review warns about that, since the workload itself is not edited.
"""

from collections.abc import Mapping
from itertools import pairwise
from typing import Any

from webhook.common.objects.raw import containers_of, sequence
from webhook.rings.core.pod_parser import ring_pod
from webhook.rings.core.pods import RingPod


def moving_options(pod: Mapping[str, Any], new_pod: Mapping[str, Any]) -> list[str]:
    """Return the options that keep the replacement of a pod from copying its data, if either is in a leader group."""
    old, new = ring_pod(pod), ring_pod(new_pod)
    if not old.keeps_data or not (old.has_leader_topology or new.has_leader_topology):
        return []
    before, after = _membership(old, pod), _membership(new, new_pod)
    if old.ring != new.ring:  # Another ring has another key.
        del before["ring-key"]
    return [option for option, value in before.items() if value != after[option]]


def _membership(member: RingPod, pod: Mapping[str, Any]) -> dict[str, object]:
    """Return what the members of a group have in common, by the option that sets it."""
    args = (str(arg) for container in containers_of(pod) for arg in sequence(container, "args"))
    words = [word for arg in args for word in arg.split("=", 1)]
    return {
        "ring": member.ring,
        "ring-key": member.key.secret,
        "group": member.service_group,
        "org": [value for flag, value in pairwise(words) if flag == "--org"],
        "topology": member.has_leader_topology,
    }
