"""Describe a history and its run for a person."""

from collections.abc import Hashable, Iterator

from testbed.rings.faults.clients import Clients
from testbed.rings.faults.history import History
from testbed.rings.faults.safety import REPLICATION_SECONDS
from testbed.rings.model.cluster import Cluster
from testbed.rings.model.kubelet import OwnState, Pod
from testbed.supervisor.running.gossip import CONFIRMED, SUSPECT
from testbed.supervisor.running.supervisor import Supervisor
from webhook.rings.core.service import LEADER_RECORDS
from webhook.rings.leaders.record import Record, from_text

_DOUBTS = {SUSPECT: "suspect", CONFIRMED: "confirmed"}


class Timeline:
    """Records the steps, the controllers' logs, the Events, and each change of a pod."""

    def __init__(self) -> None:
        self.lines: list[str] = []
        self._states: dict[str, str] = {}
        self._events = 0

    def add(self, time: float, source: str, text: str) -> None:
        self.lines.append(f"{time:7.2f}  {source:<15} {text}")

    def observe(self, cluster: Cluster, clients: Clients) -> None:
        """Add a line for everything that has changed since the last call."""
        for event in cluster.server.events[self._events :]:
            self.add(event.time, "Event", f"{event.type} {event.reason}: {event.note}")
        self._events = len(cluster.server.events)
        old = {entry for entry, write in clients.kept.items() if write.time < cluster.clock.now - REPLICATION_SECONDS}
        states = {pod.stored.name: "; ".join(_describe_pod(pod, old)) for pod in cluster.nodes.pods}
        states["client"] = "writes succeed" if clients.is_served else "writes fail"
        states["so far"] = f"{len(clients.facts.losses)} lost writes, {len(clients.facts.elections)} elections by votes"
        for ring, (_, stored) in cluster.server.services.items():
            for group, record in from_text(stored.get(LEADER_RECORDS, "")).items():
                states[f"record {ring.name}/{group}"] = _describe_record(record)
        for name, state in (dict.fromkeys(self._states, "is gone") | states).items():
            if self._states.get(name) != state:
                self.add(cluster.clock.now, name, state)
        self._states = states


def _describe_record(record: Record) -> str:
    in_sync, behind = ([f"{copy.pod}@{copy.epoch}" for copy in copies] for copies in (record.in_sync, record.behind))
    leader = record.leader.pod if record.leader else "none"
    return f"{record.phase} {record.obstacle} leader {leader}; in sync {' '.join(in_sync)}; behind {' '.join(behind)}"


def _describe_pod(pod: Pod, old: set[Hashable]) -> Iterator[str]:
    stored, process = pod.stored, pod.running
    flags = {"Ready": stored.ready, "LABELED": stored.is_labeled, "terminating": stored.terminating}
    yield " ".join([stored.node, *(name for name, is_set in flags.items() if is_set)])
    storage = process.service.storage if process else pod.volume
    if storage is not None and old:
        yield "all old data" if old <= storage.entries else "some old data" if old & storage.entries else "NO old data"
    if process is None:
        yield "no container"
    else:
        yield from _describe_supervisor(process)


def _describe_supervisor(process: Supervisor) -> Iterator[str]:
    service = process.service
    role = "ACCEPTS WRITES" if service.accepts_writes else "in sync" if service.caught_up else "not in sync"
    yield f"{process.identity} {role if service.runs else 'service down'}"
    if not process.listening or service.leader not in (None, process.census_leader):
        yield f"follows {service.leader}" if process.listening else "Supervisor down"
    if process.is_stalled:
        yield "Supervisor hangs" if process.hangs else "gateway is slow"
    if election := process.elections.get(process.group):
        yield f"term {election.term} {election.status.name.lower()} for {election.leader}"
        if election.finished and election == process.shown[1].get(process.group) != process.census_election:
            yield "census lags"
    doubted = [
        f"{i} {_DOUBTS[known.health]}" for i, known in sorted(process.members.items()) if known.health in _DOUBTS
    ]
    if doubted:
        yield ", ".join(doubted)


def describe(history: History) -> str:
    """Return the setup and the steps of a history."""
    setup, package = history.setup, history.setup.package
    traits = {
        "runs on Kubernetes 1.37": setup.deletes_unavailable,
        "is stateless": setup.stateless,
        "declares a check of replication": setup.declares_replication,
        f"has a Supervisor whose saved state is {setup.own_state}": setup.own_state is not OwnState.NONE,
        f"has had {setup.former_members} former members": setup.former_members,
        "has standbys that are never Ready": not package.replicates,
        "keeps its data only in memory": not package.persists,
        "restarts for a new leader": "reconfigure" not in package.hooks,
        "starts standalone": not setup.elects_leader,
        "has a suitability hook": "suitability" in package.hooks,
        "prints its position": package.prints_position,
        "replicates synchronously": package.synchronous,
        "is fenced by its followers": package.fenced_by_followers,
        "refuses writes during an election": package.fences,
        f"refuses writes {package.fenced_after} s after its last follower": package.fenced_after,
        f"restarts {package.restart_delay:g} s after a crash": package.restart_delay,
        f"copies in {package.copy_seconds:g} s": True,
        f"needs {package.first_copy_seconds:g} s for a first copy": bool(package.first_copy_seconds),
    }
    lines = [
        f"A {'StatefulSet' if setup.stateful_set else 'Deployment'} has pods on {', '.join(setup.placement)}.",
        f"Volume: {setup.volume}. Active controller: on {setup.controllers[0]}. Standby: on {setup.controllers[1]}.",
        f"The service {', '.join(trait for trait, applies in traits.items() if applies)}."
        + (" The client keeps its connection." if setup.keeps_connection else ""),
        *(f"  {number}. {step.wait:g} s {step.moment}: {step}" for number, step in enumerate(history.steps, 1)),
    ]
    return "\n".join(lines)
