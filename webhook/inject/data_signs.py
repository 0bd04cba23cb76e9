"""Decide whether a restart of its container may cost a service data. In doubt, it may."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any

from webhook.common.objects.volumes import data_folder, has_persistent_mount, mount_containing
from webhook.inject.annotations.spec import SupervisorSpec

_DATABASE = re.compile(r"(?:consul|elasticsearch|etcd|mysql|postgresql|postgresql-with-ext|rabbitmq|redis)[0-9]*")
"""The services in webhook/common/plans that keep data. The engine reads no files, so a test compares the two."""


def may_have_data(pod: Mapping[str, Any], container: Mapping[str, Any], spec: SupervisorSpec) -> bool:
    """Return whether a pod declares data, has a volume for it, or runs a service that is known to keep some."""
    options = spec.options
    if options.stateless is not None:
        return not options.stateless
    if options.topology == "leader" or options.resolve_members == "true" or options.data_volume or options.data_claim:
        return True
    if _DATABASE.fullmatch(spec.service):
        return True
    at_folder = mount_containing(container, data_folder(spec.service))
    return (bool(at_folder) and not at_folder.get("readOnly")) or has_persistent_mount(pod, container)
