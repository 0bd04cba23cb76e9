"""Choose what Kubernetes itself says about a pod that is not ready, so that `status` needs no rule for each cause.

The kubelet and the scheduler write their reasons into the pod's status, or only into Events. The reason for a claim
that is not bound is in the Events of that claim.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from webhook.common.objects.raw import mapping, objects, string
from webhook.common.text import escape_controls, truncate
from webhook.diagnosis.status.causes import may_quote_secret
from webhook.diagnosis.status.events import ObjectEvent, parse_time
from webhook.diagnosis.status.log_patterns import may_repeat_secret, without_secrets

MAX_QUOTES = 5
MAX_QUOTE_LENGTH = 600
"""The kubelet wraps an error in several others, so the cause is at the end. A longer message loses its middle."""

_MAX_CLAIMS = 16
_MAX_EVENTS_PER_OBJECT = 2

_WITHOUT_CAUSE = frozenset(
    {"ContainersNotReady", "ContainersNotInitialized", "CrashLoopBackOff", "BackOff", "FailedScheduling"}
)
"""These reasons only repeat the state of a container, or the pod's condition PodScheduled."""

_WITH_OUTPUT = frozenset({"Unhealthy", "ProbeWarning", "FailedPostStartHook", "FailedPreStopHook"})

_PROGRESS = ("PodScheduled", "PodReadyToStartContainers", "Initialized", "ContainersReady")

Fields = Mapping[str, Any]


@dataclass(frozen=True, slots=True)
class Quote:
    """One statement of Kubernetes."""

    reason: str
    message: str
    source: str = ""
    """The container or the claim that it is about, unless that is the pod as a whole."""
    has_output: bool = False
    """Whether it repeats what a container, a probe, or a hook has printed."""

    @property
    def text(self) -> str:
        """A single line that is safe to print."""
        message = " ".join(self.message.split())
        if len(message) > MAX_QUOTE_LENGTH:
            message = f"{truncate(message, MAX_QUOTE_LENGTH // 3)}{message[-2 * MAX_QUOTE_LENGTH // 3 :]}"
        return escape_controls(": ".join(filter(None, (self.source, truncate(self.reason, 64), message))))


@dataclass(frozen=True, slots=True)
class Statements:
    """What the status of a pod says, and which of its Events can still be true."""

    quotes: tuple[Quote, ...] = ()
    progressed_at: float = 0.0
    """When the pod last passed a step of its start. Earlier Events are about obstacles that it has overcome."""

    ready_containers: frozenset[str] = frozenset()
    claims: tuple[str, ...] = ()
    """The claims that a pod may wait for. There are none once its volumes are mounted."""


@dataclass(frozen=True, slots=True)
class UnboundClaim:
    """A claim that is not bound. Its Events are sorted by time."""

    phase: str
    volume: str
    """The PersistentVolume that it names, if any."""
    events: Sequence[ObjectEvent] = ()


def read_statements(pod: Fields, *, has_started: bool) -> Statements:
    """Return the statements about a pod. `has_started` says whether any of its containers has."""
    status = mapping(pod, "status")
    containers = [*objects(status, "initContainerStatuses"), *objects(status, "containerStatuses")]
    conditions = objects(status, "conditions")
    quotes = [Quote(string(c, "reason"), string(c, "message")) for c in conditions if c.get("status") == "False"]
    quotes += [quote for container in containers if not container.get("ready") for quote in _states(container)]
    passed = (c for c in conditions if c.get("status") == "True" and c.get("type") in _PROGRESS)
    return Statements(
        tuple(_distinct(quotes)[:MAX_QUOTES]),
        max((parse_time(string(condition, "lastTransitionTime")) for condition in passed), default=0.0),
        frozenset(string(container, "name") for container in containers if container.get("ready")),
        () if has_started else tuple(_claims(pod))[:_MAX_CLAIMS],
    )


def _states(container: Fields) -> Iterator[Quote]:
    state, source = mapping(container, "state"), f"container {string(container, 'name')}"
    waiting = mapping(state, "waiting")
    reason = string(waiting, "reason")
    yield Quote(reason, string(waiting, "message"), source, has_output=reason == "PostStartHookError")
    run = mapping(state, "terminated") or (mapping(mapping(container, "lastState"), "terminated") if waiting else {})
    if run.get("exitCode"):
        # With FallbackToLogsOnError, this is the end of the log.
        lines = list(filter(str.strip, string(run, "message").splitlines()))
        is_safe = not may_repeat_secret(lines) and len(list(without_secrets(lines))) == len(lines)
        message = string(run, "message") if is_safe else ""
        is_killed = run.get("reason") == "OOMKilled"
        yield Quote(string(run, "reason"), message or ("out of memory" if is_killed else ""), source, bool(message))


def _claims(pod: Fields) -> Iterator[str]:
    for volume in objects(mapping(pod, "spec"), "volumes"):
        if name := string(mapping(volume, "persistentVolumeClaim"), "claimName"):
            yield name
        elif "ephemeral" in volume:  # kubernetes.io, "Ephemeral Volumes", "PersistentVolumeClaim naming"
            yield f"{string(mapping(pod, 'metadata'), 'name')}-{string(volume, 'name')}"


def select_quotes(
    statements: Statements, events: Sequence[ObjectEvent], unbound_claims: Mapping[str, UnboundClaim]
) -> list[Quote]:
    """Return the quotes for a pod, given its Events, the oldest first, and its unbound claims by name."""
    current = (
        event
        for event in events
        if event.last >= statements.progressed_at and event.container not in statements.ready_containers
    )
    quotes = [*statements.quotes, *_newest(current)]
    for name, claim in unbound_claims.items():
        state = f"not bound to its PersistentVolume {claim.volume}" if claim.volume else "not bound"
        quotes += _newest(claim.events, f"claim {name}") or [Quote(claim.phase, state, f"claim {name}")]
    return _distinct(quotes)[:MAX_QUOTES]


def _newest(events: Iterable[ObjectEvent], source: str = "") -> list[Quote]:
    """Return the newest Event of each of the last reasons."""
    by_reason: dict[str, Quote] = {}
    for event in events:
        about = source or (f"container {truncate(event.container, 63)}" if event.container else "")
        if _has_cause(quote := Quote(event.reason, event.message, about, event.reason in _WITH_OUTPUT)):
            by_reason.pop(event.reason, None)
            by_reason[event.reason] = quote
    return list(by_reason.values())[-_MAX_EVENTS_PER_OBJECT:]


def _has_cause(quote: Quote) -> bool:
    """Return whether a quote names a cause. After a failed pull, a second Event says only "Error: ErrImagePull"."""
    says_more = quote.message.removeprefix("Error: ").removeprefix("Err") not in ("", "ImagePull", "ImagePullBackOff")
    is_effect = quote.reason in _WITHOUT_CAUSE or "CONTAINER_EXITED" in quote.message  # A probe has come too late.
    return says_more and not is_effect and not may_quote_secret(quote.message)


def _distinct(quotes: Iterable[Quote]) -> list[Quote]:
    """Drop the quotes that name no cause, or that end like an earlier one, as an Event repeats a container's state."""
    by_ending: dict[str, Quote] = {}
    for quote in filter(_has_cause, quotes):
        if len(by_ending) < MAX_QUOTES and not any(quote.message.endswith(ending) for ending in by_ending):
            by_ending[quote.message[-80:]] = quote
    return list(by_ending.values())
