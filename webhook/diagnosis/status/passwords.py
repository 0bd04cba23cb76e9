"""Find the members of a group that cannot log in to their leader, because their Secret has another password."""

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence

from webhook.common.findings.model import Finding
from webhook.common.findings.ring_codes import RingCode
from webhook.common.text import join_names
from webhook.diagnosis.status.safeguards import Safeguards
from webhook.diagnosis.status.services import Evidence
from webhook.rings.core.pods import RingPod, full_name

_Secret = tuple[str, str]
"""The namespace and the name of a Secret."""

_START_SECONDS = 60.0
"""If the Secrets cannot be compared, a member gets this long to become Ready."""


def secrets_to_compare(pods: Iterable[RingPod], safeguards: Mapping[str, Safeguards]) -> set[_Secret]:
    return {secret for pair in _waiting_members(pods, safeguards) for secret in pair}


def password_findings(pods: Sequence[RingPod], evidence: Evidence, name: Callable[[RingPod], str]) -> Iterator[Finding]:
    for (leaders, own), members in _waiting_members(pods, evidence.safeguards).items():
        keys = [password.key for password in evidence.safeguards[members[0].uid].protection.plan.leader.passwords]
        old, new = (evidence.passwords.get(secret) for secret in (leaders, own))
        if old and new:
            differs = any((old.get(key) or "").rstrip("\n") != (new.get(key) or "").rstrip("\n") for key in keys)
        else:
            differs = any(evidence.now - (pod.running_since or evidence.now) > _START_SECONDS for pod in members)
        if differs:
            verb = "has" if old and new else "seems to have"
            message = f"the Secret {own[1]} {verb} another password than the leader's, {leaders[1]}"
            names = join_names(list(map(name, members)))
            yield Finding(RingCode.PASSWORDS_DIFFER, f"{names}: {message}", tuple(map(full_name, members)))


def _waiting_members(
    pods: Iterable[RingPod], safeguards: Mapping[str, Safeguards]
) -> dict[tuple[_Secret, _Secret], list[RingPod]]:
    """Return the pods that are not Ready, and have another Secret than their leader, by its Secret and their own."""
    known = ((pod, safeguards[pod.uid].protection.password_secret) for pod in pods if pod.uid in safeguards)
    members = [(pod, (pod.namespace, secret)) for pod, secret in known if secret and not pod.terminating_or_finished]
    of_leaders = {pod.identity: secret for pod, secret in members if pod.leader_label}
    waiting = defaultdict(list)
    for pod, secret in members:
        if not pod.ready and of_leaders.get(pod.identity, secret) != secret:
            waiting[of_leaders[pod.identity], secret].append(pod)
    return waiting
