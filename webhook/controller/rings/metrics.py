"""Declare the metrics of the ring controller. Only those of `group_metrics` name a namespace, ring, or pod."""

from __future__ import annotations

from typing import Literal

from webhook.common.runtime.metrics import MetricsRegistry
from webhook.controller.rings import group_metrics
from webhook.rings.observation.client import ProbeError
from webhook.rings.repairs import RepairKind

Kind = Literal["peers", "config", "leader", "follower", "switchover", "service", "secret"]
Result = Literal["ok", "conflict", "gone", "error"]
KINDS: dict[Kind, str] = {
    "peers": "The annotation habitat.sh/peers of a pod.",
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

MESSAGES: dict[RepairKind, str] = {
    RepairKind.JOIN: "A member is alive.",
    RepairKind.FAILOVER: "A new leader replaces one whose container has ended, or whose pod is being deleted.",
    RepairKind.HANDOVER: "A new leader replaces one that was asked to hand over.",
    RepairKind.REPLACE_UNHEALTHY: "A new leader replaces one that is not healthy.",
    RepairKind.DEPARTURE: "A member's container has ended.",
    RepairKind.RESULT: "The result of an election, for a member that missed it.",
    RepairKind.HOLD: "An election stays open until the controller appoints a leader.",
    RepairKind.COPY: "The service of a member, for another member that needs it before gossip brings it.",
    RepairKind.FIRST: "A Ready pod becomes `first` in a bind to a service group.",
    RepairKind.SERVICE_BIND: "The address and the exports of a Service, for a pod that binds to it.",
}

PROBE_ERRORS: dict[ProbeError, str] = {
    ProbeError.UNREACHABLE: "The connection timed out, or the network rejected it.",
    ProbeError.CLOSED: "The connection was refused.",
    ProbeError.INVALID_RESPONSE: "The response did not come from a Supervisor.",
    ProbeError.TOO_LARGE: "The response was larger than the controller reads.",
    ProbeError.TOKEN: "The HTTP gateway requires a token.",
    ProbeError.KEY: "The controller does not know the ring key.",
}
PROBE_RESULTS: dict[str, str] = {"answered": "The Supervisor answered."} | {
    error.value: text for error, text in PROBE_ERRORS.items() if error is not ProbeError.KEY
}

_SECONDS = (0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60)
_HEAL_SECONDS = (1, 2.5, 5, 10, 20, 30, 60, 120, 300, 600, 1800)


class ControllerMetrics:
    """The metrics of one controller. The other components add theirs to the same registry."""

    def __init__(self) -> None:
        self.exposition = registry = MetricsRegistry()
        self.rings = registry.gauge("rings", "Rings with a live member.")
        self.members = registry.gauge("ring_members", "Live members of all rings.")
        self.largest = registry.gauge("ring_size_max", "Live members of the largest ring.")
        self.former_members = registry.gauge(
            "ring_former_members_max", "Former members of the ring that has the most. `status` names the ring."
        )
        self.unseeded = registry.gauge(
            "unseeded_pods", "Live members without a live peer, although their ring has others."
        )
        self.keys_missing = registry.gauge(
            "ring_keys_missing", "Managed ring keys that are missing although pods need them."
        )
        self.foreign = registry.gauge("foreign_services", "Rings whose Service name is taken by another Service.")
        self.leader = registry.gauge("leader", "1 if this controller is active, otherwise 0.")
        self.peers_seconds = registry.histogram(
            "peers_written_seconds", "Time from a pod's address to its first list of peers.", _SECONDS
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
        messages = registry.counter("gossip_messages", "Gossip messages to Supervisors, by kind.", kind=MESSAGES)
        self.messages = {kind: messages.labels(kind) for kind in MESSAGES}
        self.probes = registry.counter("gossip_questions", "Queries to Supervisors, by result.", result=PROBE_RESULTS)
        self.splits = registry.counter("ring_splits", "Ring splits that were found.")
        self.heal_seconds = registry.histogram(
            "ring_heal_seconds", "Time from finding a split until the ring is whole again.", _HEAL_SECONDS
        )
        self.split = registry.gauge("split_rings", "Rings that are split.")
        self.merged = registry.gauge("merged_rings", "Rings that have merged with another ring.")
        self.leaderless = registry.gauge(
            "leaderless_groups", "Leader groups without a pod that has the label habitat.sh/leader."
        )
        self.leaderless_seconds = registry.histogram(
            "leaderless_seconds", "Time from removing the label habitat.sh/leader to setting it again.", _SECONDS
        )
        self.crash_looping = registry.gauge(
            "crash_looping_pods", "Pods whose service keeps restarting inside a container that keeps running."
        )
        silent = registry.gauge(
            "silent_rings", "Rings with Supervisors that the controller cannot reach, by reason.", reason=PROBE_ERRORS
        )
        self.silent = {error: silent.labels(error) for error in PROBE_ERRORS}
        self.token_refused = registry.gauge("token_refusing_pods", "Pods whose gateway refuses the managed token.")
        self.failures = registry.counter("reconcile_failures", "Failed attempts to reconcile a ring.")
        self.depth = registry.gauge("queue_depth", "Rings that wait to be reconciled.")
        self.informer_silence = registry.gauge(
            "informer_silence_seconds", "Seconds since the API server last sent anything on the quietest watch."
        )
        self.groups = registry.computed(group_metrics.METRICS)

    def called(self, verb: str, resource: str, status: int) -> None:
        self.calls.labels(verb, resource, str(status)).inc()

    def probed(self, response: object) -> None:
        self.probes.labels(response.value if isinstance(response, ProbeError) else "answered").inc()
