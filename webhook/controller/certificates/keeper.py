"""Reconcile the certificates: read them, repair caBundles, and take the steps of certs/rotation.py.

Two leaders at the same time would do no harm. Webhook configurations are read first, then the CAs, and a repair states
the version of the configuration that was read. So if a leader has read the CAs before the next one was published, its
outdated bundle is refused. Both Secrets are read before each step, and each write states their versions.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime

from certs import authorities as cas
from certs import bundle, leaf, rotation
from certs.authorities import Authorities
from certs.authority import CertificateError
from certs.leaf import Leaf
from certs.observed import Observed
from certs.rotation import OF_THE_LEAF, RotationAction, RotationPolicy, Snapshot, Step
from certs.stores import CertificateStore, Changed, Stored
from webhook.controller.certificates.configurations import Configuration, Configurations
from webhook.controller.certificates.metrics import STEPS, CertificateMetrics
from webhook.kube.election import NotLeadingError
from webhook.kube.errors import ApiError
from webhook.kube.events import EventType
from webhook.runtime.log import Log

LIST_SECONDS = 60.0
"""How often the configurations are listed, in case a watch has missed something."""

_MOST_STEPS = 8
"""The maximum number of steps in one reconciliation. Four are enough to create everything."""


class RefusedError(Exception):
    """A Secret was not created by this program, or cannot be read. The text says what to do."""

    def __init__(self, text: str, store: CertificateStore) -> None:
        super().__init__(text)
        self.store = store


Tell = Callable[[str, EventType, str, str], None]
"""Writes an Event on a Secret: name of the store, type, reason, note."""


@dataclass(frozen=True, slots=True)
class Clock:
    """The wall clock, which certificates depend on, and a monotonic clock."""

    now: Callable[[], datetime]
    elapsed: Callable[[], float]


@dataclass(frozen=True, slots=True)
class _Kept:
    """Both Secrets as they were read.

    leaf: None if it cannot be used.
    """

    authority: Stored | None
    serving: Stored | None
    authorities: Authorities | None
    leaf: Leaf | None


class Keeper:
    """Manages the CA, the webhook's certificate (the leaf) and the caBundles. Use it from one thread.

    authority, serving: the stores for the CAs and the leaf.
    allowed: returns whether this process is the leader. Called before each write.
    tell, tell_configuration: write Events.
    """

    def __init__(
        self,
        authority: CertificateStore,
        serving: CertificateStore,
        targets: Configurations,
        policy: RotationPolicy,
        *,
        clock: Clock,
        allowed: Callable[[], bool],
        tell: Tell,
        tell_configuration: Callable[[Mapping[str, str], EventType, str, str], None],
        metrics: CertificateMetrics,
        log: Log,
    ) -> None:
        self._authority = authority
        self._serving = serving
        self._targets = targets
        self._policy = policy
        self._clock = clock
        self._allowed = allowed
        self._tell = tell
        self._tell_configuration = tell_configuration
        self._metrics = metrics
        self._log = log
        self._observed = Observed()
        self._listed_at = float("-inf")
        self._said: dict[str, str] = {}

    def reconcile(self) -> bool:
        """Do everything that is due. Return True if something is in progress, so that the next call should be soon.

        Raises NotLeadingError and all errors of the stores and the API. The next call continues from there.
        """
        configurations = self._configurations()
        for _ in range(_MOST_STEPS):
            try:
                kept = self._read()
            except RefusedError as refused:
                self._refuse(refused)
                return not self._repair_for(self._served(), configurations)
            self._say("refused", "")
            configurations, well = self._repair(self._view(kept), configurations)
            view = self._view(kept)
            step = self._decide(view)
            if step.action is RotationAction.WAIT:
                return not well or step.why != ""
            if step.settled and not self._everywhere(step.settled):
                return True
            try:
                self._take(step, kept, view)
            except Changed:
                self._log(
                    "info", "the certificates were changed by another process, trying again", step=step.action.value
                )
        return True

    # what is there

    def _configurations(self) -> Sequence[Configuration]:
        """Return the configurations from the watches, or list them after LIST_SECONDS."""
        now = self._clock.elapsed()
        if now - self._listed_at < LIST_SECONDS:
            return self._targets.seen()
        found = self._targets.listed()
        self._listed_at = now
        return found

    def _read(self) -> _Kept:
        authority, serving = self._authority.read(), self._serving.read()
        kept = None
        if authority is not None:
            self._check_ours(self._authority, authority)
            try:
                kept = cas.decode(authority.data)
            except CertificateError as error:
                raise RefusedError(
                    f"{self._authority.name} cannot be used: {error}. Restore its content, or delete it: a new CA is "
                    "then created, and the current one stays trusted",
                    self._authority,
                ) from None
        if serving is not None:
            self._check_ours(self._serving, serving)
        return _Kept(authority, serving, kept, self._leaf_of(serving))

    def _check_ours(self, store: CertificateStore, found: Stored) -> None:
        if not found.ours:
            raise RefusedError(
                f"{store.name} was not created by this program: it has no label app.kubernetes.io/managed-by="
                "habitat-webhook. Delete it, or set other names with --ca-secret and --tls-secret and allow the "
                "controller to use them. To use your own certificates, set --certificates=none",
                store,
            )

    def _leaf_of(self, serving: Stored | None) -> Leaf | None:
        found = self._usable(serving) if serving is not None else None
        self._metrics.leaf_left(leaf.remaining(found.certificate, self._clock.now()) if found else None)
        return found

    def _usable(self, serving: Stored) -> Leaf | None:
        try:
            found = leaf.decode(serving.data)
        except CertificateError as error:
            self._say("leaf", f"{self._serving.name} has no valid certificate and is replaced: {error}")
            return None
        self._say("leaf", "")
        return found

    # steps

    def _decide(self, view: Snapshot) -> Step:
        self._metrics.situation(rotation.state(view.authorities, view.now))
        if view.authorities:
            current = view.authorities.current
            self._metrics.authority(current.certificate.not_valid_before_utc, current.not_after, view.now)
        step = rotation.decide(view, self._policy)
        self._say("wait", step.why if step.action is RotationAction.WAIT else "")
        return step

    def _view(self, kept: _Kept) -> Snapshot:
        return Snapshot(
            self._clock.now(),
            kept.authorities,
            kept.leaf,
            rotate=kept.authority is not None and kept.authority.requested,
            renew=kept.serving is not None and kept.serving.requested,
            held=self._observed.held(self._clock.elapsed()),
        )

    def _everywhere(self, authority: str) -> bool:
        """Return whether every caBundle has this CA. This lists the configurations, because a watch may be stale."""
        found = [entry.bundle for c in self._targets.listed() for entry in c.entries]
        if all(authority in bundle.held(one) for one in found):
            return True
        self._observed = Observed()
        return False

    def _take(self, step: Step, kept: _Kept, view: Snapshot) -> None:
        if step.action in OF_THE_LEAF:
            store, read = self._serving, kept.serving
            data = rotation.leaf_after(step, view, self._policy)
            answers = step.action is RotationAction.ISSUE
        else:
            store, read = self._authority, kept.authority
            data = cas.encode(rotation.authorities_after(step, view, self._policy))
            answers = step.action in (RotationAction.CREATE, RotationAction.PUBLISH, RotationAction.SIGN)
        if not self._allowed():
            raise NotLeadingError
        if read is None:
            store.create(data)
        else:
            store.replace(read, data, answers=answers)
        self._metrics.steps[step.action].inc()
        self._log("info", f"certificates: {step.action}", store=store.name, why=step.why)
        if step.action is not RotationAction.BUNDLE:
            self._tell(store.name, "Normal", _REASONS[step.action], f"{STEPS[step.action].rstrip('.')}: {step.why}.")

    # caBundles

    def _repair(self, view: Snapshot, configurations: Sequence[Configuration]) -> tuple[Sequence[Configuration], bool]:
        """Set outdated caBundles. Return the new configurations, and whether all of them are correct."""
        if view.authorities is None:
            return configurations, True
        wanted = rotation.trusted(view, view.authorities)
        whole = [
            self._repaired(c, {n: wanted for n, entry in enumerate(c.entries) if entry.bundle != wanted})
            for c in configurations
        ]
        bundles = [entry.bundle for c in whole for entry in c.entries]
        wrong = sum(one != wanted for one in bundles)
        self._metrics.wrong.set(wrong)
        fingerprints = [bundle.fingerprint(c) for c in view.authorities.certificates]
        self._observed.observe(bundles, fingerprints, self._clock.elapsed())
        return whole, wrong == 0

    def _served(self) -> Leaf | None:
        """Return the leaf with its bundle if it is valid. This is all that can be used while the CA is refused."""
        serving = self._serving.read()
        found = self._leaf_of(serving if serving is not None and serving.ours else None)
        if found is None or not bundle.verifies(found.certificate, found.trusted(), self._clock.now()):
            return None
        return found

    def _repair_for(self, served: Leaf | None, configurations: Sequence[Configuration]) -> bool:
        """Repair only those caBundles that do not match the leaf, while the CA is refused."""
        if served is None:
            return True
        now, well = self._clock.now(), True
        for c in configurations:
            wrong = {
                n: served.bundle
                for n, entry in enumerate(c.entries)
                if not bundle.verifies(served.certificate, bundle.readable(entry.bundle), now)
            }
            repaired = self._repaired(c, wrong)
            well = well and all(repaired.entries[n].bundle == served.bundle for n in wrong)
        return well

    def _repaired(self, seen: Configuration, wrong: Mapping[int, bytes]) -> Configuration:
        """Return the configuration with new bundles, or unchanged if they cannot be written now."""
        if not wrong:
            return seen
        if not self._allowed():
            raise NotLeadingError
        names = ", ".join(seen.entries[n].name for n in wrong)
        about = {"configuration": f"{seen.kind}/{seen.name}", "entries": names}
        try:
            repaired = self._targets.repair(seen, wrong)
        except ApiError as error:
            conflict = error.status in (404, 409)
            self._metrics.repairs["conflict" if conflict else "error"].inc()
            self._log("debug" if conflict else "warning", "caBundle not repaired", **about, error=str(error))
            if not conflict:
                self._tell_configuration(
                    seen.identity,
                    "Warning",
                    "CaBundleNotRepaired",
                    f"The caBundle of {names} could not be updated: {error}",
                )
            return seen
        self._metrics.repairs["ok"].inc()
        self._log("info", "caBundle repaired", **about)
        self._tell_configuration(
            seen.identity,
            "Normal",
            "CaBundleRepaired",
            f"The caBundle of {names} did not match the CA and was corrected.",
        )
        return repaired

    # words

    def _refuse(self, refused: RefusedError) -> None:
        self._metrics.situation(None)
        self._say("refused", str(refused), level="error")
        self._tell(refused.store.name, "Warning", "CertificatesRefused", str(refused))

    def _say(self, topic: str, text: str, *, level: str = "warning") -> None:
        """Log a text once, until it changes."""
        if self._said.get(topic, "") != text:
            self._said[topic] = text
            if text:
                self._log("info" if topic == "wait" else level, f"certificates: {text}")


_REASONS = {
    RotationAction.CREATE: "CaCreated",
    RotationAction.KEEP: "CaKept",
    RotationAction.RETIRE: "CaRetired",
    RotationAction.WITHDRAW: "CaWithdrawn",
    RotationAction.SIGN: "CaSigns",
    RotationAction.PUBLISH: "CaPublished",
    RotationAction.ISSUE: "LeafIssued",
}
