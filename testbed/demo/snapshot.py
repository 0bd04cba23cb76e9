"""Combine what the API server, the simulation and `status` know into one view of the cluster."""

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from string import ascii_uppercase
from typing import Any, Literal

import orjson

from testbed.demo import scene
from testbed.demo.cache import ClusterCache
from testbed.demo.client import ADDRESS, Counts, SimulatedClient
from testbed.demo.cluster.target import DEMO_NAMESPACE
from testbed.simulation.nodes import SupervisorNodes
from testbed.simulation.pod import SupervisorPod
from testbed.simulation.whole import problems
from testbed.supervisor.running.supervisor import Supervisor
from webhook.common.findings.pod_causes import Cause
from webhook.common.findings.ring_codes import RingCode
from webhook.diagnosis.web.dashboard.picture import OVERVIEW
from webhook.rings.core.pods import LEADS, RingPod, full_name
from webhook.rings.leaders.record import Phase as GroupPhase

POD_ERRORS = {RingCode.CRASH_LOOP.code, *(cause.code for cause in Cause)}
"""The findings that explain why a pod does not start. The controller repairs the others within seconds."""

Phase = Literal["starting", "waiting", "ready", "unready", "crashing", "restarting", "terminating", "off"]
Workload = tuple[str, str, str]
"""A namespace, a kind and a name."""


@dataclass(frozen=True, slots=True, kw_only=True)
class BindView:
    """One bind of a pod."""

    group: str
    """The service group to which it leads. It is "" for a Service that selects no injected pod."""
    service: str = ""
    """The Service that it names, if any."""
    addresses: tuple[str, ...] = ()
    """The addresses of the members that the pod's Supervisor has for it."""

    @property
    def target(self) -> str:
        return f"Service {self.service}" if self.service else self.group


@dataclass(frozen=True, slots=True, kw_only=True)
class PodView:
    """One injected pod. The page gets these fields as JSON."""

    id: str
    """The namespace and the name, as the picture of the rings has them."""
    uid: str
    name: str
    nickname: str
    ring: str
    group: str
    workload: Workload
    node: str
    image: str
    version: str
    phase: Phase
    leads: bool
    waits_for: str = ""
    """What keeps the service from starting, in the phase "waiting"."""
    binds: Mapping[str, BindView] = field(default_factory=dict)
    greeting: str = ""
    cut_off: bool = False
    entries: int | None = None
    """The number of entries that its service has, if that runs in a leader group."""
    election_open: bool = False
    """Whether its Supervisor has had a leader, and now waits for the result of an election."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Snapshot:
    """The cluster at one moment."""

    pods: Sequence[PodView] = ()
    images: Mapping[str, str] = field(default_factory=dict)
    """The image of each Deployment of the scene that exists."""
    greeting: str = ""
    """The greeting in the scene's ConfigMap."""
    ring_agrees: bool = False
    """Whether the Supervisors of the scene's Ready pods see each other, and follow one leader."""
    former_copies: frozenset[str] = frozenset()
    """The uids of the deleted pods that the controller still counts as copies of the database."""
    hold: str = ""
    """Why the controller holds the election of the database. It is "" until a Supervisor's election is open, too."""
    errors: Sequence[Mapping[str, Any]] = ()
    """The errors that `status` reports, as JSON, each with the field "ring"."""
    events: Sequence[Mapping[str, Any]] = ()
    """The controller's latest warnings and Events about rings as JSON, the newest first."""
    pages: Counts = field(default_factory=Counts)
    writes: Counts = field(default_factory=Counts)
    is_failing: bool = False
    """Whether requests of the client fail now."""
    writes_are_failing: bool = False
    outages: Mapping[str, Sequence[float]] = field(default_factory=dict)
    traffic: Sequence[Mapping[str, Any]] = ()
    """Both streams of the client as JSON."""

    def pods_of(self, deployment: str) -> list[PodView]:
        """Return the pods of one of the scene's Deployments that are not terminating, the oldest first."""
        workload = (DEMO_NAMESPACE, "Deployment", deployment)
        return [pod for pod in self.pods if pod.workload == workload and pod.phase != "terminating"]

    @property
    def leader(self) -> PodView | None:
        """The pod of the scene that has the leader label."""
        return next((pod for pod in self.pods_of(scene.DATABASE) if pod.leads), None)


class Nicknames:
    """Gives each pod of a Deployment a name that is easy to follow, such as "db A", in the order of creation."""

    def __init__(self) -> None:
        self._by_uid: dict[str, str] = {}
        self._used = Counter[str]()

    def get(self, pod: RingPod) -> str:
        if pod.owner.kind in ("StatefulSet", "Pod"):  # The user has chosen this name.
            return pod.name
        if pod.uid not in self._by_uid:
            service = pod.service_group.partition(".")[0]
            lap, letter = divmod(self._used[service], len(ascii_uppercase))
            self._used[service] += 1
            self._by_uid[pod.uid] = f"{service} {ascii_uppercase[letter]}{lap + 1 if lap else ''}"
        return self._by_uid[pod.uid]


class Observer:
    """Takes snapshots."""

    def __init__(self, nodes: SupervisorNodes, cache: ClusterCache, client: SimulatedClient) -> None:
        self._nodes, self._cache, self._client = nodes, cache, client
        self._nicknames = Nicknames()

    def take_snapshot(self, picture: Mapping[str, bytes]) -> Snapshot:
        """Return the current state. `picture` is the dashboard's picture of the rings."""
        return self._nodes.call(self._build, {name: orjson.loads(part) for name, part in picture.items()})

    def _build(self, picture: dict[str, Any]) -> Snapshot:
        stored = sorted((pod for pod, _ in self._cache.pods.values()), key=lambda pod: (pod.created, pod.name))
        pods = [self._view(pod) for pod in stored if pod.injected and not pod.finished]
        pods.sort(key=lambda pod: (len(pod.nickname), pod.nickname))
        ready = [self._nodes.pod(pod.uid) for pod in pods if pod.ring == scene.RING and pod.phase == "ready"]
        overview = picture.pop(OVERVIEW, {})
        record = self._cache.leader_record()
        is_open = any(pod.election_open for pod in pods if (pod.ring, pod.group) == (scene.RING, scene.DATABASE_GROUP))
        is_held = is_open and record.phase in (GroupPhase.HELD, GroupPhase.WAITING)
        staying = {pod.uid for pod in pods if pod.phase != "terminating"}
        streams = (self._client.pages, self._client.writes)
        return Snapshot(
            pods=pods,
            images={name: image for name in scene.REPLICAS if (image := self._cache.image(name))},
            greeting=scene.greeting_in(self._cache.config(scene.WEB)),
            ring_agrees=not problems(list(filter(None, ready))),
            former_copies=frozenset(copy.uid for copy in record.in_sync) - staying,
            hold=record.obstacle.explanation if is_held else "",
            errors=[
                finding | {"ring": name}
                for name, ring in picture.items()
                for finding in ring["findings"]
                if finding["severity"] == "error"
            ],
            events=[event for event in overview.get("actions") or () if event["ring"] or event["warning"]],
            pages=self._client.pages.counts,
            writes=self._client.writes.counts,
            is_failing=any(stream.is_failing for stream in streams),
            writes_are_failing=self._client.writes.is_failing,
            outages={stream.name: tuple(stream.outages) for stream in streams},
            traffic=[stream.to_json() for stream in streams],
        )

    def _view(self, pod: RingPod) -> PodView:
        simulated = self._nodes.pod(pod.uid)
        supervisor = simulated.process if simulated else None
        binds = {name: self._bind(pod, supervisor, name) for name in supervisor.binds} if supervisor else {}
        waits_for = _waits_for(simulated, binds) if simulated else ""
        member = supervisor if supervisor and supervisor.leads and supervisor.service.runs else None
        is_off = pod.node in self._nodes.off and not pod.terminating_or_finished
        return PodView(
            id=full_name(pod),
            uid=pod.uid,
            name=pod.name,
            nickname=self._nicknames.get(pod),
            ring=f"{pod.ring.namespace}/{pod.ring.name}" if pod.ring else "outside",
            group=pod.service_group,
            workload=(pod.namespace, pod.workload.kind, pod.workload.name),
            node=pod.node,
            image=pod.image,
            version=_version_of(pod.image),
            phase="off" if is_off else _phase(pod, simulated, is_waiting=bool(waits_for)),
            leads=pod.leader_label == LEADS,
            waits_for=waits_for,
            binds=binds,
            greeting=scene.greeting_in(supervisor.service.config) if supervisor else "",
            cut_off=self._nodes.network.is_cut(pod.address, ADDRESS),
            entries=len(member.service.entries) if member else None,
            election_open=member is not None and not member.has_leader,
        )

    def _bind(self, pod: RingPod, supervisor: Supervisor, name: str) -> BindView:
        data = supervisor.bind(name)
        addresses = tuple(member.sys["ip"] for member in data.members) if data else ()
        service = next((bind.service for bind in pod.service_binds if bind.name == name), "")
        if not service:
            return BindView(group=supervisor.binds[name], addresses=addresses)
        group = min((provider.service_group for provider in self._cache.selected_pods(service)), default="")
        return BindView(group=group, service=service, addresses=addresses)


def _version_of(image: str) -> str:
    """Return the tag of an image, without the timestamp of a Habitat release."""
    tag = image.partition("@")[0].rpartition("/")[2].partition(":")[2] or "latest"
    version, _, release = tag.rpartition("-")
    return version if version and release.isdigit() else tag


def _waits_for(pod: SupervisorPod, binds: Mapping[str, BindView]) -> str:
    if pod.missing_object:
        return " ".join(pod.missing_object)
    names = pod.process.unsatisfied_binds if pod.process else ()
    return " and ".join(sorted(binds[name].target for name in names))


def _phase(pod: RingPod, simulated: SupervisorPod | None, *, is_waiting: bool) -> Phase:
    process = simulated.process if simulated else None
    has_service = process is not None and process.service.started_at is not None
    if pod.terminating_or_finished:
        return "terminating"
    if (process and not process.running) or (simulated and simulated.status.exit_code is not None):
        return "restarting"
    if process and process.service.restart_count:
        return "crashing"
    if pod.ready and process and process.service.runs:
        return "ready"
    if pod.ready and simulated and not process:  # The container has its own command.
        return "ready"
    if is_waiting:
        return "waiting"
    return "unready" if pod.has_been_ready and not pod.ready and has_service else "starting"
