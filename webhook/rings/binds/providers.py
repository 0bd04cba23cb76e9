"""List the live members of each service group, with the rumors that announce them."""

from collections.abc import Iterable, Mapping, Sequence
from typing import NamedTuple

from webhook.rings.binds.views import Views
from webhook.rings.gossip.rumors import ServiceRumor
from webhook.rings.observation.supervisors import LiveSupervisor, oldest_first


class Provider(NamedTuple):
    """A live Supervisor, and the rumor with which it announces its service."""

    supervisor: LiveSupervisor
    rumor: ServiceRumor


Providers = Mapping[str, Sequence[Provider]]
"""The providers of each service group, the newest first."""


def providers_by_group(supervisors: Iterable[LiveSupervisor], views: Views) -> Providers:
    """Return the Supervisors whose rumors are known. The newest are the last that a rollout replaces."""
    groups: dict[str, list[Provider]] = {}
    for supervisor in sorted(supervisors, key=oldest_first, reverse=True):
        if (rumor := views.announcement(supervisor)) and rumor.exports:
            groups.setdefault(rumor.group, []).append(Provider(supervisor, rumor))
    return groups
