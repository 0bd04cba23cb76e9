"""Create the Secret with a ring's managed key in every namespace whose pods use it.

The key is derived from the master key, so a deleted Secret is created again with the same key. The controller may
create Secrets, but read only those of certain rings, which may have a key of version 0.1.0. A dry run of the creation
tells whether a Secret exists. The ring's Service tells whose key it is: it names the key before the first Secret is
created, and stays when the ring is empty.
"""

from __future__ import annotations

import math
import threading
import time
from collections import defaultdict
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Any

from webhook.annotations.rings import Ring
from webhook.controller.rings import keys, service
from webhook.controller.rings.keys import RingKey
from webhook.controller.rings.metrics import ControllerMetrics, Result
from webhook.controller.rings.pods import Member
from webhook.controller.rings.reconcile.master import Master
from webhook.controller.rings.reconcile.steps import Steps
from webhook.controller.rings.reconcile.tell import Tell
from webhook.kube.client import ApiError, Client
from webhook.kube.election import NotLeadingError
from webhook.kube.paths import path_to

_MANY = 100
"""Each check is a request to the API server, so with more rings than this they are checked less often."""


_SKEW_SECONDS = 300.0
"""Nodes say when a container started, and the controller when it made the master key: their clocks may differ."""


@dataclass(slots=True)
class Given:
    """What a look has found out.

    revision: of the ring's key, to note on the Service. chosen: the ring had none before. made: a Secret was made.
    """

    revision: str | None = None
    chosen: bool = False
    made: bool = False


@dataclass(eq=False)
class Keys:
    """The managed keys of all rings.

    allowed: asked before each write. tell: an event about a member's owner and the ring's Service. check: seconds after
    which it is looked anew whether a key is there. adopted: names of the rings whose Secrets may be read.
    """

    client: Client
    master: Master
    check: float
    allowed: Callable[[], bool]
    metrics: ControllerMetrics
    tell: Tell
    adopted: Collection[str] = ()

    def __post_init__(self) -> None:
        self._lock = threading.Lock()  # rings are looked at by several threads
        self._looked: dict[Ring, dict[str, float]] = {}  # ring -> namespace -> when its Secret was last looked for
        self._revisions: dict[Ring, str] = {}  # of the keys in force, also while the Service that says so is made anew
        self._known: dict[Ring, RingKey] = {}
        self._missing: set[tuple[Ring, str]] = set()

    def clear(self) -> None:
        """Forget everything, because leadership begins or ends."""
        self.master.clear()
        with self._lock:
            self._looked, self._revisions, self._known, self._missing = {}, {}, {}, set()
            self.metrics.keys_missing.set(0)

    def material(self, member: Member) -> bytes | None:
        """Return the 32 bytes of a pod's managed ring key, None if it is unknown.

        This is fast, and can be called from any thread. If another program created the Secret before the ring started,
        its key may differ from this one, and Supervisors ignore the messages.
        """
        if member.ring is None or member.key_secret != member.ring.key_secret_in(member.namespace):
            return None
        key = self._known.get(member.ring)
        return key.material if key else None

    def reconcile(
        self,
        ring: Ring,
        members: Sequence[Member],
        found: Mapping[str, Any] | None,
        steps: Steps,
        note: Callable[[str | None], bool] = lambda _revision: True,
    ) -> Given:
        """Create missing Secrets. Each namespace is a step of its own.

        found: the ring's Service. note: writes the revision of the key on it, and returns whether that went well.
        Without it no Secret is created: the next leader could not tell its key from an unknown one.
        Raises NotLeadingError.
        """
        users = self._users(ring, members)
        noted = service.key_revision(found) if found else None
        given = Given(noted or self._revisions.get(ring))
        bare = [m for m in members if m.started and not m.gone and not m.keyed]
        keyed = [m for pods in users.values() for m in pods]
        if bare and keyed:
            self.tell(ring, bare + keyed, "Warning", "KeysDiffer", keys.differ(ring))
        # Pods of other namespaces must not keep its key from being made.
        if users and given.revision is None and not any(m.namespace == ring.namespace for m in bare):
            steps.run("key", partial(self._choose, ring, users.get(ring.namespace, ()), given))
        written = note(given.revision)
        if not users or given.revision is None:
            self.forget(ring)
            return Given()
        self.forget(ring, but=users)
        if noted or written or ring in self._revisions:
            self._revisions[ring] = given.revision
            for namespace, pods in users.items():
                self._step(ring, namespace, steps, partial(self._have, ring, namespace, pods, given))
        if given.made:
            self.tell(ring, keyed, "Normal", "RingKeyCreated", f"The ring {ring} has its key, {given.revision}.")
        return given

    def _choose(self, ring: Ring, users: Sequence[Member], given: Given) -> None:
        """Choose the key of a ring whose Service names none: the derived one, unless the ring already has another.

        It has if its containers started before the master key existed, or if there is a Secret.

        users: only those of the ring's own namespace. Anyone can create Secrets and pods in the others.
        """
        master = self.master.current()
        began = min((m.running_since for m in users if m.running_since), default=math.inf)
        other = began < master.since - _SKEW_SECONDS or self._exists(ring, ring.namespace)
        given.revision = keys.earlier(ring) if other else master.key_of(ring).revision
        given.chosen = True

    def _step(self, ring: Ring, namespace: str, steps: Steps, step: Callable[[], None]) -> None:
        """Look for the key in a namespace, unless that was done lately."""
        looked = self._looked.get(ring, {}).get(namespace)
        pace = self.check * max(1.0, len(self._looked) / _MANY)
        waits = 0.0 if looked is None else looked + pace - time.monotonic()
        if waits <= 0 and steps.run(f"key in {namespace}", step):
            self._looked.setdefault(ring, {})[namespace] = time.monotonic()
            waits = pace
        if waits > 0:
            steps.times.append(waits)

    def _users(self, ring: Ring, members: Sequence[Member]) -> dict[str, list[Member]]:
        """Return the pods that use the managed key, by namespace."""
        users: dict[str, list[Member]] = defaultdict(list)
        for m in members:
            if not m.gone and m.key_secret == ring.key_secret_in(m.namespace):
                users[m.namespace].append(m)
        return users

    def _have(self, ring: Ring, namespace: str, users: Sequence[Member], given: Given) -> None:
        """Create the Secret of one namespace if it is missing. A ring with another key keeps that one."""
        key = self._key(ring, given.revision)
        if key:
            self._known[ring] = key  # also if a full quota hides whether the Secret exists
        if exists := self._exists(ring, namespace):
            if key and given.chosen and namespace != ring.namespace:
                self.tell(ring, users, "Warning", "KeysDiffer", keys.foreign(ring, namespace))
        elif key:
            given.made |= self._create(namespace, keys.secret(ring, namespace, key))
        else:
            self.tell(ring, users, "Warning", "RingKeyMissing", keys.lost(ring, namespace, str(given.revision)))
        self._count(ring, namespace, missing=not (exists or key))

    def _key(self, ring: Ring, revision: str | None) -> RingKey | None:
        """Return the ring's key: the derived one, or that of version 0.1.0 or of an earlier master key."""
        derived = self.master.current().key_of(ring)
        if derived.revision == revision:
            return derived
        if ring in self._known or ring.name not in self.adopted:
            return self._known.get(ring)
        path = path_to("/api/v1/namespaces", ring.namespace, "secrets", ring.key_secret_in(ring.namespace))
        try:
            return keys.read(self.client.get(path))
        except ApiError as error:
            if error.status not in (403, 404):
                raise
            return None

    def _exists(self, ring: Ring, namespace: str) -> bool:
        """Return whether a namespace has the ring's Secret."""
        return not self._create(namespace, keys.probe(ring, namespace), dry_run=True)

    def _create(self, namespace: str, body: dict[str, Any], *, dry_run: bool = False) -> bool:
        """Return False when there is one already."""
        if not self.allowed():
            raise NotLeadingError
        result: Result = "ok"
        try:
            self.client.create(f"/api/v1/namespaces/{namespace}/secrets", body, dry_run=dry_run)
        except ApiError as error:
            result = "conflict" if error.reason == "AlreadyExists" else "error"
            if error.reason != "AlreadyExists":
                raise
            return False
        finally:
            if not dry_run:
                self.metrics.writes["secret", result].inc()
        return True

    def _count(self, ring: Ring, namespace: str, *, missing: bool) -> None:
        with self._lock:
            (self._missing.add if missing else self._missing.discard)((ring, namespace))
            self.metrics.keys_missing.set(len(self._missing))

    def forget(self, ring: Ring, *, but: Collection[str] = ()) -> None:
        """No pod takes the ring's key from us any more, except in these namespaces."""
        gone = [namespace for namespace in self._looked.get(ring, {}) if namespace not in but]
        for namespace in gone:
            del self._looked[ring][namespace]
            self._count(ring, namespace, missing=False)
        if not but:
            for remembered in (self._looked, self._revisions, self._known):
                remembered.pop(ring, None)
