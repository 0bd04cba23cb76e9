"""Detect WriteRefused: the API server refuses a write of the controller. `findings.writes` describes the Events."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass

from webhook.common.findings.event_reasons import EventReason
from webhook.common.findings.model import Finding
from webhook.common.findings.pod_causes import Cause
from webhook.common.findings.ring_codes import RingCode
from webhook.common.findings.writes import Write
from webhook.diagnosis.status.causes import UnreadyReason, missing_reference
from webhook.diagnosis.status.events import ObjectEvent
from webhook.rings.core.pods import RingPod, full_name

_MAX_AGE_SECONDS = 150.0
"""The controller retries at least once a minute, and updates the Event within another 30 seconds. An older Event is
from a controller that has stopped before the refusal ended."""

_BY_ACTION = {write.action: write for write in Write}

SecretName = tuple[str, str]


@dataclass(frozen=True, slots=True)
class RefusedWrite:
    """A write that is still refused, and its newest Event."""

    write: Write
    event: ObjectEvent


def current_refusals(events: Iterable[ObjectEvent], now: float) -> Iterator[RefusedWrite]:
    """Yield the refusals that still hold, from the controller's Events."""
    newest: dict[tuple[str, str], ObjectEvent] = {}
    for event in events:
        key = event.uid, event.action
        if event.action in _BY_ACTION and event.last >= newest.get(key, event).last:
            newest[key] = event
    for event in newest.values():
        if event.reason != EventReason.REFUSAL_ENDED.code and now - event.last < _MAX_AGE_SECONDS:
            yield RefusedWrite(_BY_ACTION[event.action], event)


def refused_secrets(pods: Iterable[RingPod], by_owner: Mapping[str, Sequence[RefusedWrite]]) -> set[SecretName]:
    """Return the Secrets whose existence decides whether a refusal does harm."""
    return {secret for pod, refusal in _concerned(pods, by_owner) if (secret := _secret_of(pod, refusal.write))}


def refusal_findings(
    pods: Iterable[RingPod],
    by_owner: Mapping[str, Sequence[RefusedWrite]],
    secrets: Mapping[SecretName, bool | None],
    reasons: Mapping[str, UnreadyReason],
) -> Iterator[Finding]:
    """Yield a finding for each refusal that harms these pods. `reasons` says why pods are not Ready, by uid."""
    affected: dict[str, list[str]] = defaultdict(list)
    for pod, refusal in _concerned(pods, by_owner):
        if _does_harm(refusal, _secret_of(pod, refusal.write), secrets, reasons.get(pod.uid)):
            affected[refusal.event.message].append(full_name(pod))
    for message, names in affected.items():
        yield Finding(RingCode.WRITE_REFUSED, message, tuple(names))


def follower_finding(refusal: RefusedWrite) -> Finding:
    """Return the finding about a workload that the controller cannot update for its channel."""
    event = refusal.event
    message = f"it cannot follow its channel. {event.message}"
    return Finding(RingCode.WRITE_REFUSED, message, subject=f"{event.kind}/{event.name}", namespace=event.namespace)


def _concerned(
    pods: Iterable[RingPod], by_owner: Mapping[str, Sequence[RefusedWrite]]
) -> Iterator[tuple[RingPod, RefusedWrite]]:
    for pod in pods:
        for refusal in () if pod.terminating_or_finished else by_owner.get(pod.owner.uid, ()):
            if refusal.event.namespace == pod.namespace:
                yield pod, refusal


def _secret_of(pod: RingPod, write: Write) -> SecretName | None:
    if pod.ring is None or write not in (Write.KEY, Write.TOKEN):
        return None
    name_in = pod.ring.key_secret_in if write is Write.KEY else pod.ring.token_secret_in
    return pod.namespace, name_in(pod.namespace)


def _does_harm(
    refusal: RefusedWrite,
    secret: SecretName | None,
    secrets: Mapping[SecretName, bool | None],
    reason: UnreadyReason | None,
) -> bool:
    """Return whether a refusal matters. The controller cannot read Secrets, so the user or the kubelet knows better."""
    if secret is None:
        return True
    if (exists := secrets.get(secret)) is not None:
        return not exists
    lacks_token = refusal.write is Write.TOKEN and reason is not None and reason.cause is Cause.TOKEN_MISSING
    is_missed = lacks_token or reason == missing_reference("Secret", secret[1])
    return is_missed or refusal.event.reason != EventReason.SECRET_NOT_VERIFIED.code
