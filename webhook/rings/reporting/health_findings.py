"""Turn the observed health of a ring into findings, for `status`, `doctor` and the controller's Events."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from webhook.common.commands import command
from webhook.common.findings.model import Finding, FindingKind
from webhook.common.findings.ring_codes import SLOW_START_ADVICE, WITHOUT_KEY, RingCode
from webhook.common.names.rings import Ring
from webhook.common.text import join_names
from webhook.rings.core.pods import RingPod, full_name
from webhook.rings.observation.client import ProbeError
from webhook.rings.reporting.age import age_findings
from webhook.rings.reporting.health import KeyProblem, NameSample, RingHealth, UnknownKey, format_names

_PROBE_ERRORS = {
    ProbeError.UNREACHABLE: (RingCode.CONTROLLER_BLOCKED, "connections from the controller time out or are rejected"),
    ProbeError.SLOW: (RingCode.SLOW_RESPONSE, "the Supervisor responds slowly, or not at all"),
    ProbeError.CLOSED: (RingCode.GATEWAY_CLOSED, "the HTTP gateway refuses connections"),
    ProbeError.INVALID_RESPONSE: (RingCode.GATEWAY_CLOSED, "the HTTP gateway sends an invalid response"),
    ProbeError.TOO_LARGE: (RingCode.RESPONSE_TOO_LARGE, "the HTTP gateway sends more than the controller reads"),
    ProbeError.TOKEN: (RingCode.GATEWAY_GUARDED, "the HTTP gateway requires a token"),
    ProbeError.KEY: (RingCode.KEY_UNKNOWN, "the controller does not know the ring key"),
}


def health_findings(ring: Ring, health: RingHealth, ring_pods: Sequence[RingPod] = ()) -> Iterator[Finding]:
    """Yield what is wrong with a ring's membership and leaders, and what keeps the controller from reaching it."""
    if health.stopped:
        yield finding_about(ring, health.stopped, RingCode.NO_ANSWER, "connections have just begun to fail")
    if health.lost:
        yield finding_about(ring, health.lost, RingCode.SPLIT, "running, but lost by the rest of the ring")
    if health.never_joined:
        yield finding_about(ring, health.never_joined, RingCode.NOT_JOINED, "running, but not a member yet")
    if health.merged:
        yield Finding(RingCode.MERGED, f"Supervisors of another ring have joined: {format_names(health.merged)}")
    if leaderless := [group for group, leader in health.leaders.items() if not leader]:
        yield Finding(RingCode.ELECTION_OPEN, f"no leader yet: {join_names(leaderless)}")
    if refusing := health.refused_token:
        yield finding_about(ring, refusing, RingCode.TOKEN_REFUSED, "the HTTP gateway refuses the managed token")
    for error, pods in health.unreachable.items():
        if error is not ProbeError.KEY or pods.count > sum(key.pods.count for key in health.keys):
            finding = finding_about(ring, pods, *_PROBE_ERRORS[error])
            is_starting = error is ProbeError.CLOSED and _may_be_starting(finding, ring_pods)
            yield replace(finding, advice=SLOW_START_ADVICE) if is_starting else finding
    for key in health.keys:
        message, advice = _explain_unknown_key(key)
        yield replace(finding_about(ring, key.pods, RingCode.KEY_UNKNOWN, message), advice=advice)
    yield from age_findings(health, ring_pods)


def _may_be_starting(finding: Finding, ring_pods: Sequence[RingPod]) -> bool:
    """Return whether the pods of a finding have not been Ready, and no flag explains their closed gateway."""
    named = [pod for pod in ring_pods if full_name(pod) in finding.pods]
    return bool(named) and not any(pod.has_been_ready or pod.gateway.is_restricted for pod in named)


def _explain_unknown_key(key: UnknownKey) -> tuple[str, str]:
    """Return the message and the advice about a user's Secret."""
    secret = f"the Secret {key.namespace}/{key.secret}"
    if key.problem is KeyProblem.FORBIDDEN:
        message = f"the controller is not allowed to read the ring key in {secret}"
        if not key.user:
            return message, RingCode.KEY_UNKNOWN.advice
        advice = f"To let the controller read the Secret, run: {_grant_commands(key)}"
    elif key.problem is KeyProblem.INVALID:
        message = f"{secret} is missing, or has no valid ring key"
        advice = "Store the key of the running pods in it again. It is their variable HAB_RING_KEY."
    else:
        message = f"started before the last change of {secret}, so the controller does not know the ring key"
        advice = (
            "If the key is still the same, replace these pods one at a time. If it is a new one, replace all pods of "
            "the ring at once, because pods with different keys cannot connect."
        )
    return message, f"{WITHOUT_KEY} {advice}"


def _grant_commands(key: UnknownKey) -> str:
    """Return the commands that let the controller read one Secret."""
    account = key.user.removeprefix("system:serviceaccount:")
    subject = command("--user={}", key.user) if account == key.user else command("--serviceaccount={}", account)
    create, role = command("kubectl -n {} create", key.namespace), f"habitat-webhook-{key.secret}"
    grant = command("{} role {} --verb=get --resource=secrets --resource-name={}", create, role, key.secret)
    return f"{grant} && " + command("{} rolebinding {} --role={} {}", create, role, role, subject)


def finding_about(ring: Ring, pods: NameSample, code: FindingKind, message: str) -> Finding:
    full_names = tuple(name if "/" in name else f"{ring.namespace}/{name}" for name in pods.first)
    return Finding(code, f"{format_names(pods)}: {message}", full_names)
