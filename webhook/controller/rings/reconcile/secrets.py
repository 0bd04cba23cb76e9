"""Keep Secrets in existence, without permission to read them. A dry run of the creation shows whether one exists."""

from __future__ import annotations

import math
import time
from collections.abc import Callable, Mapping
from functools import partial

from webhook.controller.rings.metrics import Result
from webhook.controller.rings.reconcile.context import RingContext
from webhook.controller.rings.reconcile.steps import Steps
from webhook.kube.client import ApiError
from webhook.rings.service import Object

_RINGS_PER_CHECK_INTERVAL = 100
"""Each check is a request to the API server, so with more rings than this they are checked less often."""


def interval(context: RingContext, rings: int) -> float:
    """Return the seconds between two checks of a Secret, if this many rings have one."""
    return context.settings.key_check * max(1.0, rings / _RINGS_PER_CHECK_INTERVAL)


def run_due(
    subject: str, checks: Mapping[str, Callable[[], None]], checked: dict[str, float], seconds: float, steps: Steps
) -> None:
    """Run the check of each namespace every `seconds`, as a step of its own. `checked` gets the times of success."""
    for namespace, check in checks.items():
        remaining = checked.get(namespace, -math.inf) + seconds - time.monotonic()
        if remaining > 0:
            steps.requeue_delays.append(remaining)
        elif steps.run(f"{subject} in {namespace}", check):
            checked[namespace] = time.monotonic()
            steps.requeue_delays.append(seconds)


def exists(context: RingContext, secret: Object) -> bool:
    """Return whether a Secret of this name exists. Raise ApiError or NotLeadingError."""
    context.check_leading()
    collection = path(secret["metadata"]["namespace"])
    return not _create_if_absent(lambda: context.client.create(collection, secret, dry_run=True))


def create(context: RingContext, secret: Object) -> bool:
    """Create a Secret, and return False if it already exists. Raise ApiError or NotLeadingError."""
    request = partial(context.client.create, path(secret["metadata"]["namespace"]), secret)
    return _create_if_absent(lambda: context.write("secret", request, _write_result))


def path(namespace: str) -> str:
    return f"/api/v1/namespaces/{namespace}/secrets"


def _write_result(error: ApiError) -> Result:
    return "conflict" if error.reason == "AlreadyExists" else "error"


def _create_if_absent(request: Callable[[], object]) -> bool:
    try:
        request()
    except ApiError as error:
        if error.reason != "AlreadyExists":
            raise
        return False
    return True
