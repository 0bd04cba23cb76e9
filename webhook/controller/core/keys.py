"""Create the Secret with a ring's managed key in every namespace whose pods use it.

The key is derived from the master key, so a deleted Secret is created again with the same key. The controller may
create Secrets, but read only those of certain rings, whose key may not be a derived one. A dry run of the creation
shows whether a Secret exists. The ring's Service shows whose key it is: it names the key before the first Secret is
created, and stays when the ring is empty.
"""

import math
import threading
import time
from collections import defaultdict
from collections.abc import Collection, Sequence
from contextlib import AbstractContextManager
from dataclasses import dataclass, field
from functools import partial
from typing import Any

from webhook.common.findings.event_reasons import EventReason
from webhook.common.findings.ring_codes import RingCode
from webhook.common.findings.writes import Write
from webhook.common.kube.client import ApiError
from webhook.common.kube.election import NotLeadingError
from webhook.common.kube.errors import NO_RESPONSE, none_on_status
from webhook.common.kube.paths import path_to
from webhook.common.names.rings import DEFAULT_RING, Ring
from webhook.controller.core import secrets
from webhook.controller.core.context import RingContext
from webhook.controller.core.key_copies import KeyCopies
from webhook.controller.core.reconciliation import Reconciliation
from webhook.controller.core.services import ServiceReconciler
from webhook.rings.core import keys
from webhook.rings.core.keys import MasterKey, RingKey
from webhook.rings.core.pods import RingPod

_SKEW_SECONDS = 300.0
"""The start of a container is by the node's clock, and the creation of the master key by the controller's."""


@dataclass(slots=True)
class _KeyState:
    """What is known about a ring's key."""

    revision: str
    """The revision of the key in use. It is kept while the Service that names it is recreated."""
    key: RingKey | None = None
    copied: RingKey | None = None
    checked: dict[str, float] = field(default_factory=dict)
    """When the Secret in each namespace was last checked."""
    missing: set[str] = field(default_factory=set)
    """The namespaces whose Secret is missing and cannot be created."""


@dataclass(slots=True)
class _Progress:
    """The progress of one reconciliation."""

    revision: str | None
    chosen: bool = False
    """Whether this reconciliation has chosen the key, because the ring had none."""
    secret_created: bool = False


class KeyReconciler:
    """Maintains the managed keys of all rings. Only one worker has a ring at a time."""

    def __init__(self, context: RingContext, services: ServiceReconciler, copies: KeyCopies) -> None:
        self.context, self.services, self.copies = context, services, copies
        self._lock = threading.Lock()  # Only one worker reads or creates the master key.
        self._master: MasterKey | None = None
        self._rings: dict[Ring, _KeyState] = {}
        self.clear()
        context.metrics.keys_missing.set_function(lambda: sum(len(s.missing) for s in list(self._rings.values())))

    def clear(self) -> None:
        """Forget the checks. The keys stay, because a standby needs them, too."""
        self._rings = {ring: _KeyState(state.revision, state.key) for ring, state in self._rings.copy().items()}
        self._master_due = -math.inf
        self._with_copy: set[Ring] = set()  # The copy of a key is removed when the ring's Service has been.

    def forget(self, ring: Ring) -> None:
        self._rings.pop(ring, None)

    def material(self, ring: Ring) -> bytes | None:
        """Return the 32 bytes of a ring's managed key, or None if it is unknown.

        This is fast, and can be called from any thread. If another program created the Secret before the ring started,
        its key may differ from this one, and Supervisors ignore the messages.
        """
        state = self._rings.get(ring)
        return state.key.material if state and state.key else None

    def revision(self, ring: Ring) -> str | None:
        """Return the revision of a ring's managed key, or None if it has never had one."""
        state = self._rings.get(ring)
        return self.services.key_revision(ring) or (state.revision if state else None)

    def managed_key(self, ring: Ring) -> RingKey | None:
        """Return a ring's managed key, or None if it has none that is known. Raise ApiError or NotLeadingError."""
        revision = self.revision(ring)
        return self._key(ring, self._rings.get(ring) or _KeyState(revision)) if revision else None

    def load(self, ring: Ring, pods: Sequence[RingPod]) -> bool:
        """Get the managed key of these pods, without writing anything. Return whether it is new. Raise ApiError."""
        revision, known = self.services.key_revision(ring), self._rings.get(ring)
        if not pods:
            self.forget(ring)
        if not pods or revision is None or (known and known.key and known.revision == revision):
            return False
        state = _KeyState(revision)
        try:
            state.key = self._key(ring, state)
        except NotLeadingError:  # The master key is missing.
            return False
        self._rings[ring] = state
        return state.key is not None

    def release(self, run: Reconciliation) -> None:
        """Forget the key of an empty ring. Terminating members still get messages."""
        if not run.pods:
            self.forget(run.ring)
            if run.ring in self._with_copy and self.services.cached(run.ring) is None:
                self._with_copy.discard(run.ring)
                self.copies.put(run.ring, None)
            elif self._needs_copy(run.ring):
                self._with_copy.add(run.ring)

    def _needs_copy(self, ring: Ring) -> bool:
        may_read_keys = bool(self.context.settings.adopted())
        return may_read_keys and ring.name != DEFAULT_RING and self.services.is_implicit(ring)

    def reconcile(self, run: Reconciliation) -> None:
        """Reconcile the Service, and create each missing Secret in an attempt of its own."""
        if run.awaits_service:
            return
        ring, pods = run.ring, run.active
        with_key = [pod for pod in pods if pod.key.secret == ring.key_secret_in(pod.namespace)]
        without_key = [pod for pod in pods if pod.has_started and not pod.key.present]
        if without_key and with_key:
            self.services.event(ring, without_key + with_key, RingCode.KEYS_DIFFER, keys.mixed_keys_note(ring))
        recorded, cached = self.services.key_revision(ring), self._rings.get(ring)
        progress = _Progress(recorded or (cached.revision if cached else None))
        # Pods of other namespaces must not prevent the creation of its key.
        if with_key and progress.revision is None and not any(pod.namespace == ring.namespace for pod in without_key):
            run.attempt("key", partial(self._choose_revision, ring, with_key, progress))
        written = self._store_revision(run, progress.revision)
        # Without the annotation, the next leader could not tell this key from an unknown one.
        if not with_key or progress.revision is None or not (recorded or written or cached):
            self.forget(ring)
            return
        by_namespace: dict[str, list[RingPod]] = defaultdict(list)
        for pod in with_key:
            by_namespace[pod.namespace].append(pod)
        state = self._rings.setdefault(ring, _KeyState(progress.revision))
        state.revision = progress.revision
        state.checked = {
            namespace: checked_at for namespace, checked_at in state.checked.items() if namespace in by_namespace
        }
        state.missing &= by_namespace.keys()
        checks = {
            name: partial(self._ensure_secret, ring, users, state, progress) for name, users in by_namespace.items()
        }
        secrets.run_due("key", checks, state.checked, secrets.interval(self.context, len(self._rings)), run)
        if state.key and state.key != state.copied and self._needs_copy(ring):
            state.copied = state.key
            self._with_copy.add(ring)
            self.copies.put(ring, state.key)
        if progress.secret_created:
            note = f"The ring {ring} has its key, {state.revision}."
            self.services.event(ring, with_key, EventReason.RING_KEY_CREATED, note)

    def _store_revision(self, run: Reconciliation, revision: str | None) -> bool:
        """Reconcile the Service, and return whether it names the key, or cannot do so."""
        ring, before = run.ring, len(run.errors)
        run.attempt("service", lambda: self.services.ensure(ring, run.active, revision))
        # If the cluster refuses the Service, or another program has taken its name, the ring still needs its key.
        impossible = self.services.is_foreign(ring) or any(error.refused for error in run.errors[before:])
        return impossible or self.services.key_revision(ring) is not None

    def _choose_revision(self, ring: Ring, pods: Sequence[RingPod], progress: _Progress) -> None:
        """Choose the key of a ring whose Service names none: the derived one, unless the ring already has another.

        It has another key if its containers started before the master key existed, or if its Secret exists. Only the
        ring's own namespace counts, because anyone can create Secrets and pods in the others.
        """
        starts = (pod.running_since for pod in pods if pod.running_since and pod.namespace == ring.namespace)
        with self._reporting_refusal(ring, ring.namespace, pods) as check:
            check.is_needed = True  # The controller has no key for the ring until this succeeds.
            master = self.master_key()
            is_older = min(starts, default=math.inf) < master.created_at - _SKEW_SECONDS
            has_other_key = is_older or self._exists(ring, ring.namespace)
        progress.revision = keys.unknown_revision(ring) if has_other_key else master.key_of(ring).revision
        progress.chosen = True

    def _ensure_secret(self, ring: Ring, pods: Sequence[RingPod], state: _KeyState, progress: _Progress) -> None:
        """Create the Secret of one namespace if it is missing. A ring with another key keeps that one."""
        namespace = pods[0].namespace
        with self._reporting_refusal(ring, namespace, pods) as check:
            key = state.key = self._key(ring, state)  # This works even if a full quota hides whether the Secret exists.
            exists = self._exists(ring, namespace)
            if key and not exists:
                check.is_needed = True
                progress.secret_created |= secrets.create(self.context, keys.secret(ring, namespace, key))
        if exists and key and progress.chosen and namespace != ring.namespace:
            self.services.event(ring, pods, RingCode.KEYS_DIFFER, keys.foreign_secret_note(ring, namespace))
        elif not exists and not key:
            self.services.event(
                ring, pods, EventReason.RING_KEY_MISSING, keys.missing_key_note(ring, namespace, state.revision)
            )
        (state.missing.discard if exists or key else state.missing.add)(namespace)

    def _reporting_refusal(
        self, ring: Ring, namespace: str, pods: Sequence[RingPod]
    ) -> AbstractContextManager[secrets.Check]:
        name = f"{namespace}/{ring.key_secret_in(namespace)}"
        return secrets.reporting_refusal(self.services, ring, Write.KEY, name, pods)

    def _key(self, ring: Ring, state: _KeyState) -> RingKey | None:
        """Return the ring's key, which is the derived one unless the ring already had another."""
        derived = self.master_key().key_of(ring)
        if derived.revision == state.revision:
            return derived
        if state.key:
            return state.key
        if ring.name not in self.context.settings.adopted():
            copy = self.copies.read(ring) if self._needs_copy(ring) else None
            return copy if copy and state.revision in (copy.revision, keys.unknown_revision(ring)) else None
        stored = self._get(ring.namespace, ring.key_secret_in(ring.namespace), absent=(403, 404))
        return keys.read_ring_key(stored or {})

    def _exists(self, ring: Ring, namespace: str) -> bool:
        return secrets.exists(self.context, keys.dry_run_secret(ring, namespace))

    def master_key(self) -> MasterKey:
        """Return the master key. Create its Secret if that is missing, with the same key if this process knows it."""
        namespace, name = self.context.namespace, self.context.settings.ring_keys_secret
        with self._lock:
            if self._master is not None and time.monotonic() < self._master_due:
                return self._master
            stored = self._get(namespace, name, absent=(404,))
            try:
                master = (self._master or keys.new_master_key()) if stored is None else keys.read_master_key(stored)
            except ValueError as error:
                message = f"the Secret {namespace}/{name} holds no master key for rings: {error}"
                raise ApiError(NO_RESPONSE, "NoMasterKey", message) from None
            if stored is None:
                self.context.check_leading()
                # AlreadyExists: another controller was faster. The step fails, and reads that key when it is retried.
                with secrets.hiding_values(secret := keys.master_secret(namespace, name, master)):
                    self.context.client.create(secrets.path(namespace), secret)
            self._master, self._master_due = master, time.monotonic() + self.context.settings.key_check
            return master

    def _get(self, namespace: str, name: str, *, absent: Collection[int]) -> dict[str, Any] | None:
        return none_on_status(lambda: self.context.client.get(path_to(secrets.path(namespace), name)), *absent)
