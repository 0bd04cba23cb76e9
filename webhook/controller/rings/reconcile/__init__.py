"""Reconcile one ring."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from webhook.annotations.rings import Ring
from webhook.controller.rings import service
from webhook.controller.rings.index import Index
from webhook.controller.rings.pods import Member, stranded
from webhook.controller.rings.reconcile.configs import Configs
from webhook.controller.rings.reconcile.keys import Keys
from webhook.controller.rings.reconcile.leaders import Leaders
from webhook.controller.rings.reconcile.peers import Peers
from webhook.controller.rings.reconcile.services import Services
from webhook.controller.rings.reconcile.states import States
from webhook.controller.rings.reconcile.steps import Failure, Steps, namespace_goes
from webhook.controller.rings.reconcile.tell import tell_owners
from webhook.kube.client import ApiError
from webhook.kube.events import Recorder
from webhook.runtime.log import Log


@dataclass(frozen=True, slots=True)
class Outcome:
    """The result of a reconciliation.

    again: seconds until the next one, even if nothing changes; None for never. error: of the first step that failed.
    well: whether all pods were written.
    """

    again: float | None
    error: ApiError | None
    well: bool


@dataclass(eq=False)
class Reconciler:
    """Reconciles everything that belongs to a ring, the most urgent part first.

    That is the label of leaders, because clients may still reach a pod that is ending. Then come the peers, for which
    new Supervisors wait, the key, the Service, and the configuration. The generation of the configuration is read
    before the peers, because a new pod gets both in one write.
    """

    index: Index
    leaders: Leaders
    peers: Peers
    keys: Keys
    services: Services
    states: States
    configs: Configs
    events: Recorder
    log: Log

    def __post_init__(self) -> None:
        self._failed: dict[Ring, dict[str, Failure]] = {}  # one worker at a time has a ring

    def clear(self) -> None:
        """Forget everything, because leadership begins or ends."""
        self.configs.clear()
        self.keys.clear()
        self.leaders.clear()
        self.services.clear()
        self.states.clear()
        self._failed.clear()

    def reconcile(self, ring: Ring) -> Outcome:
        """Reconcile a ring. The ring "" has the pods of a namespace that are in no ring.

        Raises NotLeadingError.
        """
        members = [m for m in self.index.members(ring) if m.injected]
        present = [m for m in members if not m.gone]
        steps = Steps(self._failed.get(ring))
        if ring.name:
            self.leaders.reconcile(ring, members, steps)
        wanted: dict[str, str] = {}
        known = steps.run("configurations", lambda: wanted.update(self.configs.wanted(present)))
        well = True
        if not ring.name:
            self._refused(present)
        elif present:
            batch = self.peers.reconcile([m for m in present if m.managed], wanted)
            well = batch.well
            if batch.more:
                steps.times.append(0.0)
            self._guard(ring, present, steps)
            steps.run("state", lambda: self.states.reconcile(ring, present))
            self._stranded(ring, present)
            # A pod that is to have its first peers gets its generation with them, in one write.
            told = {m.uid for m in present if m.address}
            now = self.index.members(ring)
            present = [m for m in now if m.injected and (m.uid in told or m.generation or not m.managed)]
        else:
            self.keys.forget(ring)
            self.states.forget(ring)
            steps.run("empty", lambda: self._empty(ring))
        if known:  # otherwise a wave that waits for its pods would be forgotten
            steps.run("rollout", lambda: self.configs.reconcile(ring, present, wanted))
        if steps.failed:
            self._failed[ring] = steps.failed
        else:
            self._failed.pop(ring, None)
        missed = [e for e in steps.errors if not namespace_goes(e)]
        if steps.errors and not missed:
            self.log("debug", "no such namespace, or not for long", ring=str(ring), error=str(steps.errors[0]))
        return Outcome(min(steps.times, default=None), next(iter(missed), None), well)

    def _empty(self, ring: Ring) -> float | None:
        """Delete the Service, unless it says which key the ring has: the Secret stays, and cannot be read."""
        found = self.services.of(ring)
        return None if found and service.key_revision(found) else self.services.empty(ring)

    def _guard(self, ring: Ring, present: Sequence[Member], steps: Steps) -> None:
        """Reconcile the key, and the Service, which records that there is a key."""
        owners = sorted({m.owner for m in present if m.namespace == ring.namespace}, key=lambda o: (o.kind, o.name))

        def note(revision: str | None) -> bool:
            """Return whether the Service names the key, or cannot do so."""
            before = len(steps.errors)
            steps.run("service", lambda: self.services.needed(ring, owners, revision))
            # If a quota forbids the Service, or another program has taken its name, the ring still needs its key.
            if self.services.is_foreign(ring) or any(error.status == 403 for error in steps.errors[before:]):
                return True
            found = self.services.of(ring)
            return found is not None and service.key_revision(found) is not None

        self.keys.reconcile(ring, present, self.services.of(ring), steps, note)

    def _stranded(self, ring: Ring, members: Sequence[Member]) -> None:
        """Write an Event on the owners of pods with discovery dns that cannot start."""
        note = (
            "These pods have discovery dns, and cannot start because there is no ring to join. They start when the "
            f"ring {ring} has a ready pod with discovery managed in namespace {ring.namespace}."
        )
        tell_owners(self.events, stranded(ring, members), "Warning", "NothingToJoin", note)

    def _refused(self, members: Sequence[Member]) -> None:
        """Write an Event on the owners of pods that name a ring of another namespace that is not shared."""
        strangers = [m for m in members if m.managed and m.ring is not None and m.ring.namespace != m.namespace]
        for label in sorted({m.label for m in strangers}):
            note = (
                f"These pods get no peers, because the ring {label} belongs to another namespace and is not shared. "
                "Name a ring of this namespace, or ask the platform team to add the ring to rings.shared in the Helm "
                "values."
            )
            tell_owners(self.events, [m for m in strangers if m.label == label], "Warning", "RingNotShared", note)
