"""Ask a deleted leader to keep running, before a round has probed anything (`leaders/effects/keep_running.py`).

The request has to arrive while the pod's hook still sleeps. On busy nodes, the probes of one round can take longer, and
the Lease may be moving. So a standby sends this request, too. It decides nothing, and the active controller withdraws
it if there is nothing to wait for.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field

from webhook.inject.lifecycle import LEADER_SLEEP_SECONDS
from webhook.rings.core.pods import RingPod, leader_groups
from webhook.rings.leaders import timings
from webhook.rings.leaders.effects import keep_running
from webhook.rings.leaders.evidence import status
from webhook.rings.observation.registry import SupervisorRegistry


@dataclass(slots=True)
class FirstRequests:
    """Sends one request to each deleted leader of a ring."""

    registry: SupervisorRegistry
    _tries_until: dict[str, float] = field(default_factory=dict)
    """When the hook of each of those leaders has stopped sleeping, by pod uid, or 0 if it has the request."""
    _labeled: set[str] = field(default_factory=set)
    """The uids of the leaders in the last round. A deleted leader may lose its label before the next one begins."""

    def send(self, pods: Sequence[RingPod], now: float) -> None:
        groups = leader_groups(pods)
        labeled = {pod.uid for pod in pods if pod.leader_label}
        have_led, self._labeled = {*labeled, *self._labeled, *self._tries_until}, labeled
        leaders = [
            pod for group in groups.values() for pod in group if pod.uid in have_led and _may_hand_over(pod, group)
        ]
        self._tries_until = {pod.uid: self._tries_until.get(pod.uid, now + LEADER_SLEEP_SECONDS) for pod in leaders}
        known = {uid: self.registry.last_known(uid) for uid, deadline in self._tries_until.items() if now < deadline}
        due = [pod for pod in leaders if pod.uid in known and known[pod.uid].member_id]

        def deliver(pod: RingPod) -> bool:
            sizes = (sum(map(status.is_running, members)) for members in (groups[pod.service_group], pods))
            seconds = timings.step_down_seconds(*sizes)
            # The time is above the term of each earlier request, which only a probe would show.
            rumor = keep_running.request(pod.service_group, known[pod.uid].member_id, int(now), seconds)
            return self.registry.client.send(pod, rumor) is None

        results = self.registry.map_pods(deliver, due)
        self._tries_until |= {pod.uid: 0.0 for pod, is_delivered in zip(due, results, strict=True) if is_delivered}


def _may_hand_over(pod: RingPod, group: Sequence[RingPod]) -> bool:
    is_deleted = pod.terminating_or_finished and pod.running_since is not None and not pod.node_lost
    return is_deleted and any(other.live and other.ready for other in group)
