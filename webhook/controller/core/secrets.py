"""Keep Secrets in existence, without permission to read them. A dry run of the creation shows whether one exists."""

import base64
import math
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, replace
from functools import partial

from webhook.common.findings.writes import Write
from webhook.common.kube.client import ApiError
from webhook.common.names.rings import Ring
from webhook.controller.core.context import RingContext
from webhook.controller.core.metrics import Result
from webhook.controller.core.reconciliation import PostponedError, Reconciliation
from webhook.controller.core.services import ServiceReconciler
from webhook.rings.core.pods import RingPod
from webhook.rings.core.service import Object

_RINGS_PER_CHECK_INTERVAL = 100
"""Each check is a request to the API server, so with more rings than this they are checked less often."""

_MIN_SECRET_LINE = 16
"""Shorter lines of a value, such as the header of a ring key, are not secret."""


@dataclass(slots=True)
class Check:
    """What one attempt has learned about a Secret."""

    is_needed: bool = False
    """Whether a refusal certainly does harm. A full quota also refuses the dry run of a Secret that exists."""


@contextmanager
def reporting_refusal(
    services: ServiceReconciler, ring: Ring, write: Write, name: str, pods: Sequence[RingPod]
) -> Iterator[Check]:
    """Report it if the API server refuses a request in the block. `name` is "namespace/name", and `pods` use it.

    A Secret that cannot be checked counts as missing only if no pod has started, and a kubelet misses something.
    Otherwise nothing is wrong, so this raises PostponedError instead of the ApiError.
    """
    check, refusals = Check(), services.context.refusals
    try:
        yield check
    except ApiError as error:
        if not error.refused:
            raise
        targets = services.refusal_targets(ring, pods)
        is_missed = any(pod.lacks_reference for pod in pods) and not any(pod.has_started for pod in pods)
        if check.is_needed or is_missed:
            note = f"The API server refuses to create the Secret {name}: {error.message}"
            refusals.report(ring, write, name, targets, note)
            raise
        note = f"The API server refuses the dry run that checks for the Secret {name}: {error.message}"
        refusals.report_unverified(write, targets, note)
        raise PostponedError from error
    refusals.end(ring, write, name)


def interval(context: RingContext, rings: int) -> float:
    """Return the seconds between two checks of a Secret, if this many rings have one."""
    return context.settings.key_check * max(1.0, rings / _RINGS_PER_CHECK_INTERVAL)


def run_due(
    subject: str,
    checks: Mapping[str, Callable[[], None]],
    checked: dict[str, float],
    seconds: float,
    run: Reconciliation,
) -> None:
    """Run the check of each namespace every `seconds`, as its own attempt. `checked` gets the times of success."""
    for namespace, check in checks.items():
        remaining = checked.get(namespace, -math.inf) + seconds - time.monotonic()
        if remaining > 0:
            run.requeue_delays.append(remaining)
        elif run.attempt(f"{subject} in {namespace}", check):
            checked[namespace] = time.monotonic()
            run.requeue_delays.append(seconds)


def exists(context: RingContext, secret: Object) -> bool:
    """Return whether a Secret of this name exists. Pass no secret value. Raise ApiError or NotLeadingError."""
    context.check_leading()
    collection = path(secret["metadata"]["namespace"])
    try:
        return not _create_if_absent(lambda: context.client.create(collection, secret, dry_run=True))
    except ApiError as error:
        error.message = error.withheld or error.message
        raise


def create(context: RingContext, secret: Object) -> bool:
    """Create a Secret, and return False if it already exists. Raise ApiError or NotLeadingError."""
    request = partial(context.client.create, path(secret["metadata"]["namespace"]), secret)
    with hiding_values(secret):
        return _create_if_absent(lambda: context.write("secret", request, _write_result))


@contextmanager
def hiding_values(secret: Object) -> Iterator[None]:
    """Remove the values of a Secret from an ApiError, because an admission webhook may quote what it refuses."""
    try:
        yield
    except ApiError as error:
        message = error.message
        for encoded in secret["data"].values():
            lines = base64.b64decode(encoded).decode(errors="replace").split("\n")
            for text in (encoded, *(line for line in lines if len(line) >= _MIN_SECRET_LINE)):
                message = message.replace(text, "…")
        if message != error.message:
            raise replace(error, message=message) from None
        raise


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
