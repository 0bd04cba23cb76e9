"""Decide whether a restart of its container may cost a service data. In doubt, it may."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from webhook.common.objects.volumes import data_folder, has_persistent_mount, mount_containing
from webhook.inject.annotations.spec import SupervisorSpec

DATABASES = ("consul", "elasticsearch", "etcd", "mysql", "postgresql", "rabbitmq", "redis")
"""The services in webhook/common/plans that keep data, without their versions. The engine reads no files."""


def may_have_data(pod: Mapping[str, Any], container: Mapping[str, Any], spec: SupervisorSpec) -> bool:
    """Return whether a pod declares data, has a volume for it, or runs a service that is known to keep some."""
    options = spec.options
    if options.stateless is not None:
        return not options.stateless
    if options.topology == "leader" or options.resolve_members == "true" or options.data_volume or options.data_claim:
        return True
    if spec.service.rstrip("0123456789") in DATABASES:
        return True
    at_folder = mount_containing(container, data_folder(spec.service))
    return (bool(at_folder) and not at_folder.get("readOnly")) or has_persistent_mount(pod, container)
