"""Declare the metrics of the features, on or off. Only those of `group_metrics` name a namespace, ring, or pod."""

from webhook.controller.core.metrics import SECONDS, CoreMetrics
from webhook.controller.reporting import group_metrics
from webhook.rings.messages import MessageKind
from webhook.rings.observation.client import ProbeError

MESSAGES: dict[MessageKind, str] = {
    MessageKind.JOIN: "A member is alive.",
    MessageKind.FAILOVER: "A new leader replaces one whose container has ended, or whose pod is being deleted.",
    MessageKind.HANDOVER: "A new leader replaces one that was asked to hand over.",
    MessageKind.REPLACE_UNHEALTHY: "A new leader replaces one that is not healthy.",
    MessageKind.DEPARTURE: "A member's container has ended.",
    MessageKind.RESULT: "The result of an election, for a member that missed it.",
    MessageKind.HOLD: "An election stays open until the controller appoints a leader.",
    MessageKind.SUSPICION: "A leader may have failed together with the other pods of its node.",
    MessageKind.KEEP_RUNNING: "A deleted leader has to wait for its handover, or may stop now.",
    MessageKind.COPY: "The service of a member, for another member that needs it before gossip brings it.",
    MessageKind.APPLIED: "The applied configuration or the uploaded files of a group, for a member that lacks them.",
    MessageKind.FIRST: "A Ready pod becomes `first` in a bind to a service group.",
    MessageKind.SERVICE_BIND: "The address and the exports of a Service, for a pod that binds to it.",
}

PROBE_ERRORS: dict[ProbeError, str] = {
    ProbeError.UNREACHABLE: "The connection timed out, or the network rejected it.",
    ProbeError.SLOW: "The pod accepted the connection, but the response timed out.",
    ProbeError.CLOSED: "The connection was refused.",
    ProbeError.INVALID_RESPONSE: "The response did not come from a Supervisor.",
    ProbeError.TOO_LARGE: "The response was larger than the controller reads.",
    ProbeError.TOKEN: "The HTTP gateway requires a token.",
    ProbeError.KEY: "The controller does not know the ring key.",
}
PROBE_RESULTS: dict[str, str] = {"answered": "The Supervisor answered."} | {
    error.value: text for error, text in PROBE_ERRORS.items() if error is not ProbeError.KEY
}

_HEAL_SECONDS = (1, 2.5, 5, 10, 20, 30, 60, 120, 300, 600, 1800)


class ControllerMetrics(CoreMetrics):
    """The metrics of one controller. The other components add theirs to the same registry."""

    def __init__(self) -> None:
        super().__init__()
        registry = self.exposition
        self.former_members = registry.gauge(
            "ring_former_members_max", "Former members of the ring that has the most. `status` names the ring."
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
            "leaderless_seconds", "Time from removing the label habitat.sh/leader to setting it again.", SECONDS
        )
        self.crash_looping = registry.gauge(
            "crash_looping_pods", "Pods whose service keeps restarting inside a container that keeps running."
        )
        silent = registry.gauge(
            "silent_rings", "Rings with Supervisors that the controller cannot reach, by reason.", reason=PROBE_ERRORS
        )
        self.silent = {error: silent.labels(error) for error in PROBE_ERRORS}
        self.token_refused = registry.gauge("token_refusing_pods", "Pods whose gateway refuses the managed token.")
        self.groups = registry.computed(group_metrics.METRICS)

    def probed(self, response: object) -> None:
        self.probes.labels(response.value if isinstance(response, ProbeError) else "answered").inc()
