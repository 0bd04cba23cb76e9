"""Disrupt running rings of simulated Supervisors, and measure how long they take to become whole again."""

import time
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from uuid import uuid4

from testbed.rings.installation import Installation
from testbed.simulation.nodes import SupervisorNodes
from testbed.simulation.pod import SupervisorPod
from testbed.simulation.whole import elected, leaderless, problems
from testbed.supervisor.age import former_members
from testbed.supervisor.running.supervisor import Supervisor
from webhook.rings.gossip.rumors import frame

TIMEOUT = 180.0
"""A busy machine needs up to a minute for what takes seconds on an idle one."""
_POLL_SECONDS = 0.1


@dataclass(frozen=True, slots=True)
class Outcome:
    """The result of waiting for a ring."""

    seconds: float
    """The time until no problem was left, or until the timeout."""
    problems: tuple[str, ...]
    """The problems that remained at the timeout."""

    @property
    def healed(self) -> bool:
        return not self.problems


@dataclass(frozen=True, slots=True)
class Ring:
    """A Deployment whose pods have a ring to themselves."""

    rings: Installation
    nodes: SupervisorNodes
    namespace: str
    name: str

    def pods(self) -> list[SupervisorPod]:
        return self.nodes.pods_in(self.namespace, self.name)

    def start(self, replicas: int, **annotations: str) -> Outcome:
        """Create the Deployment in a ring of the same name, and wait until that is whole. Keywords are annotations."""
        self.rings.deploy(self.namespace, self.name, replicas, ring=self.name, **annotations)
        return self.settle(replicas)

    def make_old(self, count: int) -> None:
        """Tell the Supervisors of this many former members."""

        def tell(process: Supervisor) -> None:
            for rumor in former_members(count, binds=()):
                process.receive(frame(rumor, process.key))

        for process in filter(None, (pod.process for pod in self.pods())):
            self.nodes.call(tell, process)

    def settle(
        self, replicas: int, *, timeout: float = TIMEOUT, new: Callable[[SupervisorPod], bool] = bool
    ) -> Outcome:
        """Wait until the ring is whole and has exactly `replicas` pods, all of which satisfy `new`."""

        def find_problems() -> list[str]:
            pods = self.pods()
            new_pods = [p for p in pods if new(p)]
            if (len(pods), len(new_pods)) != (replicas, replicas):
                return [f"{self.name}: {len(pods)} pods, {len(new_pods)} of them new, instead of {replicas}"]
            return self.nodes.call(problems, pods)

        return wait(find_problems, timeout)


def wait(find_problems: Callable[[], list[str]], timeout: float = TIMEOUT) -> Outcome:
    """Poll until a function returns no problems, or until the timeout."""
    started_at = time.monotonic()
    while (remaining := find_problems()) and time.monotonic() - started_at < timeout:
        time.sleep(_POLL_SECONDS)
    return Outcome(time.monotonic() - started_at, tuple(remaining))


def strangers(ring: Ring, others: Ring) -> list[str]:
    """Return a problem for each member of the other ring that a Supervisor of this ring has met."""

    def find_problems() -> list[str]:
        ids = {p.process.identity: p.name for p in theirs if p.process is not None}
        return [
            f"{p.name} has met {ids[identity]} of {others.name}"
            for p in ours
            if p.process is not None
            for identity in p.process.members
            if identity in ids
        ]

    ours, theirs = ring.pods(), others.pods()
    return ring.nodes.call(find_problems)


def partition(ring: Ring) -> Outcome:
    """Split a ring into halves for a minute, and measure from the end of the split."""
    pods = ring.pods()
    half = len(pods) // 2
    with ring.nodes.cut(pods[:half], pods[half:]):
        time.sleep(60)
    return ring.settle(len(pods))


def rolling_restart(ring: Ring) -> Outcome:
    """Replace all pods, as `kubectl rollout restart` does."""
    size, annotation = len(ring.pods()), {"example.com/restarted": uuid4().hex}
    ring.rings.patch_template(ring.namespace, ring.name, {"metadata": {"annotations": annotation}})
    return ring.settle(size, new=lambda pod: annotation.items() <= pod.annotations.items())


def scale_after_reelection(ring: Ring, replicas: int) -> Outcome:
    """Kill the leader, wait for its successor, and then scale up. Only the scaling is measured."""
    size = len(ring.pods())
    ring.nodes.kill(leader(ring))
    healed = ring.settle(size)
    assert healed.healed, healed
    ring.rings.scale(ring.namespace, ring.name, replicas)
    return ring.settle(replicas)


def leader_killed(ring: Ring) -> Outcome:
    """Kill the leader with SIGKILL, and measure until the others follow a new leader."""
    killed = leader(ring)
    killed_process = killed.process
    survivors = [pod.process for pod in ring.pods() if pod is not killed and pod.process]

    def find_problems() -> list[str]:
        restarted = [killed.process] if killed.process and killed.process is not killed_process else []
        return leaderless(survivors, *restarted)

    ring.nodes.kill(killed)
    return wait(lambda: ring.nodes.call(find_problems))


def arrival(ring: Ring) -> Outcome:
    """Add a pod, and measure from the moment that it has an address."""
    before = ring.pods()
    ring.rings.scale(ring.namespace, ring.name, len(before) + 1)
    addressed = wait(
        lambda: [] if any(p.address for p in ring.pods() if p not in before) else ["no new pod has an address"]
    )
    assert addressed.healed, addressed
    return ring.settle(len(before) + 1)


def leader(ring: Ring) -> SupervisorPod:
    """Wait for the pod of the elected leader. A restarted container can reopen the election briefly."""
    return ring.rings.wait("a leader", lambda: ring.nodes.call(elected, ring.pods()), seconds=TIMEOUT)


def reboot(rings: Sequence[Ring]) -> Outcome:
    """Restart all nodes that run pods of these rings. The pods come back with each other's addresses."""
    sizes = [len(ring.pods()) for ring in rings]
    rings[0].nodes.reboot(*{pod.node for ring in rings for pod in ring.pods()})

    def find_problems() -> list[str]:
        merged = [
            problem for ring in rings for other in rings if ring is not other for problem in strangers(ring, other)
        ]
        return merged + [
            p for ring, size in zip(rings, sizes, strict=True) for p in ring.settle(size, timeout=0).problems
        ]

    return wait(find_problems)


def at_once(trial: Callable[[Ring], Outcome], rings: Sequence[Ring]) -> list[Outcome]:
    """Run a trial on several rings in parallel."""
    with ThreadPoolExecutor(len(rings)) as pool:
        return list(pool.map(trial, rings))
