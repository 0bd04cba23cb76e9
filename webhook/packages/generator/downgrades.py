"""Warn about a manifest whose release is older than that of the running workload."""

import re
from collections.abc import Iterator

from webhook.common.commands import command
from webhook.common.objects.image_reference import ImageReference, release_number
from webhook.common.objects.raw import string
from webhook.packages.generator.existing import StoredWorkload
from webhook.packages.generator.model import (
    WorkloadOptions,
)
from webhook.packages.images.habitat.release import release_sort_key

_VERSION = re.compile(r"v?([0-9]{1,9}(?:\.[0-9]{1,9})+)")
"""The start of a tag such as 13.20-alpine. A single number may be that of a build."""


def downgrade_warnings(workload: WorkloadOptions, running: StoredWorkload) -> Iterator[str]:
    image = string(running.container, "image")
    before, after = ImageReference.parse(image).tag, ImageReference.parse(workload.image).tag
    if _is_older(after, before):
        yield (
            f"the manifest takes {workload.name} back from {before} to the older {after}, which may not read the data "
            f"of the newer one. To keep the running release, use {command('--image {}', image)} in place of your "
            "--image and --repository"
        )


def _is_older(tag: str, other: str) -> bool:
    if release_number(tag) and release_number(other):
        return release_sort_key(tag) < release_sort_key(other)
    ours, theirs = _version(tag), _version(other)
    return ours[: len(theirs)] < theirs[: len(ours)]  # The tag 2.4 may stand for 2.4.1.


def _version(tag: str) -> list[int]:
    match = _VERSION.match(tag)
    return [int(number) for number in match[1].split(".")] if match else []
