"""Read the ring keys that users keep in Secrets of their own, where they have allowed the controller to.

A key is read from the Secret that the pod's own HAB_RING_KEY refers to, in the pod's own namespace, and is used only
for messages to that pod. So a pod gains nothing that the kubelet does not give it anyway.

A container keeps the key that the Secret had when it started, and no Supervisor tells which key it has. So the
controller remembers when each key was stored, and gives up a key that a Supervisor does not respond to.
"""

import math
import time
from collections import Counter, defaultdict
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from webhook.common.kube.client import ApiError
from webhook.common.kube.paths import path_to
from webhook.common.names.rings import Ring
from webhook.controller.core.context import RingContext
from webhook.controller.core.keys import KeyReconciler
from webhook.controller.core.reconciliation import Reconciliation
from webhook.rings.core import keys
from webhook.rings.core.pods import RingPod, leader_groups
from webhook.rings.gossip.reported import Election
from webhook.rings.gossip.rumors import ElectionRumor
from webhook.rings.reporting.health import KeyProblem
from webhook.rings.rounds.result import RoundResult

_GRANT_CHECK_SECONDS = 10.0
_SECRETS_PER_CHECK_INTERVAL = 50
"""With more Secrets than this, each is checked less often, which limits the checks to about five a second."""

_MAX_CHECKS_PER_STEP = 16
_MAX_VERSIONS = 8

_SKEW_SECONDS = 5.0
"""A container that waits for its Secret starts right after it, but the node's clock may be behind the API server's."""

_IGNORED_SECONDS, _IGNORED_MESSAGES = 10.0, 3
"""With the right key, a Supervisor confirms a message about its election within a second."""


class _Source(NamedTuple):
    """The entry of a Secret from which a pod gets its key."""

    namespace: str
    name: str
    entry: str


class _Version(NamedTuple):
    """The key that containers have got since some time, in seconds since the epoch. It is None if it is invalid."""

    since: float
    material: bytes | None

    def __repr__(self) -> str:
        return f"_Version(since={self.since})"


@dataclass(frozen=True, slots=True)
class _Secret:
    """What is known about one source. It is immutable, because other threads read it."""

    versions: tuple[_Version, ...] = ()
    """The keys that it has had, the oldest first."""
    granted: bool = False
    checked_at: float = -math.inf
    """This is a monotonic time."""
    last_start: float = 0.0
    """The start of the newest container that used it at that check."""

    def version_of(self, pod: RingPod) -> _Version | None:
        """Return the key that a pod has, or will get when it starts. Return None if it is older than all known ones."""
        started = math.inf if pod.running_since is None else max(pod.running_since, pod.created)
        if self.versions and started >= self.versions[0].since - _SKEW_SECONDS:
            return next((version for version in reversed(self.versions) if version.since <= started), self.versions[0])
        return None


@dataclass(slots=True)
class _Ignored:
    """The messages that have not changed the finished election of one Supervisor."""

    election: Election
    since: float
    count: int = 0


@dataclass(slots=True)
class _RingKeys:
    """The keys of one ring. A worker replaces `secrets`, and a round replaces the other fields."""

    secrets: Mapping[_Source, _Secret] = field(default_factory=dict)
    ignored: Mapping[str, _Ignored] = field(default_factory=dict)
    wrong: frozenset[tuple[str, float | None, bytes | None]] = field(default=frozenset(), repr=False)
    """The uid and the start of each container that has another key than assumed, and the assumed key."""


class OwnKeys:
    """Keeps the users' keys of all rings, in the active controller and in a standby. It writes nothing.

    `on_change` is called with a ring whose keys have changed.
    """

    def __init__(self, context: RingContext, managed: KeyReconciler, on_change: Callable[[Ring], None]) -> None:
        self.context, self.managed, self.on_change = context, managed, on_change
        self.user = ""
        """The controller's user name, or "" until a permission was missing."""
        self._rings: dict[Ring, _RingKeys] = {}
        self._counts: tuple[float, Counter[str]] = (-math.inf, Counter())

    def material(self, pod: RingPod) -> bytes | None:
        """Return the 32 bytes of a pod's key, its own or the managed one, or None. This is fast, in any thread."""
        if pod.ring and pod.key.secret == pod.ring.key_secret_in(pod.namespace):
            return self.managed.material(pod.ring)
        state, secret = self._lookup(pod)
        version = secret.version_of(pod) if secret else None
        if state is None or version is None or (pod.uid, pod.running_since, version.material) in state.wrong:
            return None
        return version.material

    def problem(self, pod: RingPod) -> KeyProblem | None:
        """Return why the key in a pod's own Secret is unknown. Return None if it is known, or was not checked yet."""
        _, secret = self._lookup(pod)
        if secret is None or self.material(pod) is not None:
            return None
        if not secret.granted:
            return KeyProblem.FORBIDDEN
        return KeyProblem.CHANGED if secret.versions and secret.versions[-1].material else KeyProblem.INVALID

    def _lookup(self, pod: RingPod) -> tuple[_RingKeys | None, _Secret | None]:
        source = _source_of(pod)
        state = self._rings.get(pod.ring) if source and pod.ring else None
        return state, state.secrets.get(source) if state and source else None

    def load(self, run: Reconciliation, pods: Sequence[RingPod]) -> None:
        """Check the Secrets of these pods that are due. Pass terminating pods, too. Only one worker has a ring."""
        ring = run.ring
        users: dict[_Source, list[RingPod]] = defaultdict(list)
        for pod in pods:
            if source := _source_of(pod):
                users[source].append(pod)
        if not users:
            self._rings.pop(ring, None)
            return
        state = self._rings.setdefault(ring, _RingKeys())
        before = state.secrets
        secrets = {source: before[source] for source in users if source in before}

        def check_due() -> float:
            due = [source for source in users if self._time_to_check(source, secrets.get(source), users[source]) <= 0]
            for source in due[:_MAX_CHECKS_PER_STEP]:
                secrets[source] = self._check(source, secrets.get(source, _Secret()), users[source])
            return max(0.0, min(self._time_to_check(source, secrets.get(source), users[source]) for source in users))

        run.attempt("own keys", check_due)
        # Without the key, the controller could not finish an election that it holds open, or a handover.
        still_needed = {_source_of(pod) for pod in _without_leader(pods, ready=True)}
        for source, secret in secrets.items():
            if secret.versions and not secret.granted and source not in still_needed:
                secrets[source] = _Secret((), checked_at=secret.checked_at, last_start=secret.last_start)
        state.secrets = secrets
        if _without_times(secrets) != _without_times(before):
            self.on_change(ring)

    def _time_to_check(self, source: _Source, secret: _Secret | None, pods: Sequence[RingPod]) -> float:
        """Return the seconds until a Secret is due. It is due at once if a container may have got a new key."""
        if secret is None or (secret.granted and _last_start(pods) > secret.last_start):
            return 0.0
        interval = self.context.settings.key_check
        if not secret.granted:
            interval = min(interval, _GRANT_CHECK_SECONDS)
        return secret.checked_at + interval * self._slowdown(source.namespace) - time.monotonic()

    def _slowdown(self, namespace: str) -> float:
        """Return the factor for the intervals of a namespace. One with many Secrets hardly slows down the others."""
        counted_at, counts = self._counts
        if time.monotonic() - counted_at > 1:
            counts = Counter(source.namespace for state in self._rings.copy().values() for source in state.secrets)
            self._counts = time.monotonic(), counts
        return max(1.0, min(counts.total(), counts[namespace] * len(counts)) / _SECRETS_PER_CHECK_INTERVAL)

    def _check(self, source: _Source, before: _Secret, pods: Sequence[RingPod]) -> _Secret:
        """Read a Secret if that is allowed. If it is deleted, the containers that run still have its key."""
        versions, granted = before.versions, before.granted or self._may_read(source)
        if granted:
            try:
                stored = self.context.client.get(
                    path_to("/api/v1/namespaces", source.namespace, "secrets", source.name)
                )
            except ApiError as error:
                if error.status not in (403, 404):
                    raise
                granted = error.not_found
            else:
                key = keys.read_ring_key(stored, source.entry)
                material = key.material if key else None
                if not versions or versions[-1].material != material:
                    since = keys.stored_at(stored, source.entry, has_changed=bool(versions))
                    versions = (*versions, _Version(since, material))[-_MAX_VERSIONS:]
        if not granted and not self.user:
            review = {"apiVersion": "authentication.k8s.io/v1", "kind": "SelfSubjectReview"}
            response = self.context.client.create("/apis/authentication.k8s.io/v1/selfsubjectreviews", review)
            self.user = response["status"]["userInfo"]["username"]
        return _Secret(versions, granted, time.monotonic(), _last_start(pods))

    def _may_read(self, source: _Source) -> bool:
        """Ask for the permission, because refused requests for Secrets look like an attack in the audit log."""
        attributes = {"verb": "get", "resource": "secrets", "namespace": source.namespace, "name": source.name}
        review = {
            "apiVersion": "authorization.k8s.io/v1",
            "kind": "SelfSubjectAccessReview",
            "spec": {"resourceAttributes": attributes},
        }
        response = self.context.client.create("/apis/authorization.k8s.io/v1/selfsubjectaccessreviews", review)
        return bool(response["status"]["allowed"])

    def observe(self, ring: Ring, pods: Sequence[RingPod], result: RoundResult) -> None:
        """Give up the key of a Supervisor that keeps its own leader in spite of messages, while no pod has the label.

        The members of its group then elect by themselves, and their leader gets the label. Only one thread has a ring.
        """
        if (state := self._rings.get(ring)) is None:
            return
        containers = {(pod.uid, pod.running_since) for pod in pods}
        wrong = {entry for entry in state.wrong if entry[:2] in containers}
        unlabeled = {pod.uid for pod in _without_leader(pods) if _source_of(pod)}
        elections = {s.pod.uid: s.election for s in result.supervisors if s.election}
        ignored = {
            uid: entry
            for uid, entry in state.ignored.items()
            if uid in unlabeled and elections.get(uid, entry.election) == entry.election
        }
        now = time.monotonic()
        for message in result.sent:
            pod, election = message.recipient.pod, message.recipient.election
            if pod.uid in unlabeled and isinstance(message.rumor, ElectionRumor) and election and election.finished:
                entry = ignored.setdefault(pod.uid, _Ignored(election, now))
                if entry.count >= _IGNORED_MESSAGES and now - entry.since >= _IGNORED_SECONDS:
                    wrong.add((pod.uid, pod.running_since, self.material(pod)))
                    self.context.log("warning", "the pod has another ring key", ring=str(ring), pod=pod.name)
                    self.on_change(ring)
                entry.count += 1
        state.ignored, state.wrong = ignored, frozenset(wrong)


def _source_of(pod: RingPod) -> _Source | None:
    """Return where a pod gets its key, or None if that is not a Secret of the user."""
    if pod.ring is None or pod.key.secret in ("", pod.ring.key_secret_in(pod.namespace)):
        return None
    return _Source(pod.namespace, pod.key.secret, pod.key.entry)


def _last_start(pods: Sequence[RingPod]) -> float:
    return max(pod.running_since or 0.0 for pod in pods)


def _without_leader(pods: Sequence[RingPod], *, ready: bool = False) -> list[RingPod]:
    """Return the pods of the groups in which no pod has the leader label, or none that is also Ready and stays."""

    def leads(pod: RingPod) -> bool:
        return bool(pod.leader_label) and (not ready or (pod.ready and pod.live))

    return [pod for group in leader_groups(pods).values() if not any(map(leads, group)) for pod in group]


def _without_times(secrets: Mapping[_Source, _Secret]) -> dict[_Source, tuple[bool, tuple[_Version, ...]]]:
    return {source: (secret.granted, secret.versions) for source, secret in secrets.items()}
