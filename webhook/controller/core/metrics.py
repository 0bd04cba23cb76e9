"""Declare the metrics of the core. `../metrics.py` adds those of the features."""

from typing import Literal

from webhook.common.runtime.metrics import MetricsRegistry

Kind = Literal["peers", "config", "leader", "follower", "switchover", "service", "secret"]
Result = Literal["ok", "conflict", "gone", "error"]
KINDS: dict[Kind, str] = {
    "peers": "The annotation habitat.sh/peers or habitat.sh/awaited-members of a pod.",
    "config": "The annotation habitat.sh/config-generation of a pod, or the checksum in a pod template.",
    "leader": "The label habitat.sh/leader of a pod.",
    "follower": "The label habitat.sh/follower of a pod.",
    "switchover": "The response to a request for a switchover, on a pod.",
    "service": "A ring's Service.",
    "secret": "A ring's key.",
}
RESULTS: dict[Result, str] = {
    "ok": "It succeeded.",
    "conflict": "The object has changed. The controller tries again.",
    "gone": "The pod or its namespace is being deleted.",
    "error": "It failed. The controller tries again, with a growing delay.",
}

SECONDS = (0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60)


class CoreMetrics:
    def __init__(self) -> None:
        self.exposition = registry = MetricsRegistry()
        self.rings = registry.gauge("rings", "Rings with a live member.")
        self.members = registry.gauge("ring_members", "Live members of all rings.")
        self.largest = registry.gauge("ring_size_max", "Live members of the largest ring.")
        self.unseeded = registry.gauge(
            "unseeded_pods", "Live members without a live peer, although their ring has others."
        )
        self.keys_missing = registry.gauge(
            "ring_keys_missing", "Managed ring keys that are missing although pods need them."
        )
        self.foreign = registry.gauge("foreign_services", "Rings whose Service name is taken by another Service.")
        self.leader = registry.gauge("leader", "1 if this controller is active, otherwise 0.")
        self.peers_seconds = registry.histogram(
            "peers_written_seconds", "Time from a pod's address to its first list of peers.", SECONDS
        )
        writes = registry.counter("writes", "Writes to the API, by object and result.", kind=KINDS, result=RESULTS)
        self.writes = {(k, r): writes.labels(k, r) for k in KINDS for r in RESULTS}
        self.calls = registry.counter(
            "api_calls",
            "Requests to the API server by verb, resource and status.",
            verb="a verb of the API",
            resource="a resource of the API, in plural",
            status="an HTTP status, or 0 for no answer",
        )
        self.failures = registry.counter("reconcile_failures", "Failed attempts to reconcile a ring.")
        self.depth = registry.gauge("queue_depth", "Rings that wait to be reconciled.")
        self.informer_silence = registry.gauge(
            "informer_silence_seconds", "Seconds since the API server last sent anything on the quietest watch."
        )

    def called(self, verb: str, resource: str, status: int) -> None:
        self.calls.labels(verb, resource, str(status)).inc()
