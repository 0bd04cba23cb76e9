"""Tell pods in waves that a mounted ConfigMap or Secret has changed (rollout.py)."""

from __future__ import annotations

import threading
import time
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from webhook.annotations.rings import Ring
from webhook.controller.rings import rollout
from webhook.controller.rings.pods import Member
from webhook.controller.rings.reconcile.tell import Tell
from webhook.controller.rings.reconcile.writes import DONE, Change, Writer
from webhook.kube.client import ApiError, Client


@dataclass(frozen=True, slots=True)
class Version:
    """An object as of a resourceVersion, without its content."""

    namespace: str
    name: str
    version: str


Versions = Mapping[str, Version]
"""All such objects by "namespace/name", from a watch of their metadata alone."""

_RETRY_SECONDS = 1.0
_WAVE_SECONDS = 1.0
"""How long the writes of a wave may take, because new pods of the ring wait meanwhile. The rest follows in a later
wave."""

_LEAST_SECONDS = 0.05


@dataclass(eq=False)
class Configs:
    """versions: by kind; without "Secret" unless those are watched."""

    client: Client
    writer: Writer
    versions: Mapping[str, Versions]
    pace: rollout.Pace
    tell: Tell

    def __post_init__(self) -> None:
        self._lock = threading.Lock()
        self._generations: dict[tuple[str, str], tuple[str, str]] = {}  # (kind, key) -> (resourceVersion, generation)
        self._memories: dict[Ring, rollout.Memory] = {}

    def wanted(self, members: Sequence[Member]) -> dict[str, str]:
        """Return what each pod mounts, uid -> generation, if the controller may look at it. Raises ApiError."""
        found = {}
        for m in members:
            kind, name = ("ConfigMap", m.config_map) if m.config_map else ("Secret", m.config_secret)
            if name and not m.gone and kind in self.versions:
                generation = self._generation(kind, m.namespace, name)
                if generation:
                    found[m.uid] = generation
        return found

    def clear(self) -> None:
        """Forget everything, because leadership begins or ends."""
        self._memories.clear()

    def forget(self, kind: str, namespace: str, name: str) -> None:
        """Forget an object that is gone."""
        with self._lock:
            self._generations.pop((kind, f"{namespace}/{name}"), None)

    def reconcile(self, ring: Ring, members: Sequence[Member], wanted: Mapping[str, str]) -> float | None:
        """Tell the pods whose turn it is, and return the seconds until the next wave.

        members: without those that get their generation with their first peers. A failed write is repeated in the next
        wave. Raises NotLeadingError.
        """
        by_uid = {m.uid: m for m in members if not m.gone and m.injected and m.uid in wanted}
        if not by_uid:
            self._memories.pop(ring, None)
            return None
        pods = [
            rollout.Pod(
                uid=m.uid,
                name=m.name,
                generation=m.generation,
                wanted=wanted[m.uid],
                running=m.running_since is not None,
                ready=m.ready,
                leader=m.leader,
                created=m.created,
            )
            for m in by_uid.values()
        ]
        now = time.monotonic()
        plan = rollout.plan(pods, self._memories.get(ring, rollout.Memory()), now, self.pace)
        memory, failed = plan.memory, False
        for note in plan.notes:
            self.tell(ring, [], "Warning", "ConfigurationStalls", note[:1].upper() + note[1:] + ".")
        if plan.patch:
            changes = [Change(by_uid[p.uid], generation=p.wanted) for p in plan.patch]
            batch = self.writer.write(changes, seconds=_WAVE_SECONDS)  # `rollout` waits for the watch
            begun = {w.change.member.uid for w in batch.results if w.result in DONE}
            for change in changes:
                if change.member.uid not in begun:
                    memory = memory.without(change.member.uid)
            failed = batch.left > 0 or not batch.well
        self._memories[ring] = memory
        if failed:
            return _RETRY_SECONDS
        return None if plan.next_at is None else max(_LEAST_SECONDS, plan.next_at - time.monotonic())

    def _generation(self, kind: str, namespace: str, name: str) -> str | None:
        """None when there is no such object. Read again only when its resourceVersion has changed."""
        key = f"{namespace}/{name}"
        found = self.versions[kind].get(key)
        if found is None:
            return None
        with self._lock:
            known = self._generations.get((kind, key))
        if known and known[0] == found.version:
            return known[1]
        try:
            content = self.client.get(f"/api/v1/namespaces/{namespace}/{kind.lower()}s/{name}")
        except ApiError as error:
            if error.status != 404:
                raise
            return None
        generation = rollout.generation(kind, content)
        with self._lock:
            self._generations[kind, key] = (content["metadata"]["resourceVersion"], generation)
        return generation
