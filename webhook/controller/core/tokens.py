"""Create the Secret with the managed gateway token in every namespace whose pods use it, and know these tokens."""

import math
import time
from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial

from webhook.common.findings.writes import Write
from webhook.common.names.rings import Ring, is_shared
from webhook.controller.core import secrets
from webhook.controller.core.context import RingContext
from webhook.controller.core.keys import KeyReconciler
from webhook.controller.core.reconciliation import Reconciliation
from webhook.rings.core import tokens
from webhook.rings.core.pods import RingPod


@dataclass(frozen=True, slots=True)
class _RingTokens:
    """The tokens of one ring. It is immutable, because other threads read it."""

    by_namespace: Mapping[str, Sequence[str]] = field(repr=False)
    revision: str | None
    """The revision of the ring's key when they were derived."""
    expires: float
    """When to derive them again, in case a key was restored or adopted. This is a monotonic time."""


class TokenReconciler:
    """Keeps the tokens of all rings, in the active controller and in a standby. Only one worker has a ring at a time.

    `on_change` is called with a ring whose tokens have changed.
    """

    def __init__(self, context: RingContext, keys: KeyReconciler, on_change: Callable[[Ring], None]) -> None:
        self.context, self.keys, self.on_change = context, keys, on_change
        self._rings: dict[Ring, _RingTokens] = {}
        self._checked: dict[Ring, dict[str, float]] = {}  # When the Secret in each namespace was last checked.

    def clear(self) -> None:
        """Forget the checks. The tokens stay, because a standby needs them, too."""
        self._checked = {}

    def of(self, pod: RingPod) -> Sequence[str]:
        """Return the tokens that may be sent to a pod, the most likely one first. This is fast, in any thread.

        An address gets none after the pod's container has ended, because a pod of any namespace may have it next.
        """
        if not pod.gateway.managed_token or not self.context.index.runs_at_address(pod):
            return ()
        known = self._rings.get(self.context.index.ring_of(pod))
        return known.by_namespace.get(pod.namespace, ()) if known else ()

    def are_loaded(self, ring: Ring, pods: Sequence[RingPod]) -> bool:
        """Return whether a ring can be probed. Without their token, healthy members would seem to have failed."""
        known = self._rings.get(ring)
        closed = (pod for pod in pods if pod.gateway.managed_token and pod.running_since is not None)
        return all(known and pod.namespace in known.by_namespace for pod in closed)

    def load(self, ring: Ring, pods: Sequence[RingPod]) -> None:
        """Derive the tokens of these pods. Pass terminating pods, too. Raise ApiError or NotLeadingError."""
        namespaces = {pod.namespace for pod in pods if pod.gateway.managed_token}
        if not namespaces:
            self._rings.pop(ring, None)
            self._checked.pop(ring, None)
            return
        known, revision, now = self._rings.get(ring), self.keys.revision(ring), time.monotonic()
        if known and (set(known.by_namespace), known.revision) == (namespaces, revision) and now < known.expires:
            return
        master, key = self.keys.master_key(), self.keys.managed_key(ring)
        shared = is_shared(self.context.settings.shared(), ring)
        derived = {namespace: tokens.derive(master, key, ring, namespace, shared=shared) for namespace in namespaces}
        self._rings[ring] = _RingTokens(derived, revision, now + self.context.settings.key_check)
        if known is None or known.by_namespace != derived:
            self.on_change(ring)

    def reconcile(self, run: Reconciliation) -> None:
        """Load the tokens, and create each missing Secret in an attempt of its own."""
        ring, pods = run.ring, run.pods
        if run.awaits_service:
            return
        if not run.attempt("gateway tokens", partial(self.load, ring, pods)) or ring not in self._rings:
            return
        users: dict[str, list[RingPod]] = defaultdict(list)
        for pod in pods:
            if pod.gateway.managed_token and not pod.terminating_or_finished:
                users[pod.namespace].append(pod)
        before = self._checked.get(ring, {})
        checked = self._checked[ring] = {namespace: before.get(namespace, -math.inf) for namespace in users}
        checks = {namespace: partial(self._ensure_secret, ring, users[namespace]) for namespace in users}
        secrets.run_due("gateway token", checks, checked, secrets.interval(self.context, len(self._rings)), run)

    def _ensure_secret(self, ring: Ring, pods: Sequence[RingPod]) -> None:
        namespace = pods[0].namespace
        token = self._rings[ring].by_namespace[namespace][0]
        name = f"{namespace}/{ring.token_secret_in(namespace)}"
        with secrets.reporting_refusal(self.keys.services, ring, Write.TOKEN, name, pods) as check:
            if not secrets.exists(self.context, tokens.dry_run_secret(ring, namespace)):
                check.is_needed = True
                secrets.create(self.context, tokens.secret(ring, namespace, token))
