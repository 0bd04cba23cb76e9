"""Decide whether the Supervisor in a workload's image supports `habitat.sh/restart-delay`.

An older Supervisor exits because of the flags, and `new` does not read the image. So the annotation is set only if
neither `habitat-webhook image` nor `hab pkg export container` would put such a Supervisor into an image of that name.
"""

from contextlib import suppress

from webhook.common.objects.image_reference import ImageReference
from webhook.packages.images.habitat.builder_client import BuilderError
from webhook.packages.images.habitat.description import Description
from webhook.packages.images.habitat.errors import PackageError
from webhook.packages.images.habitat.release import Package
from webhook.packages.images.habitat.sources import Sources
from webhook.packages.images.habitat.supervisors import SUPERVISORS

RESTART_DELAY_SECONDS = 10
"""The controller needs up to 5 seconds to notice a crash, and must appoint another leader in the remaining time."""

RESTART_DELAY_VERSION = "1.6.491"
"""The first Supervisor with the flags (testbed/supervisor.md#services)."""

_FIRST_SAFE_RELEASE = "20230101000000"
"""That version is from April 2022. An image of an older package may have been exported before it was in use."""


def restart_delay_obstacle(description: Description, image: str, sources: Sources) -> str:
    """Return why the image may have a Supervisor that is too old, or "" if it has a recent one."""
    if ImageReference.parse(image).tag != description.release.tag:
        return "the tag of the image does not show how it was built"
    if description.release.number < _FIRST_SAFE_RELEASE:
        return "the package is old enough to have been exported with an older one"
    oldest = SUPERVISORS["1.6"]
    # Without this package, `image` uses Supervisor 2 or fails. If the lookup has failed and the Supervisor is too old,
    # the first new pod exits before it starts the service, which stops the rollout and touches no data.
    with suppress(PackageError, BuilderError):
        supervisor = sources.latest(Package(oldest.origin, "hab-sup"), *oldest.channels)
        if _version_numbers(supervisor.version) < _version_numbers(RESTART_DELAY_VERSION):
            return f"`habitat-webhook image` may use {supervisor}"
    return ""


def _version_numbers(version: str) -> list[int]:
    return [int(part) for part in version.partition("-")[0].split(".") if part.isdecimal()]
