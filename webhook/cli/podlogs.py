"""Find out why pods are not ready, from the logs of a few of them."""

from __future__ import annotations

import time
from collections.abc import Iterable, Sequence
from concurrent.futures import ThreadPoolExecutor
from itertools import islice

from webhook.controller.rings.pods import Member
from webhook.diagnosis.rings.causes import UnreadyReason
from webhook.diagnosis.rings.startup import Container, NoLog, Stage, explain
from webhook.kube.client import Client
from webhook.kube.errors import ApiError

MOST_LOGS = 20
"""Logs to read at a time. Pods of one workload that exit with the same code share one."""

_AT_A_TIME = 8
_LINES = 50
_BYTES = 64 * 1024
_TIMEOUT_SECONDS = 5.0
"""Time limit for one log, which the API server fetches from the node."""

_CACHE_SECONDS = 30.0

Lines = Sequence[str] | NoLog
Key = tuple[object, ...]


class PodLogs:
    """Explains pods that are not ready."""

    def __init__(self, client: Client) -> None:
        self._client = client
        self._read: dict[Key, tuple[float, Lines]] = {}

    def reasons(self, pods: Iterable[tuple[Member, Container]], now: float) -> dict[str, UnreadyReason]:
        """Return why, by the pod's uid; without pods that may only need time. now: as in `Cluster.now`."""
        staged = [(m, container, container.stage(now)) for m, container in pods]
        needed: dict[Key, tuple[Member, Container, Stage]] = {}
        for each in staged:
            if each[2] in (Stage.ENDED, Stage.UNREADY):
                needed.setdefault(_key(*each), each)
        self._refresh(dict(islice(needed.items(), MOST_LOGS)))
        found = {}
        for m, container, stage in staged:
            _, lines = self._read.get(_key(m, container, stage), (0.0, NoLog.MISSING))
            if reason := explain(container, stage, lines):
                found[m.uid] = reason
        return found

    def _refresh(self, needed: dict[Key, tuple[Member, Container, Stage]]) -> None:
        """Read the logs that are needed, unless they are cached, and forget all others."""
        now = time.monotonic()
        kept = {key: known for key, known in self._read.items() if key in needed and now - known[0] < _CACHE_SECONDS}
        wanted = [key for key in needed if key not in kept]
        if wanted:
            with ThreadPoolExecutor(_AT_A_TIME) as threads:
                logs = threads.map(lambda key: self._tail(*needed[key]), wanted)
                kept |= {key: (now, lines) for key, lines in zip(wanted, logs, strict=True)}
        self._read = kept

    def _tail(self, m: Member, container: Container, stage: Stage) -> Lines:
        previous = stage is Stage.ENDED and container.again
        try:
            text = self._client.log(
                m.path, container.name, previous=previous, lines=_LINES, most=_BYTES, seconds=_TIMEOUT_SECONDS
            )
        except ApiError as error:
            return NoLog.FORBIDDEN if error.status == 403 else NoLog.MISSING
        return text.decode(errors="replace").splitlines()


def _key(m: Member, container: Container, stage: Stage) -> Key:
    """Return a key that is equal for pods whose logs say the same."""
    if stage is Stage.ENDED:
        return m.owner.uid, container.exit_code, container.killer
    return (m.uid,)
