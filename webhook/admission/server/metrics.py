"""Declare and record the metrics of `serve`. To limit cardinality, no label has a user's name or value."""

import math
from collections.abc import Callable
from typing import TYPE_CHECKING, Literal

from prometheus_client import Counter, Gauge, Histogram, generate_latest

from webhook.admission.decision import Decision
from webhook.admission.lookups import LOOKUP_RESULTS, LookupResult
from webhook.admission.server.errors import ErrorKind
from webhook.common.findings.apply_warnings import ApplyWarning
from webhook.common.findings.links import reference_link
from webhook.common.findings.pod_warnings import PodWarning
from webhook.common.runtime.metrics import MetricsRegistry
from webhook.common.runtime.worker_totals import WorkerTotals
from webhook.inject.annotations.demands import Action
from webhook.inject.reasons import Reason

if TYPE_CHECKING:
    from webhook.admission.namespaces import NamespaceCache
    from webhook.common.runtime.http.tls import Certificate


EndpointName = Literal["mutate", "validate"]
ENDPOINTS: dict[EndpointName, str] = {"mutate": "A pod.", "validate": "A workload."}

_WORKLOAD_RESULTS = {
    "denied": "The workload was refused.",
    "warned": "The workload was accepted with warnings.",
    "silent": "The workload was accepted without warnings.",
}
_ROLLOUT_RESULTS = {
    "allowed": "The pod may be deleted.",
    "delayed": "The rollout waits for another pod.",
    "unchecked": "The StatefulSet or its pods could not be read, so the pod may be deleted. The log says why.",
}
_ACTIONS = {
    Action.ENFORCE.value: "The pod was refused.",
    Action.WARN.value: "The pod was accepted with a warning. An enforced rule would refuse it.",
    Action.AUDIT.value: "The pod was accepted and recorded in the audit log. An enforced rule would refuse it.",
}
_DURATION_BUCKETS = (0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1)
"""A review takes a few hundred microseconds. The API server gives up after seconds."""


class ServeMetrics:
    """The metrics of all workers."""

    def __init__(self, workers: int = 1) -> None:
        self.exposition = registry = MetricsRegistry()
        self.totals = WorkerTotals(registry.registry, registry.sums, workers) if workers > 1 else None
        self._declare_review_metrics(registry)
        self._declare_namespace_metrics(registry)
        self._declare_policy_metrics(registry)
        loads = registry.counter(
            "certificate_loads",
            "How often a certificate was read, by result.",
            result={"loaded": "New connections use it.", "refused": "It is invalid. The previous one stays in use."},
        )
        self.certificate_loaded = loads.labels("loaded")
        self.certificate_refused = loads.labels("refused")
        self._expiry = registry.gauge(
            "certificate_expires_in_seconds",
            "Seconds until the served certificate expires. Negative if it has expired, NaN if there is none.",
        )
        self._lifetime = registry.gauge(
            "certificate_lifetime_seconds", "Total lifetime of the served certificate. NaN if there is none."
        )
        self._in_flight = registry.sum("in_flight_requests", "Requests that are being received or processed.")
        self._connections = registry.sum("connections", "Open connections.")
        self._sources: dict[Gauge, Callable[[], float]] = {}

    def _declare_review_metrics(self, registry: MetricsRegistry) -> None:
        reviews = registry.counter(
            "reviews", "Reviews of pods, by reason code.", reason={r.code: r.sentence for r in Reason}
        )
        self.reviews = {reason.code: reviews.labels(reason.code) for reason in Reason}
        workloads = registry.counter("workload_reviews", "Reviews of workloads, by result.", result=_WORKLOAD_RESULTS)
        self._workloads = {result: workloads.labels(result) for result in _WORKLOAD_RESULTS}
        warning_kinds = (*ApplyWarning, *PodWarning)
        warnings = registry.counter(
            "workload_warnings",
            "Warnings about workloads, by code.",
            code={kind.code: f"`{kind.outline}`: [more]({reference_link(kind)})." for kind in warning_kinds},
        )
        self._warnings = {kind.code: warnings.labels(kind.code) for kind in warning_kinds}
        rollouts = registry.counter(
            "rollout_reviews",
            "Reviews of a StatefulSet's deletions in a leader group, by result.",
            result=_ROLLOUT_RESULTS,
        )
        self.rollout_reviews = {result: rollouts.labels(result) for result in _ROLLOUT_RESULTS}
        kinds = {kind.label: kind.meaning for kind in ErrorKind}
        errors = registry.counter("errors", "Requests and connections that failed, by kind.", kind=kinds)
        self.errors = {kind: errors.labels(kind.label) for kind in ErrorKind}
        durations = registry.histogram(
            "review_duration_seconds",
            "Time from the complete request to its response, by endpoint.",
            _DURATION_BUCKETS,
            endpoint=ENDPOINTS,
        )
        self.duration: dict[EndpointName, Histogram] = {name: durations.labels(name) for name in ENDPOINTS}

    def _declare_namespace_metrics(self, registry: MetricsRegistry) -> None:
        self._namespaces = registry.gauge("namespaces", "Namespaces in the server's cache.")
        self._namespaces_synced = registry.gauge(
            "namespaces_synced",
            "1 if all namespaces were read from the API server. 0 before that, and with serve.namespaces=none.",
        )
        self._namespaces_age = registry.gauge(
            "namespaces_age_seconds",
            "Time since the last message from the API server, which sends one every minute. NaN before the first.",
        )
        self._namespaces_age.set(math.nan)
        reads = registry.counter(
            "namespace_reads",
            "How often a review had to wait until its namespace was read from the API server, by result.",
            result=LOOKUP_RESULTS,
        )
        self.namespace_reads: dict[LookupResult, Counter] = {result: reads.labels(result) for result in LOOKUP_RESULTS}

    def _declare_policy_metrics(self, registry: MetricsRegistry) -> None:
        unmet = registry.counter(
            "policy_unmet", "How often a pod did not meet a policy rule, by the action of the rule.", action=_ACTIONS
        )
        self.policy_unmet = {action.value: unmet.labels(action.value) for action in Action}
        loads = registry.counter(
            "policy_loads",
            "How often the policy was read, by result.",
            result={"loaded": "New reviews use it.", "refused": "It is invalid. The last good policy stays in force."},
        )
        self.policy_loaded, self.policy_refused = loads.labels("loaded"), loads.labels("refused")
        self.policy_generation = registry.gauge("policy_generation", "How many policies were loaded since the start.")
        self.policy_rules = registry.gauge("policy_rules", "Rules in the current policy.")
        self.policy_error = registry.gauge(
            "policy_last_error",
            "1 if the policy file is invalid, so the last good policy or none is in force.",
        )

    def count_pod(self, decision: Decision) -> None:
        """Count the review of a pod."""
        self.reviews[decision.reason].inc()
        for _, action in decision.unmet:
            self.policy_unmet[action].inc()

    def count_workload(self, decision: Decision) -> None:
        """Count the review of a workload."""
        result = "denied" if decision.decision == "deny" else "warned" if decision.warnings else "silent"
        self._workloads[result].inc()
        for code in decision.warning_codes:
            self._warnings[code].inc()

    def watch_server(
        self, certificate: Certificate, *, in_flight: Callable[[], int], connections: Callable[[], int]
    ) -> None:
        """Set the functions that provide the values of gauges about the server."""
        self._sources |= {self._expiry: certificate.expires_in, self._lifetime: certificate.lifetime}
        self._sources |= {self._in_flight: in_flight, self._connections: connections}

    def watch_namespaces(self, namespaces: NamespaceCache) -> None:
        """Set the functions that provide the values of gauges about namespaces."""
        self._sources |= {self._namespaces: lambda: len(namespaces), self._namespaces_age: namespaces.age}
        self._sources[self._namespaces_synced] = lambda: namespaces.synced

    def refresh(self) -> None:
        """Publish the gauges of this worker, also for scrapes that another one serves. Call this once a second."""
        for gauge, read_value in self._sources.items():
            gauge.set(read_value())
        if self.totals:
            self.totals.publish()

    def text(self) -> bytes:
        """Return the metrics in Prometheus' text format."""
        self.refresh()
        return generate_latest(self.totals or self.exposition.registry)
