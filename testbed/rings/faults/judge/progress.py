"""Judge whether a group serves when it can, says why when it cannot, and comes to rest after the last fault."""

from __future__ import annotations

from collections.abc import Iterator

from testbed.rings.faults.client import Client
from testbed.rings.faults.judge.conditions import Conditions
from testbed.rings.faults.judge.data import ASYNCHRONOUS_SECONDS, READY_SECONDS, DataJudge
from testbed.rings.faults.judge.verdict import Rule, Verdict
from testbed.rings.model.kubelet import Pod
from testbed.supervisor.running.gossip import ALIVE
from testbed.supervisor.running.service import Service
from testbed.supervisor.running.supervisor import Supervisor
from webhook.annotations.keys import SWITCHOVER
from webhook.inject.membership import FOLLOWER_LABEL

MAJORITY_SECONDS = 35.0
"""A leader of five needs 20 s to step down, a Lease 10 s to move, and a service may restart for its new role."""
PROMPT_SECONDS = 13.0
"""A group that has met one fault, which has left all its nodes reachable, serves again within this time."""
STABLE_SECONDS = 3.0
"""The group serves if one leader has acknowledged every write for this long."""
EXPLANATION_SECONDS = 50.0
"""A group that has had no leader for this long says what it waits for."""

_STALE_SECONDS = 20.0
"""After a cut, members suspect each other for a few seconds, and a Ready status then counts only after 15 more."""
_SILENT_MEMBER_SECONDS = 6.2
"""A leader gets this much more time to step down for each member that may be on its side."""
_SUSPICION_SECONDS = 6.2
"""The time to step down begins at most this long before most members suspect the leader."""
_INTRODUCTION_SECONDS = 7.0
"""A Supervisor that has restarted may have to be introduced to its group again."""
_JOIN_SECONDS = 11.0
"""A controller cannot know whether the leader has heard of a container that is younger than this, and not Ready."""


def _has_no_position(pod: Pod) -> bool:
    """Return whether a service cannot report its position. A Supervisor starts none while its election is held."""
    return bool(pod.running.restarts) or not pod.running.service.runs


class ProgressJudge:
    def __init__(self, conditions: Conditions, client: Client, data: DataJudge, verdict: Verdict) -> None:
        self.conditions, self.client, self.data, self.verdict = conditions, client, data, verdict
        self.cluster, self.clock, self.nodes = conditions.cluster, conditions.clock, conditions.nodes
        self._in_sync: dict[Service, int] = {}  # The members that had the last write, and their number of crashes.
        self._members: dict[Pod, Supervisor | None] = {}  # The pods at the last write, and their processes.
        self._could_serve_since = self._explained_at = 0.0

    def restart(self) -> None:
        """Start the times again, because another step has been taken."""
        self._could_serve_since = self._explained_at = self.clock.now

    def observe(self, served_by: Pod | None) -> None:
        conditions, now = self.conditions, self.clock.now
        if served_by is not None:
            self._remember_members(served_by)
        for service in conditions.followers_of_unsupervised() if conditions.unsupervised else ():
            self._in_sync.pop(service, None)
        if served_by is not None or not self._could_serve():
            self._could_serve_since = now
        elif self._is_loss_of_leader_unnoticed():
            self._could_serve_since = max(self._could_serve_since, now - _SUSPICION_SECONDS)
        is_simple = len(conditions.steps) == 1 and conditions.calm_seconds > now - self._could_serve_since + 1
        is_simple &= len(self.nodes.pods) > 1  # A single member has to wait for its restart delay.
        limit = PROMPT_SECONDS + self._extra_seconds() if is_simple else self._majority_seconds()
        package = self.cluster.setup.package
        limit += package.copy_seconds if package.synchronous else 0.0  # A new leader waits for its first follower.
        if now - self._could_serve_since > limit:
            self.verdict.fail(Rule.RECOVERY, f"A healthy majority has the data, but has not served for {limit:g} s.")
        self._check_explanation()

    def _is_loss_of_leader_unnoticed(self) -> bool:
        """Return whether half or more of the members do not yet suspect their leader, although its node is gone."""
        gone = {pod.stored.address for pod in self.nodes.pods if pod.node in self.conditions.gone_since}
        members = [pod.running for pod in self._healthy_pods()]
        leaders = [member.members.get(member.census_leader) for member in members]
        unaware = sum(known is not None and known.address in gone and known.health == ALIVE for known in leaders)
        return 2 * unaware >= len(members)

    def _majority_seconds(self) -> float:
        silent = sum(pod.node in self.conditions.gone_since for pod in self.nodes.pods)
        return MAJORITY_SECONDS + _SILENT_MEMBER_SECONDS * max(0, silent - 1)

    def _extra_seconds(self) -> float:
        return _INTRODUCTION_SECONDS * any(process.restarts for _, process in self.conditions.running)

    # -- serving again ------------------------------------------------------------------------------------------------
    def _healthy_pods(self) -> list[Pod]:
        unreachable = self.nodes.isolated | self.nodes.hanging | self.nodes.shutting_down
        running = (pod for pod, process in self.conditions.running if process.listening and pod.node not in unreachable)
        return [pod for pod in running if not pod.terminating and not pod.running.service.crashes_at_start]

    def _remember_members(self, leader: Pod) -> None:
        now, blocked = self.clock.now, self.conditions.blocked_within(ASYNCHRONOUS_SECONDS)
        self._members = {pod: pod.running if self._has_joined(pod) else None for pod in self.cluster.workload.pods}
        ready = (p for p in self._healthy_pods() if p.stored.ready and now - p.stored.ready_changed_at >= READY_SECONDS)
        services = [pod.running.service for pod in ready if pod.node not in blocked and pod.running.service.caught_up]
        # No controller has seen a follower catch up, or it has to allow for a status from the time of a cut.
        was_cut = self.conditions.has_taken("cut_off") and self.conditions.calm_seconds < _STALE_SECONDS
        if self.conditions.managed_seconds < READY_SECONDS or was_cut or leader.terminating:
            services = [service for service in services if service in self._in_sync]
        self._in_sync = {service: service.crashes for service in services}

    def _has_joined(self, pod: Pod) -> bool:
        started_at = pod.stored.running_since
        return pod.stored.ready or (started_at is not None and self.clock.now - started_at >= _JOIN_SECONDS)

    def _could_serve(self) -> bool:
        """Return whether a healthy majority has the data, and a controller can appoint one of them."""
        cluster, nodes, healthy = self.cluster, self.nodes, self._healthy_pods()
        # A kubelet that hangs keeps Kubernetes from routing to a new leader, until the node controller has noticed it.
        if not self.conditions.managed_seconds or cluster.losses.blocked_nodes or nodes.hanging - nodes.not_ready:
            return False
        with_data = [p for p in healthy if self._in_sync.get(p.running.service) == p.running.service.crashes]
        if cluster.setup.stateless:
            with_data = healthy
        elif self.conditions.has_taken("force", *(["cut_off"] if cluster.setup.package.synchronous else [])):
            # Copies may have been given up, or have fallen behind a leader that was Ready but acknowledged nothing.
            with_data = [p for p in with_data if p.stored.uid in {c.uid for c in self.conditions.record_of(p).in_sync}]
        if cluster.setup.package.synchronous:  # It needs a follower, and the position of each.
            copies = max([len(self._members), *(len(self.conditions.record_of(pod).in_sync) for pod in with_data)])
            has_followers = len(with_data) >= max(2, copies - 1) and not self.conditions.has_taken("lag", "slow_copy")
            with_data = with_data if has_followers and not any(map(_has_no_position, with_data)) else []
        groups = {(pod.ring, pod.stored.group, pod.stored.elects_leader) for pod in nodes.pods}
        is_stuck = all(pod.running.restarts or self.conditions.is_stuck(pod) for pod in with_data) or len(groups) > 1
        return not is_stuck and 2 * len(healthy) > len(nodes.pods) and not self._majority_may_run_elsewhere()

    def _majority_may_run_elsewhere(self) -> bool:
        """Return whether rule 3 forbids a failover. Unreachable members do not know of containers that start later."""
        unreachable = {pod for pod in self._members if pod.node in self.nodes.off | self.nodes.isolated}
        if any(pod.process and pod.process.restarts for pod in unreachable):  # It may have forgotten the others.
            return True
        records = {p.stored.uid: self.conditions.record_of(p) for p in unreachable & self.conditions.ran_with_few}
        if any(record.voters == 1 and record.leader.uid == uid for uid, record in records.items()):  # It ran alone.
            return True
        gone = {pod for pod in self.nodes.pods if pod.node in self.conditions.gone_since}
        joined = {pod for pod, process in self._members.items() if process}
        if gone - joined and 2 * len(gone) > len(joined):  # The leader may have heard of a new pod on its side.
            return True
        remaining = {pod for pod, process in self._members.items() if process and pod.running is process} - unreachable
        return len(unreachable) > max(1, len(remaining))

    def _check_explanation(self) -> None:
        conditions, pods = self.conditions, self._healthy_pods()
        is_hindered = not conditions.managed_seconds or self.cluster.losses.blocked_nodes
        has_no_election = not pods or not all(pod.stored.elects_leader for pod in pods)
        says_why = (record.phase == "Waiting" or record.wrong_roles for record in map(conditions.record_of, pods))
        if self.cluster.labeled or is_hindered or has_no_election or any(says_why):
            self._explained_at = self.clock.now
        elif self.clock.now - self._explained_at > EXPLANATION_SECONDS:
            self.verdict.fail(Rule.WARNING, "The group has no leader, and its record does not say that it waits.")

    # -- rest ---------------------------------------------------------------------------------------------------------
    def serves(self) -> bool:
        return self.client.served_seconds >= STABLE_SECONDS

    def unfinished(self) -> Iterator[str]:
        """Yield what keeps the group from being at rest."""
        cluster, leader = self.cluster, self.cluster.labeled
        if not self.serves() or cluster.active is None or self.data.awaits_warning:
            yield "it does not serve"
        elif not cluster.workload.is_complete:
            yield "an operation has not finished"
        elif leader is None or not leader.running:
            yield from ["no pod has the label"] if cluster.workload.template.elects_leader else []
        else:
            yield from (f"{pod.stored.name} {fault}" for pod in self.nodes.pods if (fault := self._fault(pod, leader)))
            record = self.conditions.record_of(leader)
            if record.phase != "Leading" or record.leader.uid != leader.stored.uid or record.wrong_roles:
                yield "the record does not say that the labeled pod leads"
            if cluster.setup.has_data and {c.uid for c in record.in_sync} != {p.stored.uid for p in self.nodes.pods}:
                yield "the record does not name all members as in sync"
            if cluster.setup.has_data and len(record.in_sync) > 1 and record.followers != "Replicas":
                yield "the record does not say that the followers copy the leader"
            is_new = self.conditions.rested_at < 0 and len(self.nodes.pods) > 1
            if cluster.setup.has_standbys and is_new and record.followers != "Standbys":
                yield "the record does not say that the followers are standbys"

    def _fault(self, pod: Pod, leader: Pod) -> str:
        process, stored, identity = pod.running, pod.stored, leader.running.identity
        if process is None or not process.listening or not process.service.runs:
            return "does not run"
        if not process.has_leader or (process.census_leader, process.service.leader) != (identity, identity):
            return "does not follow the leader"
        if SWITCHOVER in stored.annotations:
            return "has a request without a response"
        if self.cluster.setup.has_standbys:
            return ""
        if not stored.ready or self.clock.now - stored.ready_changed_at < STABLE_SECONDS:
            return "is not Ready"
        return "has the wrong label" if (FOLLOWER_LABEL in stored.labels) == (pod is leader) else ""
