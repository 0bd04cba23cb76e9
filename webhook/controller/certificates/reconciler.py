"""Reconcile the certificates in the cluster, by the steps of certs/rotation.py.

Two leaders at the same time would do no harm. Webhook configurations are read before the CAs, and a repair carries the
resourceVersion of the configuration that was read. So if a leader has read the CAs before the next one was published,
the API server refuses its outdated bundle. Both Secrets are read before each step, and each write carries the
resourceVersion of its Secret.
"""

import math
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime

from certs import authorities, bundle, leaf, rotation
from certs.authority import CertificateError
from certs.bundle_tracker import BundleTracker
from certs.leaf import Leaf
from certs.rotation import LEAF_ACTIONS, RotationAction, RotationPolicy, Snapshot, Step
from certs.stores import ConflictError, SecretContent, SecretStore
from webhook.common.findings.event_reasons import EventReason
from webhook.common.findings.model import FindingKind
from webhook.common.kube.election import NotLeadingError
from webhook.common.kube.errors import ApiError
from webhook.common.kube.webhook_configurations import Configuration, WebhookConfigurations
from webhook.common.runtime.log import Log
from webhook.controller.certificates.metrics import STEPS, CertificateMetrics

RELIST_SECONDS = 60.0
"""How often the configurations are listed, in case a watch has missed something."""

_MAX_STEPS = 8
"""The maximum number of steps in one reconciliation. Four are enough to create everything."""

_ACTIONS_THAT_CLEAR_REQUESTS = {
    RotationAction.CREATE,
    RotationAction.PUBLISH,
    RotationAction.SIGN,
    RotationAction.ISSUE,
}
"""The steps that remove a user's request from the Secret that they write."""

_EVENT_REASONS = {
    RotationAction.CREATE: EventReason.CA_CREATED,
    RotationAction.KEEP: EventReason.CA_KEPT,
    RotationAction.RETIRE: EventReason.CA_RETIRED,
    RotationAction.WITHDRAW: EventReason.CA_WITHDRAWN,
    RotationAction.SIGN: EventReason.CA_SIGNS,
    RotationAction.PUBLISH: EventReason.CA_PUBLISHED,
    RotationAction.ISSUE: EventReason.LEAF_ISSUED,
}


class _RefusedError(Exception):
    """A Secret was not created by habitat-webhook, or cannot be decoded. The message says what to do."""

    def __init__(self, secret: SecretStore, message: str) -> None:
        super().__init__(f"{secret.name} {message}")
        self.secret = secret


@dataclass(eq=False)
class CertificateReconciler:
    """Manages the CA, the webhook's certificate (the leaf) and the caBundles. It is not thread-safe.

    `now` is the wall clock, which certificates depend on, and `monotonic` measures the settling time. `is_leader` is
    checked before each write. `record_event` has the signature of `Recorder.event`.
    """

    ca_secret: SecretStore
    tls_secret: SecretStore
    configurations: WebhookConfigurations
    policy: RotationPolicy
    now: Callable[[], datetime]
    monotonic: Callable[[], float]
    is_leader: Callable[[], bool]
    record_event: Callable[[Mapping[str, str], FindingKind, str], None]
    metrics: CertificateMetrics
    log: Log

    def __post_init__(self) -> None:
        self._tracker = BundleTracker()
        self._listed_at = float("-inf")
        self._logged: dict[str, str] = {}

    def reconcile(self) -> bool:
        """Apply every step that is due. Return True if work is in progress, so that the next call should be soon.

        Raises NotLeadingError and ApiError. The next call continues where this one stopped.
        """
        configurations = self._current_configurations()
        for _ in range(_MAX_STEPS):
            ca_content, tls_content = self.ca_secret.read(), self.tls_secret.read()
            try:
                snapshot = self._decode_secrets(ca_content, tls_content)
            except _RefusedError as refused:
                self.metrics.set_ca_state(None)
                self._log_once("refused", "error", str(refused))
                self.record_event(refused.secret.reference, EventReason.CERTIFICATES_REFUSED, str(refused))
                return not self._repair_bundles_from_leaf(tls_content, configurations)
            self._logged.pop("refused", None)
            snapshot = replace(snapshot, bundles=_bundles_of(configurations))
            configurations, all_correct = self._repair_bundles(snapshot, configurations)
            step = self._next_step(
                replace(snapshot, now=self.now(), time_in_bundles=self._tracker.time_in_bundles(self.monotonic()))
            )
            if step.action is RotationAction.WAIT:
                return not all_correct or step.reason != ""
            if step.required_ca and not self._is_in_every_bundle(step.required_ca):
                return True
            if step.action in LEAF_ACTIONS:
                self._apply(step, self.tls_secret, tls_content)
            else:
                self._apply(step, self.ca_secret, ca_content)
        return True

    def _current_configurations(self) -> Sequence[Configuration]:
        """Return the cached configurations, or list them if the last list is older than RELIST_SECONDS."""
        now = self.monotonic()
        if now - self._listed_at < RELIST_SECONDS:
            return self.configurations.cached()
        configurations = self.configurations.fetch()
        self._listed_at = now
        return configurations

    def _decode_secrets(self, ca_content: SecretContent | None, tls_content: SecretContent | None) -> Snapshot:
        """Decode both Secrets. Raises _RefusedError."""
        _check_ours(self.ca_secret, ca_content)
        try:
            stored_cas = authorities.decode(ca_content.data) if ca_content else None
        except CertificateError as error:
            advice = "Restore its content, or delete it: a new CA is then created, and the current one stays trusted"
            raise _RefusedError(self.ca_secret, f"cannot be used: {error}. {advice}") from None
        _check_ours(self.tls_secret, tls_content)
        return Snapshot(
            self.now(),
            stored_cas,
            self._decode_leaf(tls_content),
            rotation_requested=ca_content is not None and ca_content.requested,
            renewal_requested=tls_content is not None and tls_content.requested,
        )

    def _decode_leaf(self, tls_content: SecretContent | None) -> Leaf | None:
        """Return the leaf, or None if it cannot be used, and update its metric."""
        decoded = None
        if tls_content and tls_content.ours:
            try:
                decoded = leaf.decode(tls_content.data)
                self._logged.pop("leaf", None)
            except CertificateError as error:
                message = f"{self.tls_secret.name} has no valid certificate and is replaced: {error}"
                self._log_once("leaf", "warning", message)
        self.metrics.leaf_expires_in.set(
            leaf.remaining_lifetime(decoded.certificate, self.now()).total_seconds() if decoded else math.nan
        )
        return decoded

    def _next_step(self, snapshot: Snapshot) -> Step:
        """Return the next step, and update the metrics of the CA."""
        self.metrics.set_ca_state(rotation.state(snapshot.authorities, snapshot.now))
        if snapshot.authorities:
            current = snapshot.authorities.current
            self.metrics.set_ca_validity(current.certificate.not_valid_before_utc, current.not_after, snapshot.now)
        step = rotation.next_step(snapshot, self.policy)
        self._log_once("wait", "info", step.reason if step.action is RotationAction.WAIT else "")
        return step

    def _is_in_every_bundle(self, fingerprint: str) -> bool:
        """Return whether every caBundle has this CA. This lists the configurations, because the cache may be stale."""
        if all(fingerprint in bundle.fingerprints(pem) for pem in _bundles_of(self.configurations.fetch())):
            return True
        self._tracker = BundleTracker()
        return False

    def _apply(self, step: Step, secret: SecretStore, content: SecretContent | None) -> None:
        """Write a step to its Secret. After a conflict, the caller reads the Secrets again."""
        if not self.is_leader():
            raise NotLeadingError
        try:
            if content is None:
                secret.create(step.data)
            else:
                secret.replace(content, step.data, clear_request=step.action in _ACTIONS_THAT_CLEAR_REQUESTS)
        except ConflictError:
            self.log("info", "the certificates were changed by another process, trying again", step=step.action.value)
            return
        self.metrics.steps[step.action].inc()
        self.log("info", f"certificates: {step.action}", store=secret.name, why=step.reason)
        if step.action in _EVENT_REASONS:
            note = f"{STEPS[step.action].rstrip('.')}: {step.reason}."
            self.record_event(secret.reference, _EVENT_REASONS[step.action], note)

    def _repair_bundles(
        self, snapshot: Snapshot, configurations: Sequence[Configuration]
    ) -> tuple[Sequence[Configuration], bool]:
        """Update outdated caBundles. Return the new configurations, and whether all of them are correct."""
        if snapshot.authorities is None:
            return configurations, True
        desired = rotation.desired_bundle(snapshot, snapshot.authorities)
        repaired = [
            self._patch_bundles(
                configuration,
                {index: desired for index, entry in enumerate(configuration.entries) if entry.bundle != desired},
            )
            for configuration in configurations
        ]
        bundles = _bundles_of(repaired)
        wrong_count = sum(pem != desired for pem in bundles)
        self.metrics.wrong_bundles.set(wrong_count)
        fingerprints = [bundle.fingerprint(ca) for ca in snapshot.authorities.certificates]
        self._tracker.observe(bundles, fingerprints, self.monotonic())
        return repaired, wrong_count == 0

    def _repair_bundles_from_leaf(
        self, tls_content: SecretContent | None, configurations: Sequence[Configuration]
    ) -> bool:
        """Keep admissions working while a Secret is refused. Return whether all repairs succeeded.

        Webhooks whose caBundle does not verify the leaf get the bundle that is stored with the leaf.
        """
        served, now, all_correct = self._decode_leaf(tls_content), self.now(), True
        if served is None or not bundle.verifies(served.certificate, served.trusted_cas(), now):
            return True
        for configuration in configurations:
            bundles = {
                index: served.bundle
                for index, entry in enumerate(configuration.entries)
                if not bundle.verifies(served.certificate, bundle.parse_if_valid(entry.bundle), now)
            }
            repaired = self._patch_bundles(configuration, bundles)
            all_correct = all_correct and all(repaired.entries[index].bundle == served.bundle for index in bundles)
        return all_correct

    def _patch_bundles(self, configuration: Configuration, bundles: Mapping[int, bytes]) -> Configuration:
        """Return the configuration with new bundles, or unchanged if they cannot be written now."""
        if not bundles:
            return configuration
        if not self.is_leader():
            raise NotLeadingError
        names = ", ".join(configuration.entries[index].name for index in bundles)
        log_fields = {"configuration": f"{configuration.kind}/{configuration.name}", "entries": names}
        try:
            repaired = self.configurations.repair(configuration, bundles)
        except ApiError as error:
            conflict = error.not_found or error.conflict
            self.metrics.repairs["conflict" if conflict else "error"].inc()
            self.log("debug" if conflict else "warning", "caBundle not repaired", **log_fields, error=str(error))
            if not conflict:
                note = f"The caBundle of {names} could not be updated: {error}"
                self.record_event(configuration.reference, EventReason.CA_BUNDLE_NOT_REPAIRED, note)
            return configuration
        self.metrics.repairs["ok"].inc()
        self.log("info", "caBundle repaired", **log_fields)
        note = f"The caBundle of {names} did not match the CA and was corrected."
        self.record_event(configuration.reference, EventReason.CA_BUNDLE_REPAIRED, note)
        return repaired

    def _log_once(self, topic: str, level: str, message: str) -> None:
        """Log a message unless it is empty or the same as the last one on this topic."""
        if message and self._logged.get(topic) != message:
            self.log(level, f"certificates: {message}")
        self._logged[topic] = message


def _bundles_of(configurations: Sequence[Configuration]) -> list[bytes]:
    return [entry.bundle for configuration in configurations for entry in configuration.entries]


def _check_ours(secret: SecretStore, content: SecretContent | None) -> None:
    if content and not content.ours:
        raise _RefusedError(
            secret,
            "was not created by habitat-webhook: it has no label app.kubernetes.io/managed-by=habitat-webhook. "
            "Delete it, or set other names with --ca-secret and --tls-secret in the Helm value controller.extraArgs, "
            "and allow the controller to use them. "
            "To use your own certificates, set the Helm value certificates.mode to certManager or none",
        )
