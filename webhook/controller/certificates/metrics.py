"""The controller's metrics about certificates."""

import math
from datetime import datetime
from typing import Literal

from certs.rotation import CaState, RotationAction
from webhook.common.runtime.metrics import MetricsRegistry

CaStateLabel = Literal["standby", "refused", "empty", "early", "expired", "published", "stable"]
Result = Literal["ok", "conflict", "error"]
CA_STATE_LABELS: dict[CaStateLabel, str] = {
    "standby": "Another controller is active.",
    "refused": "The Secret was not created by the controller, or cannot be read.",
    "empty": "There is no CA yet.",
    "early": "The CA is not valid yet, because a clock is wrong.",
    "expired": "The CA has expired.",
    "published": "The next CA is being added to the caBundles and does not sign yet.",
    "stable": "The CA is valid, and nothing is due.",
}
RESULTS: dict[Result, str] = {
    "ok": "The caBundles were updated.",
    "conflict": "The configuration was changed or deleted in the meantime. The controller retries.",
    "error": "The API server refused the write or did not respond.",
}
STEPS: dict[RotationAction, str] = {
    RotationAction.CREATE: "A CA was created.",
    RotationAction.KEEP: "An old CA stays trusted.",
    RotationAction.RETIRE: "An old CA was removed from the caBundles.",
    RotationAction.WITHDRAW: "The next CA was withdrawn.",
    RotationAction.SIGN: "The next CA became the current one.",
    RotationAction.PUBLISH: "The next CA was created and is being published.",
    RotationAction.ISSUE: "The webhook's certificate was issued.",
    RotationAction.BUNDLE: "The CA certificates in the Secret of the webhook's certificate were updated.",
}


class CertificateMetrics:
    """The metrics about certificates. Unknown times are NaN, so that they trigger no alerts."""

    def __init__(self, registry: MetricsRegistry) -> None:
        self._ca_expires_in = registry.gauge(
            "ca_expires_in_seconds", "Seconds until the current CA expires. NaN unless this controller is active."
        )
        self._ca_lifetime = registry.gauge(
            "ca_lifetime_seconds", "Total lifetime of the current CA. NaN unless this controller is active."
        )
        self.leaf_expires_in = registry.gauge(
            "leaf_expires_in_seconds",
            "Seconds until the webhook's certificate expires. NaN unless this controller is active.",
        )
        ca_state = registry.gauge(
            "ca_state", "1 for the current state of the CA, 0 for the others.", state=CA_STATE_LABELS
        )
        self._state_gauges = {label: ca_state.labels(label) for label in CA_STATE_LABELS}
        self.wrong_bundles = registry.gauge("ca_bundles_wrong", "caBundles that were incorrect at the last check.")
        repairs = registry.counter("ca_bundle_repairs", "Repairs of webhook configurations, by result.", result=RESULTS)
        self.repairs = {result: repairs.labels(result) for result in RESULTS}
        steps = registry.counter(
            "certificate_steps", "Reconciliation to create, renew or rotate certificates.", step=STEPS
        )
        self.steps = {action: steps.labels(action) for action in STEPS}
        self.failures = registry.counter("certificate_failures", "Reconciliations of the certificates that failed.")
        self.reset()

    def set_ca_state(self, state: CaState | None) -> None:
        """Set the state of the CA. None means that its Secret was refused."""
        self._set_state_label(state or "refused")
        if state is None:
            self._clear_ca_validity()

    def set_ca_validity(self, not_before: datetime, not_after: datetime, now: datetime) -> None:
        self._ca_expires_in.set((not_after - now).total_seconds())
        self._ca_lifetime.set((not_after - not_before).total_seconds())

    def reset(self) -> None:
        """Reset the metrics, because another controller is active."""
        self._set_state_label("standby")
        self.wrong_bundles.set(0)
        self.leaf_expires_in.set(math.nan)
        self._clear_ca_validity()

    def _clear_ca_validity(self) -> None:
        self._ca_expires_in.set(math.nan)
        self._ca_lifetime.set(math.nan)

    def _set_state_label(self, current: CaStateLabel | CaState) -> None:
        for label, gauge in self._state_gauges.items():
            gauge.set(label == current)
