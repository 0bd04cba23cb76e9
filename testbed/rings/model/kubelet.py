"""Simulate nodes, which assign addresses, run containers, and project annotations into files, each with a delay."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from functools import cache
from itertools import count
from random import Random
from typing import Any

from testbed.kubelet.timing import FILE_SECONDS, PROBE_SECONDS
from testbed.rings.model.apiserver import MASTER_KEY, PORT, ApiServer, StoredPod, Volume
from testbed.samples.pods import a_pod, injected, with_redis
from testbed.supervisor.running.clock import Clock
from testbed.supervisor.running.network import Network
from testbed.supervisor.running.probes import Prober
from testbed.supervisor.running.service import HEALTHY, Package, Storage
from testbed.supervisor.running.supervisor import Supervisor
from webhook.annotations.rings import Ring

MAX_REPORT_SECONDS = 1.5
"""The maximum delay until a change of a container appears in the pod's status."""
GRACE_PERIOD_SECONDS = 30.0
"""The default of terminationGracePeriodSeconds, which the API server adds to the time of a deletion."""
BACK_OFF_SECONDS = 10.0
"""The delay before a container that has exited by itself is restarted."""


@dataclass(frozen=True, slots=True)
class Template:
    """One revision of a workload's pod template. Its probes and its preStop hook are those of the real webhook."""

    ring: Ring
    group: str = "default"
    elects_leader: bool = True
    package: Package = HEALTHY
    probes_replication: bool = False
    """Whether the container has its own readiness probe, which passes once the service has caught up."""
    volume: Volume = Volume.NONE
    stateless: bool = False
    start_delay: float = 0.0
    """The extra seconds between the assignment of a pod's address and the start of its container."""
    max_file_delay: float = 0.0
    """The maximum seconds that an annotation takes to reach its file, or 0 for the usual delay."""

    @property
    def container(self) -> Mapping[str, Any]:
        return _injected_container(self.elects_leader, self.probes_replication)


@cache
def _injected_container(elects_leader: bool, probes_replication: bool) -> Mapping[str, Any]:
    own = {"readinessProbe": {"exec": {"command": ["caught-up"]}, "failureThreshold": 2}} if probes_replication else {}
    annotations = with_redis(topology="leader" if elects_leader else "standalone")
    return injected(a_pod(annotations, ports=[{"containerPort": PORT}], **own))[0]


_key_of = cache(MASTER_KEY.key_of)


@dataclass(eq=False, slots=True)
class Pod:
    """The actual state of a pod on its node. The API server's copy, `stored`, lags behind it."""

    stored: StoredPod
    template: Template
    address: str = ""
    process: Supervisor | None = None
    starts: int = 0
    """How often its container has started."""
    peers_file: str = ""
    """The content of the peers file that its container has mounted."""
    terminated: bool = False
    node_down: bool = False
    pending_syncs: int = 0
    last_report_at: float = 0.0
    status: dict[str, Any] = field(default_factory=lambda: {"ready": False})
    """The fields of `stored` as the kubelet reports them whenever it reaches the API server."""
    volume: Storage | None = None
    """The volume with the service's data. Without one, each container starts with an empty directory."""

    @property
    def ring(self) -> Ring:
        return self.stored.ring

    @property
    def running(self) -> Supervisor | None:
        return self.process if self.process is not None and self.process.running else None

    def peer_addresses(self) -> set[str]:
        """Return every address that its peers file has now, or will have after the next sync."""
        return {line for text in (self.peers_file, self.stored.peers or "") for line in text.split("\n") if line}

    def sync(self) -> None:
        """Project the current value of the annotation into the file, as the kubelet does."""
        self.pending_syncs -= 1
        self.peers_file = self.stored.peers or ""


class Nodes(Network):
    """All kubelets, the network between their nodes, and the assignment of addresses.

    With `keyed`, every ring has its own key.

    Without keys, an address does not go to another ring while a file, a Supervisor, or a controller still has it in the
    old ring. `reuse_after` replaces this rule: a released address goes to any pod after that many seconds.
    """

    controllers_know: Callable[[str, Ring], bool]
    """Returns whether a controller still has an address in a ring. `Cluster` sets it, because nodes cannot see that."""

    def __init__(
        self,
        clock: Clock,
        server: ApiServer,
        random: Random,
        *,
        keyed: bool = True,
        reuse_after: float | None = None,
    ) -> None:
        self.clock, self.server, self.random = clock, server, random
        self.keyed = keyed
        super().__init__()
        self.free: list[str] = []
        self._unused_addresses = (f"10.0.{n >> 8}.{n & 255}" for n in count(1))
        self.reuse_after = reuse_after
        self.released_at: dict[str, float] = {}
        self.pods: list[Pod] = []
        self.by_address: dict[str, Pod] = {}
        self.processes: list[tuple[Ring, Supervisor]] = []
        self.exits: list[tuple[str, int]] = []
        self.address_changes = 0
        self.claims: dict[str, Storage] = {}
        self.off: set[str] = set()
        self.isolated: set[str] = set()
        """The nodes that reach neither another node nor the API server."""
        self.hanging: set[str] = set()
        """The nodes whose kubelet does nothing, while their containers keep running."""
        self.shutting_down: set[str] = set()
        self.not_ready: set[str] = set()
        """The nodes that Kubernetes knows to be unusable."""
        self.draining: set[str] = set()
        self.numbers = count(1)
        """This numbers the pods of all workloads."""
        self.on_started: Callable[[Pod, Supervisor], None] = lambda pod, process: None
        self.on_network_changed: list[Callable[[], None]] = []
        self._postponed: list[tuple[Callable[[str], bool], Callable[..., None], Pod, tuple[Any, ...]]] = []
        server.on_peers_changed = self._project
        server.on_claim_removed = lambda name: self.claims.pop(name, None)

    def supervisor_at(self, address: str) -> Supervisor | None:
        """Return the Supervisor that runs at an address, whether it can be reached or not."""
        pod = self.by_address.get(address)
        return pod.running if pod is not None else None

    def key_of(self, ring: Ring) -> bytes | None:
        return _key_of(ring).material if self.keyed else None

    def reach(self, sender: str, address: str) -> Supervisor | None:
        pod = self.by_address.get(address)
        source = self.by_address.get(sender)
        if pod is None or source is None:
            return None
        here, there = source.stored.node, pod.stored.node
        return pod.running if self.connects(here, there) and not self.is_cut(here, there) else None

    # -- failures of nodes --------------------------------------------------------------------------------------------
    def connects(self, node: str, other: str) -> bool:
        """Return whether packets pass between two nodes. If not, they are dropped, and no connection is refused."""
        if node in self.off or other in self.off:
            return False
        return node == other or (node not in self.isolated and other not in self.isolated)

    def reaches_api(self, node: str) -> bool:
        return self.server.available and node not in self.off and node not in self.isolated

    def kubelet_runs(self, node: str) -> bool:
        return node not in self.off and node not in self.hanging

    def kubelet_syncs(self, node: str) -> bool:
        return self.reaches_api(node) and node not in self.hanging

    def starts_pods(self, node: str) -> bool:
        return self.kubelet_syncs(node) and node not in self.shutting_down

    def shut_down(self, node: str, grace_period: float) -> None:
        """Terminate the pods of a node without deleting them, and then turn it off.

        See https://kubernetes.io/docs/concepts/cluster-administration/node-shutdown/#graceful-node-shutdown.
        """
        self.shutting_down.add(node)
        if self.kubelet_syncs(node):
            self.not_ready.add(node)
        for pod in self.pods:
            if pod.stored.node == node and not pod.stored.terminating:
                self.clock.after(self._pre_stop_seconds(pod) if pod.running else 0, self._finish, pod)
        self._complete_shutdown(node, self.clock.now + grace_period)

    def _finish(self, pod: Pod) -> None:
        """End a pod of a node that shuts down. If its kubelet cannot report that, it starts again with the node."""
        stored = pod.stored
        if stored.node not in self.shutting_down or stored.terminating or not self.kubelet_runs(stored.node):
            return
        phase = self.random.choice(("Succeeded", "Failed")) if pod.running else "Failed"
        self._stop(pod, clean=True)
        if self.kubelet_syncs(stored.node):
            pod.terminated = True
            self.pods.remove(pod)
            self._release(pod)
            self._report(pod, final_phase=phase, running_since=None, ready=False)

    def _complete_shutdown(self, node: str, deadline: float, *, is_empty: bool = False) -> None:
        """Turn a node off once its last pod has ended, and its kubelet has had the time to report that."""
        if node in self.shutting_down and (is_empty or self.clock.now >= deadline):
            self.power_off(node)
        elif node in self.shutting_down:
            is_empty = not any(pod.stored.node == node for pod in self.pods)
            self.clock.after(MAX_REPORT_SECONDS, lambda: self._complete_shutdown(node, deadline, is_empty=is_empty))

    def power_off(self, node: str) -> None:
        """Stop a node without a word. Its volumes remain."""
        self.off.add(node)
        self.shutting_down.discard(node)
        for pod in self.pods:
            if pod.stored.node == node and pod.address:
                self._stop(pod, clean=False)
                pod.node_down = True
        self.resume()

    def power_on(self, node: str) -> None:
        """Boot a node. Its pods get new containers and new addresses."""
        self.off.discard(node)
        for pod in self.pods:
            if pod.stored.node == node and pod.address:
                self._release(pod)
                pod.status |= {"running_since": None, "ready": False, "restarts": pod.starts}
                self.clock.after(self.random.uniform(0.5, 3), self._when, self.kubelet_syncs, self._recover, pod)
        self.resume()

    def resume(self) -> None:
        """Continue the work that is possible again. Call this after any change to a node or to the API server."""
        postponed, self._postponed = self._postponed, []
        for condition, call, pod, arguments in postponed:
            self._when(condition, call, pod, *arguments)
        for pod in self.pods:
            self.clock.after(self.random.uniform(0.01, MAX_REPORT_SECONDS), self._write_status, pod, {})
        for listener in self.on_network_changed:
            listener()

    def _when(self, condition: Callable[[str], bool], call: Callable[..., None], pod: Pod, *arguments: Any) -> None:
        """Make a call for a pod as soon as a condition holds for its node."""
        if condition(pod.stored.node):
            call(pod, *arguments)
        else:
            self._postponed.append((condition, call, pod, arguments))

    # -- creation and deletion ----------------------------------------------------------------------------------------
    def create(self, pod: Pod) -> None:
        if pod.stored.volume is Volume.CLAIM:
            pod.volume = self.claims.setdefault(pod.stored.claim, Storage())
        elif pod.stored.volume is Volume.EMPTY_DIR:
            pod.volume = Storage()
        self.pods.append(pod)
        self.server.create(pod.stored)
        self.clock.after(self.random.uniform(0.1, 2), self._when, self.starts_pods, self._create_sandbox, pod)

    def _create_sandbox(self, pod: Pod) -> None:
        if pod.terminated or pod.stored.terminating:
            return
        self._assign_address(pod)
        self.clock.after(pod.template.start_delay + self.random.uniform(0.1, 3), self._start, pod)

    def _assign_address(self, pod: Pod) -> None:
        """Assign the address that was released last, which is the worst that an IPAM can do."""
        pod.address = next((a for a in reversed(self.free) if not self._is_reserved(a, pod)), "") or next(
            self._unused_addresses
        )
        self.free = [address for address in self.free if address != pod.address]
        self.by_address[pod.address] = pod
        self._report(pod, address=pod.address, running_since=None, ready=False)

    def _is_reserved(self, address: str, pod: Pod) -> bool:
        """Return whether the assignment would break assumption (a) or (b) of tests/controller/rings/test_model.py."""
        if address in pod.peer_addresses():
            return True
        if self.reuse_after is not None:
            return self.clock.now < self.released_at.get(address, 0.0) + self.reuse_after
        return not self.keyed and any(
            self._is_known_in(address, ring) for ring in {p.ring for p in self.pods} - {pod.ring}
        )

    def _is_known_in(self, address: str, ring: Ring) -> bool:
        """Return whether a file, a Supervisor, or a controller still has an address in a ring."""
        ring_pods = (pod for pod in self.pods if pod.ring == ring)
        if any(address in pod.peer_addresses() for pod in ring_pods) or self.controllers_know(address, ring):
            return True
        living = [process for own_ring, process in self.processes if own_ring == ring and process.running]
        return any(
            (address in supervisor.initial and not supervisor.seeding_over)
            or any(entry.address == address for entry in supervisor.members.values())
            for supervisor in living
        )

    def delete(self, pod: Pod, *, graceful: bool) -> None:
        if pod.stored.terminating:
            return
        if graceful:
            self.server.update(pod.stored, terminating=True, deletion_deadline=self.clock.now + GRACE_PERIOD_SECONDS)
            self._when(self.kubelet_syncs, self._run_pre_stop_hook, pod)
        else:
            self._stop(pod, clean=False)
            pod.terminated = True
            self.clock.after(self.random.uniform(0, 10), self._remove, pod)

    def force_delete(self, pod: Pod) -> None:
        """Remove a pod of a node that is off from the API server, without waiting for its kubelet."""
        pod.terminated = True
        self._remove(pod)

    def _run_pre_stop_hook(self, pod: Pod) -> None:
        seconds = self._pre_stop_seconds(pod)
        self.clock.after(seconds, self._when, self.kubelet_runs, self._terminate, pod, self.random.uniform(0, 1))

    def _pre_stop_seconds(self, pod: Pod) -> float:
        return pod.template.container["lifecycle"]["preStop"]["sleep"]["seconds"] + self.random.uniform(0, 2)

    def _terminate(self, pod: Pod, seconds: float) -> None:
        self._stop(pod, clean=True)
        pod.terminated = True
        self.clock.after(seconds, self._when, self.kubelet_syncs, self._remove, pod)

    def _remove(self, pod: Pod) -> None:
        self.server.remove(pod.stored)
        if pod in self.pods:
            self.pods.remove(pod)
            self._release(pod)

    def _release(self, pod: Pod) -> None:
        if self.by_address.get(pod.address) is pod:
            del self.by_address[pod.address]
        self.released_at[pod.address] = self.clock.now
        self.free += [pod.address] if pod.address else []
        pod.address = ""

    # -- containers ---------------------------------------------------------------------------------------------------
    def _start(self, pod: Pod) -> None:
        self._when(lambda node: self.kubelet_runs(node) and node not in self.shutting_down, self._start_container, pod)

    def _start_container(self, pod: Pod) -> None:
        if pod.terminated or pod.stored.terminating or pod.node_down or pod.running or not pod.address:
            return
        pod.starts += 1
        # The random prefix keeps member ids from sorting in the order in which they were created.
        pod.process = Supervisor(
            self.clock,
            self,
            self.random,
            identity=f"{self.random.getrandbits(16):04x}-{pod.stored.uid}/{pod.starts}",
            address=pod.address,
            hostname=pod.stored.name,
            group=f"web.{pod.template.group}",
            leads=pod.template.elects_leader,
            package=pod.template.package,
            storage=pod.volume,
            file=lambda: pod.peers_file,
            key=self.key_of(pod.ring),
            exited=lambda code: self._exited(pod, code),
        )
        self.processes.append((pod.ring, pod.process))
        self.on_started(pod, pod.process)
        self._report(pod, running_since=self.clock.now, container_id=f"containerd://{pod.stored.uid}-{pod.starts}")
        container = pod.template.container
        prober = Prober(pod.process, container["startupProbe"], container["readinessProbe"]["failureThreshold"])
        self.clock.after(self.random.uniform(0, PROBE_SECONDS), self._probe, pod, prober)

    def _probe(self, pod: Pod, prober: Prober) -> None:
        process = prober.supervisor
        if process is not pod.running:
            return
        passes = process.service.caught_up if pod.template.probes_replication else process.healthy
        if prober.changes_readiness(passes=passes):
            self._report(pod, ready=prober.ready)
        self.clock.after(PROBE_SECONDS, self._probe, pod, prober)

    def _exited(self, pod: Pod, code: int) -> None:
        self.exits.append((pod.stored.uid, code))
        self._report(pod, running_since=None, ready=False, restarts=pod.starts)
        self.clock.after(BACK_OFF_SECONDS, self._start, pod)

    def _stop(self, pod: Pod, *, clean: bool) -> None:
        process = pod.running
        if process is not None and clean:
            process.terminate()
        elif process is not None:
            process.kill()

    def restart(self, pod: Pod, *, clean: bool, downtime: float) -> None:
        """Restart a pod's container, which is down for `downtime` seconds."""
        if pod.running is None or pod.stored.terminating:
            return
        self._stop(pod, clean=clean)
        self._report(pod, running_since=None, ready=False, restarts=pod.starts)
        self.clock.after(downtime, self._start, pod)

    def restart_node(self, node: str, downtime: float) -> None:
        """Kill all pods of a node, and restart them with new addresses. The API server learns of it only then."""
        for pod in [p for p in self.pods if p.stored.node == node and p.address and not p.node_down]:
            self._stop(pod, clean=False)
            self._release(pod)
            pod.node_down = True
            self.clock.after(downtime + self.random.uniform(0.5, 3), self._recover, pod)

    def _recover(self, pod: Pod) -> None:
        pod.node_down = False
        if pod.terminated or pod.stored.terminating:
            return
        self.address_changes += 1
        if self.random.random() < 0.5:
            pod.peers_file = pod.stored.peers or ""  # The volume is created again.
        self._assign_address(pod)
        self.clock.after(self.random.uniform(0.1, 5), self._start, pod)

    # -- updates to and from the API server ----------------------------------------------------------------------------
    def _report(self, pod: Pod, **changes: object) -> None:
        """Write changes to the pod's status after a delay. The reports of one pod stay in order."""
        pod.last_report_at = max(pod.last_report_at, self.clock.now + self.random.uniform(0.01, MAX_REPORT_SECONDS))
        self.clock.at(pod.last_report_at, self._write_status, pod, changes)

    def _write_status(self, pod: Pod, changes: Mapping[str, object]) -> None:
        """Write a status, if the kubelet can. A final one counts as sent when the pod ended."""
        if pod.stored.node in self.off and "final_phase" not in changes:
            return
        pod.status |= changes
        status = pod.status | {"containers_ready": pod.status["ready"]}
        is_news = any(getattr(pod.stored, name) != value for name, value in status.items())
        if is_news and (self.kubelet_syncs(pod.stored.node) or "final_phase" in changes):
            self.server.update(pod.stored, **status)

    def _project(self, stored: StoredPod) -> None:
        """Schedule the sync of a changed annotation."""
        pod = next((p for p in self.pods if p.stored is stored), None)
        if pod is None:
            return
        delay = self.random.uniform(*FILE_SECONDS)
        if longest := pod.template.max_file_delay:
            delay = self.random.choice((delay, self.random.uniform(0, longest), longest))
        pod.pending_syncs += 1
        self.clock.after(delay, self._when, self.kubelet_syncs, Pod.sync, pod)
