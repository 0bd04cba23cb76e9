"""Describe in sentences what has changed between two snapshots. This module does no I/O."""

from collections.abc import Iterator, Mapping
from typing import Any

from testbed.demo import scene
from testbed.demo.client import WRITES
from testbed.demo.pauses import Pause
from testbed.demo.snapshot import PodView, Snapshot
from testbed.demo.state import Source
from webhook.common.findings.pod_causes import Cause
from webhook.common.findings.ring_codes import RingCode

Sentence = tuple[Source, str]

LASTING_SECONDS = 7.0
"""Every new ring has short waits and errors, such as a key that does not exist yet. Only longer ones are reported."""

_CERTAIN_ERRORS = (RingCode.CRASH_LOOP.code, Cause.WAITS_FOR_BIND.code)
"""`status` has already waited before it reports these."""

_PHASE_SENTENCES = {
    "ready": "{pod} is Ready.",
    "unready": "{pod} is no longer Ready.",
    "crashing": "The service in {pod} crashes, so the pod does not become Ready and gets no requests.",
    "restarting": "The container of {pod} has exited. Kubernetes restarts it after a back-off.",
    "terminating": "{pod} is terminating.",
}


class Narrator:
    """Reports each change once."""

    def __init__(self) -> None:
        self._previous = Snapshot()
        self._previous_at = 0.0
        self._pause = Pause()
        self._nicknames: dict[str, str] = {}
        self._since: dict[object, float] = {}
        self._reported: set[object] = set()

    def lasting_errors(self, snapshot: Snapshot) -> list[Mapping[str, Any]]:
        """Return the errors of a snapshot that have been reported."""
        return [error for error in snapshot.errors if (error["ring"], error["code"]) in self._reported]

    def with_nicknames(self, text: str) -> str:
        """Replace the names of pods in a text by their nicknames."""
        for name, nickname in self._nicknames.items():
            text = text.replace(name, nickname)
        return text

    def describe_pods(self, snapshot: Snapshot) -> Iterator[Sentence]:
        """Yield the changes of pods since the last call of `describe_consequences`."""
        previous = {pod.uid: pod for pod in self._previous.pods}
        for pod in snapshot.pods:
            self._nicknames = self._nicknames | {pod.name: pod.nickname}
            yield from (("cluster", text) for text in _pod_changes(previous.get(pod.uid), pod))

    def describe_consequences(self, snapshot: Snapshot, now: float) -> Iterator[Sentence]:
        """Yield what the controller, the client and `status` have newly reported, and move on to this snapshot."""
        previous, self._previous = self._previous, snapshot
        known_events = {(event["reason"], event["note"]) for event in previous.events}
        for event in reversed(snapshot.events):
            if (event["reason"], event["note"]) not in known_events:
                yield "controller", self.with_nicknames(_without_advice(event))
        if snapshot.hold and snapshot.hold != previous.hold:
            yield "controller", f"The election is held open, because {snapshot.hold}."
        if previous.writes_are_failing and snapshot.writes.served == previous.writes.served:
            self._pause.add(previous, now - self._previous_at)
        self._previous_at = now
        for name, outages in snapshot.outages.items():
            for seconds in outages[len(previous.outages.get(name, ())) :]:
                cause = ""
                if name == WRITES:
                    cause, self._pause = self._pause.main_cause(), Pause()
                ending = f"mainly because {cause}" if cause else "and are served again"
                yield "client", f"{name} failed for {seconds:.1f} s, {ending}."
        yield from self._lasting_conditions(snapshot, now)

    def _lasting_conditions(self, snapshot: Snapshot, now: float) -> Iterator[Sentence]:
        current: dict[tuple[str, str], Sentence] = {
            (pod.uid, pod.waits_for): ("cluster", f"{pod.nickname} is waiting for {pod.waits_for}.")
            for pod in snapshot.pods
            if pod.phase == "waiting"
        }
        for error in snapshot.errors:
            text = self.with_nicknames(f"{error['code']}: {error['message']}")
            current[error["ring"], error["code"]] = "status", text
        self._since = {key: self._since.get(key, now) for key in current}
        self._reported &= current.keys()
        for key, sentence in current.items():
            is_due = key[1] in _CERTAIN_ERRORS or now - self._since[key] >= LASTING_SECONDS
            if is_due and key not in self._reported:
                self._reported.add(key)
                yield sentence


def _without_advice(event: Mapping[str, Any]) -> str:
    """Return the note of an Event. A warning is cut after its first sentence, because the rest is general advice."""
    note: str = event["note"]
    return note.partition(". ")[0].removesuffix(".") + "." if event["warning"] else note


def _pod_changes(old: PodView | None, new: PodView) -> Iterator[str]:
    if old is None:
        yield f"{new.nickname} is created with version {new.version}."
        return
    if (old.phase, new.phase, new.leads) == ("ready", "unready", False) and new.workload[2] == scene.DATABASE:
        yield f"{new.nickname} is not Ready until it follows a leader again."
    elif (old.phase, new.phase) == ("off", "restarting"):
        yield f"{new.nickname} starts again."
    elif new.phase != old.phase and new.phase in _PHASE_SENTENCES:
        yield _PHASE_SENTENCES[new.phase].format(pod=new.nickname)
    if new.leads and not old.leads:
        yield f"{new.nickname} is the leader now."
    if old.greeting and new.greeting and new.greeting != old.greeting:
        yield f'{new.nickname} has reloaded its configuration, and says "{new.greeting}".'
