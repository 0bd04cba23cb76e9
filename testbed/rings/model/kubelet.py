"""Connect the simulated kubelets to the API server in memory, and provide the network between their nodes."""

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from enum import StrEnum
from functools import cache
from itertools import count
from random import Random

from testbed.kubelet.lifecycle import Kubelets, PodOnNode
from testbed.kubelet.timing import VARIED
from testbed.rings.model.apiserver import MASTER_KEY, ApiServer, StoredPod, Volume
from testbed.rings.model.manifests import OWN_PACKAGE, POSTGRESQL, REDIS, Manifests, manifests
from testbed.supervisor.running.clock import Clock
from testbed.supervisor.running.network import Network
from testbed.supervisor.running.saved import SavedState
from testbed.supervisor.running.service import HEALTHY, Package, Storage
from testbed.supervisor.running.supervisor import PERSIST_SECONDS, Supervisor
from webhook.common.names.keys import CHECKS_REPLICATION, PREFIX
from webhook.common.names.rings import Ring
from webhook.inject import saved_state
from webhook.inject.membership import FOLLOWER_LABEL
from webhook.packages.generator.flags import MAJORITY_REPLICAS


class OwnState(StrEnum):
    """What the next container of a pod finds in /hab/sup."""

    NONE = "none"
    DISCARDED = "discarded"
    """It is a volume, and the launch script gives a restarted member a low id, as in version 0.4.0."""
    INHERITED = "inherited"
    """A new pod gets a low id, too. A restarted member inherits the saved rumors, unless it loses its label in time."""
    KEPT = "kept"
    """It is a volume, and the pod has no launch script, as one of version 0.3.0."""


@dataclass(frozen=True, slots=True)
class Template:
    """One revision of a workload's pod template."""

    ring: Ring
    group: str = "default"
    elects_leader: bool = True
    package: Package = HEALTHY
    probes_replication: bool = False
    """Whether the container has its own readiness probe, which passes once the service has caught up."""
    declares_replication: bool = False
    unhealthy_after: int = 0
    volume: Volume = Volume.NONE
    stateless: bool = False
    own_state: OwnState = OwnState.NONE
    start_delay: float = 0.0
    """The extra seconds between the assignment of a pod's address and the start of its container."""
    max_file_delay: float = 0.0
    """The maximum seconds that an annotation takes to reach its file, or 0 for the usual delay."""

    @property
    def annotations(self) -> dict[str, str]:
        declared = {PREFIX + "stateless": self.stateless, CHECKS_REPLICATION: self.declares_replication}
        return {name: "true" for name, is_set in declared.items() if is_set}

    @property
    def ident(self) -> str:
        """The package for `new`. One that behaves like a public plan gets that plan's manifest."""
        ident = POSTGRESQL if self.package.fenced_by_followers else REDIS if self.package.fenced_after else OWN_PACKAGE
        return ident if self.elects_leader and self.probes_replication else OWN_PACKAGE

    @property
    def configured_package(self) -> Package:
        """How the service really behaves, while `package` is what the manual promises of it."""
        return self.package if self.ident == OWN_PACKAGE else self.manifests().configure(self.package)

    def manifests(self, replicas: int = MAJORITY_REPLICAS) -> Manifests:
        """Return what `new` prints for this template."""
        return manifests(
            self.ident,
            replicas=replicas,
            elects_leader=self.elects_leader,
            has_claims=self.volume is Volume.CLAIM,
            ready_command=self.probes_replication,
            stateless=self.stateless,
            unhealthy_after=self.unhealthy_after,
        )


_key_of = cache(MASTER_KEY.key_of)


@dataclass(eq=False)
class Pod(PodOnNode):
    """A pod on its node. The API server's copy, `stored`, lags behind it."""

    stored: StoredPod
    template: Template
    volume: Storage | None = None
    """The volume with the service's data. Without one, each container starts with an empty directory."""

    def __post_init__(self) -> None:
        self.ring, self.node, self.manifests = self.stored.ring, self.stored.node, self.template.manifests()
        self.container, self.grace_seconds = self.manifests.container, self.manifests.grace_seconds

    @property
    def terminating(self) -> bool:
        return self.stored.terminating

    @property
    def peers(self) -> str:
        return self.stored.peers or ""

    def peer_addresses(self) -> set[str]:
        """Return every address that its peers file has now, or will have after the next sync."""
        return {line for text in (self.peers_file, self.peers) for line in text.split("\n") if line}


class Nodes(Kubelets[Pod], Network):
    """All kubelets, the network between their nodes, and the volumes.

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
        super().__init__(clock, random, VARIED, (f"10.0.{n >> 8}.{n & 255}" for n in count(1)))
        self.server, self.keyed, self.reuse_after = server, keyed, reuse_after
        self.processes: list[tuple[Ring, Supervisor]] = []
        self.exits: list[tuple[str, int]] = []
        """The pod's uid and the exit code, for each Supervisor that has ended by itself."""
        self.address_changes = 0
        self.claims: dict[str, Storage] = {}
        self.not_ready: set[str] = set()
        """The nodes that Kubernetes knows to be unusable."""
        self.stalled: set[str] = set()
        """The nodes on which no program runs, while their kernel still accepts connections."""
        self.draining: set[str] = set()
        self.numbers = count(1)
        """This numbers the pods of all workloads."""
        server.on_peers_changed = self._on_peers_changed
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
        here, there = source.node, pod.node
        is_connected = self.connects(here, there) and not self.is_cut(here, there)
        return pod.running if is_connected and self.stalled.isdisjoint((here, there)) else None

    def connects(self, node: str, other: str) -> bool:
        """Return whether packets pass between two nodes. If not, they are dropped, and no connection is refused."""
        if node in self.off or other in self.off:
            return False
        return node == other or (node not in self.isolated and other not in self.isolated)

    def reaches_api(self, node: str) -> bool:
        return self.server.available and node not in self.off and node not in self.isolated

    def shut_down(self, node: str, grace_period: float) -> None:
        if self.kubelet_syncs(node):
            self.not_ready.add(node)
        super().shut_down(node, grace_period)

    def stall(self, node: str) -> None:
        """Stop all programs of a node, as a lack of memory does, until `end_stall`."""
        self.stalled.add(node)
        self.hanging.add(node)
        for process in filter(None, (pod.running for pod in self.pods_on(node))):
            process.hang()

    def end_stall(self, node: str) -> None:
        self.stalled.discard(node)
        self.hanging.discard(node)
        for process in filter(None, (pod.running for pod in self.pods_on(node))):
            process.resume()
        self.resume()

    def power_off(self, node: str) -> None:
        super().power_off(node)
        if node in self.stalled:
            self.end_stall(node)

    def create(self, pod: Pod) -> None:
        if pod.stored.volume is Volume.CLAIM:
            pod.volume = self.claims.setdefault(pod.stored.claim, Storage())
        elif pod.stored.volume is Volume.EMPTY_DIR:
            pod.volume = Storage()
        self.server.create(pod.stored)
        super().create(pod)

    def _start_seconds(self, pod: Pod) -> float:
        return pod.template.start_delay + super()._start_seconds(pod)

    def _take_address(self, pod: Pod) -> str:
        self.address_changes += bool(pod.status.address)
        return super()._take_address(pod)

    def _is_reserved(self, address: str, pod: Pod) -> bool:
        """Return whether the assignment would break assumption (a) or (b) of tests/controller/rings/test_model.py."""
        if address in pod.peer_addresses():
            return True
        if self.reuse_after is not None:
            return self.clock.now < self.released_at[address] + self.reuse_after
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
            self.server.update(pod.stored, terminating=True, deletion_deadline=self.clock.now + pod.grace_seconds)
            self.terminate(pod)
        else:
            self._stop(pod, clean=False)
            pod.terminated = True
            self.clock.after(self.random.uniform(0, 10), self._confirm_deletion, pod)

    def force_delete(self, pod: Pod) -> None:
        """Remove a pod of a node that is off from the API server, without waiting for its kubelet."""
        self._confirm_deletion(pod)

    def _confirm_deletion(self, pod: Pod) -> None:
        self.server.remove(pod.stored)
        self._forget(pod)

    def _launch(self, pod: Pod) -> None:
        # The random prefix keeps member ids from sorting in the order in which they were created.
        prefix = f"{self.random.getrandbits(16):04x}"
        own_state = pod.template.own_state
        inherits, saved = own_state is OwnState.INHERITED, pod.saved if own_state is OwnState.KEPT else SavedState()
        if inherits or (own_state is OwnState.DISCARDED and pod.starts > 1):
            prefix = f"0000{0xFFFF - int(self.clock.now):04x}{prefix}"
        process = Supervisor(
            self.clock,
            self,
            self.random,
            identity=f"{prefix}-{pod.stored.uid}/{pod.starts}",
            saved=saved,
            persist_seconds=saved_state.SAVE_SECONDS if inherits else PERSIST_SECONDS,
            launch_script=self._rejoin(pod, saved) if inherits else (),
            address=pod.address,
            hostname=pod.stored.name,
            group=f"web.{pod.template.group}",
            leads=pod.template.elects_leader,
            package=pod.template.configured_package,
            read_config=lambda: pod.manifests.config,
            storage=pod.volume,
            file=lambda: pod.peers_file,
            key=self.key_of(pod.ring),
            exited=lambda code: self._on_crashed(pod, code),
        )
        self.processes.append((pod.ring, process))
        self._on_running(pod, process)

    def _rejoin(self, pod: Pod, saved: SavedState) -> Iterator[float]:
        """Take the steps of launch-rejoin.sh. A kubelet that does not sync is assumed to have the old label."""
        last = pod.saved.members.get(pod.saved.identity)
        for _ in range(round(saved_state.WAIT_SECONDS / saved_state.POLL_SECONDS)):
            has_role = pod.stored.is_labeled or FOLLOWER_LABEL in pod.stored.labels
            has_rebooted = last is None or last.address != pod.address
            if has_rebooted or (not has_role and self.kubelet_syncs(pod.node)):
                break
            yield saved_state.POLL_SECONDS
        else:
            saved.inherit(pod.saved)
        pod.saved = saved

    def _on_crashed(self, pod: Pod, code: int) -> None:
        self.exits.append((pod.stored.uid, code))
        self._on_exited(pod, code)

    def _gateway_is_ready(self, pod: Pod, process: Supervisor) -> bool | None:
        return process.responds and process.healthy if pod.manifests.asks_supervisor else None

    def _passes_own_probe(self, pod: Pod, process: Supervisor) -> bool:
        return super()._passes_own_probe(pod, process) if pod.manifests.checks_replication else process.service.listens

    def _publish(self, pod: Pod) -> None:
        names = ("address", "running_since", "ready", "restarts", "final_phase")
        status = {name: getattr(pod.status, name) for name in names} | {"containers_ready": pod.status.ready}
        if any(getattr(pod.stored, name) != value for name, value in status.items()):
            self.server.update(pod.stored, **status)

    def _on_peers_changed(self, stored: StoredPod) -> None:
        for pod in self.pods:
            if pod.stored is stored:
                self.project_peers(pod, pod.template.max_file_delay)
