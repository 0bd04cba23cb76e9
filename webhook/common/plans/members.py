"""Define the variables that tell a service the members of its own cluster."""

import re
from collections.abc import Mapping
from typing import Any

from webhook.common.objects.raw import objects, string

SIZE_VARIABLE, MEMBERS_VARIABLE = "CLUSTER_SIZE", "CLUSTER_MEMBERS"


def cluster_size(container: Mapping[str, Any]) -> int:
    """Return the number of members that a container's variables list, or 0 if they list none."""
    size = next(
        (string(entry, "value") for entry in objects(container, "env") if entry.get("name") == SIZE_VARIABLE), ""
    )
    return int(size) if re.fullmatch("[0-9]{1,4}", size) else 0
