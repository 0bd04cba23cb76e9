"""The way from a controller to the model's Supervisors: what they answer is read, and what they are told is sent, by
the product's own code.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from random import Random

from tests.controller.rings.model.kubelet import Nodes
from tests.supervisor.running.gossip import ALIVE
from tests.supervisor.running.supervisor import Supervisor
from webhook.controller.rings.gossip.message import ElectionRumor, Rumor, frame
from webhook.controller.rings.gossip.reported import ReportedState, Speaker, reported_state, speaker
from webhook.controller.rings.gossip.roster import ProbeError
from webhook.controller.rings.pods import Member

LOST = 0.1
"""The share of questions and messages that do not arrive."""


@dataclass(slots=True)
class Line:
    """A `webhook.controller.rings.gossip.roster.Line`."""

    nodes: Nodes
    random: Random
    minorities: list[str] = field(default_factory=list)
    """Each time that a leader was named to a member whose gateway shows less than most of the group's pods."""

    def identify(self, pod: Member) -> Speaker | ProbeError:
        there = self._reach(pod)
        return there if isinstance(there, ProbeError) else speaker(there.services()) or ProbeError.INVALID_RESPONSE

    def fetch_state(self, pod: Member) -> ReportedState | ProbeError:
        there = self._reach(pod)
        return there if isinstance(there, ProbeError) else reported_state(there.butterfly())

    def send(self, pod: Member, rumor: Rumor) -> ProbeError | None:
        there = self._reach(pod)
        if isinstance(there, ProbeError):
            return there
        assert pod.ring is not None
        if isinstance(rumor, ElectionRumor):
            running = {p.address for p in self.nodes.pods if p.ring == pod.ring and p.stored.running_since is not None}
            shown, _ = there.shown
            seen = {known.address for known in shown.values() if known.health == ALIVE} | {there.address}
            if 2 * len(running & seen) <= len(running):
                self.minorities.append(f"{there.identity} sees {len(running & seen)} of {len(running)}: named a leader")
        there.receive(frame(rumor, self.nodes.key_of(pod.ring)))
        return None

    def _reach(self, pod: Member) -> Supervisor | ProbeError:
        there = self.nodes.at(pod.address)
        if self.random.random() < LOST:
            return ProbeError.UNREACHABLE
        return there if there is not None and there.listening else ProbeError.CLOSED
