"""Recognize an image that was built for another architecture than its node has."""

import re
from collections.abc import Iterable, Sequence

from webhook.common.findings.links import DOCS_URL

ARCHITECTURE_LINK = f"{DOCS_URL}/install.md#nodes-of-several-architectures"
ARCHITECTURE_ADVICE = (
    "The image is built for another architecture than the pod's node has, or it starts a script without a #! line. "
    f"For an amd64 image on another node, add nodeSelector: {{kubernetes.io/arch: amd64}} to the pod template, which "
    f"replaces all its pods. See {ARCHITECTURE_LINK}"
)

_NOT_EXECUTABLE = re.compile(r"exec .{1,300}: exec format error", re.IGNORECASE)
"""The only output of a container whose program the container runtime could not start."""
_NO_IMAGE = "no match for platform in manifest"
"""What containerd says about a pull."""


def shows_wrong_architecture(output: Sequence[str], messages: Iterable[str]) -> bool:
    """Return whether a container's output, or a message of the kubelet, suggests that the node cannot run the image."""
    is_unstarted = len(output) == 1 and _NOT_EXECUTABLE.match(output[0])
    return bool(is_unstarted) or any(_NO_IMAGE in message for message in messages)
