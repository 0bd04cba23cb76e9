"""Judge who leads, and when that changes: rules 2, 3, and 4."""

from __future__ import annotations

import math

from testbed.rings.faults.judge.conditions import HOLD_SECONDS, Conditions
from testbed.rings.faults.judge.data import DataJudge
from testbed.rings.faults.judge.verdict import Excuse, Rule, Verdict
from testbed.rings.model.cluster import NODE_GRACE_SECONDS
from testbed.rings.model.kubelet import Pod
from testbed.supervisor.running.gossip import DEPARTED
from testbed.supervisor.running.supervisor import Supervisor
from webhook.rings.leadership.terms import is_raised_by_members

OVERLAP_SECONDS = 1.5
"""Supervisors act once a second, so a service may keep a role for this long after its Supervisor has lost it."""
STOP_SECONDS = 15.0
"""A controller that has reached a former leader for this long has made its service stop accepting writes."""
CUT_SECONDS = 3.0
"""An appointment that takes effect this soon after a cut may have been sent before it."""
RELABEL_SECONDS = 20.0

_MOVES_LEADER = ("switch_over", "block_messages", "force", "change_ring", "change_group")


def _has_won(process: Supervisor) -> bool:
    return any(election.finished and election.leader == process.identity for election in process.elections.values())


class LeaderJudge:
    def __init__(self, conditions: Conditions, data: DataJudge, verdict: Verdict) -> None:
        self.conditions, self.data, self.verdict = conditions, data, verdict
        self.cluster, self.clock, self.nodes = conditions.cluster, conditions.clock, conditions.nodes
        self._self_elected: set[Supervisor] = set()
        self._kept_quorum: dict[Supervisor, Excuse] = {}
        self._winners: list[Supervisor] = []
        self._leaders: list[Supervisor] = []
        self._followers: list[Supervisor] = []
        self._one_writable_at = self._label_due_from = 0.0
        self._last_labeled: tuple[Pod, Supervisor] | None = None
        self._had_label = False  # Whether a pod had the label at the last check.

    def observe(self, served_by: Pod | None) -> None:
        self._check_appointments()
        self._check_writers()
        self._expire_elections(served_by if len(self.conditions.writable) == 1 else None)
        self._check_label()

    # -- rule 2 -------------------------------------------------------------------------------------------------------
    def check_election(self, pod: Pod, winner: Supervisor) -> None:
        """In a group that has data, no election ends by votes while a controller, active or not, reaches the winner."""
        conditions = self.conditions
        self.verdict.note(f"the members elect {pod.stored.name} in term {winner.elections[winner.group].term}")
        self._self_elected.add(winner)
        term = winner.elections[winner.group].term
        is_comparison = "suitability" in winner.service.package.hooks and term and not is_raised_by_members(term)
        if is_comparison and pod.node not in conditions.gone_since:
            return  # The controller has let them. The winner must have the data, as any leader.
        record = conditions.record_of(pod)
        if record.phase == "Leading" and record.leader.member_id == winner.identity and pod.stored.is_labeled:
            return  # It has regained its quorum, which changes nothing.
        others = [other for other in self.nodes.pods if other.running]
        just_down = [process for process, time in conditions.down_at.items() if self.clock.now - time < HOLD_SECONDS]
        is_new = self.clock.now - (pod.stored.running_since or self.clock.now) < HOLD_SECONDS
        if not conditions.could_hold(pod):
            excuse = Excuse.UNREACHABLE
        elif self.clock.now - conditions.lossy_at < HOLD_SECONDS:
            excuse = Excuse.LOSSES
        elif any(o.node in conditions.blocked_within(HOLD_SECONDS) or o.running in just_down for o in others):
            excuse = Excuse.BLOCKED
        elif is_new and any(self.clock.now - since < CUT_SECONDS for since in conditions.gone_since.values()):
            excuse = Excuse.BUSY
        elif self.clock.now - conditions.unreported_at < HOLD_SECONDS:
            excuse = Excuse.UNREPORTED
        else:
            excuse = None
        if excuse:
            conditions.unsupervised.add(winner.service)
        if any(self.data.copies_of(self.data.old)):
            if excuse:
                self.verdict.excuse(excuse)
            else:
                self.verdict.fail(Rule.ELECTION, f"The members have elected {pod.stored.name} by themselves.")

    def _expire_elections(self, sole_leader: Pod | None) -> None:
        """Forget who won an election by votes, once the winner is the labeled leader or has been replaced."""
        running = (process for process in self._self_elected if process.running)
        named = {p for p in running if p.identity in (p.service.leader, p.elections[p.group].leader)}
        if sole_leader is not None and sole_leader.stored.is_labeled and self.conditions.managed_seconds:
            named.discard(sole_leader.running)
        self._self_elected = named
        self.conditions.unsupervised &= {process.service for process in named}

    # -- rule 3 -------------------------------------------------------------------------------------------------------
    def _check_appointments(self) -> None:
        """A Supervisor is appointed only after all others of its group have stepped down, and not in a minority."""
        conditions = self.conditions
        leaders = [(pod, p) for pod, p in conditions.running if p.census_leader == p.identity and p.has_leader]
        winners = [(pod, p) for pod, p in conditions.running if _has_won(p)]  # The census can follow seconds later.
        for pod, process in winners:
            if process not in self._winners and self._is_appointed(process):
                self._check_no_majority_elsewhere(pod)
                self._label_due_from = self.clock.now  # Each handover has its own time.
        self._winners = [process for _, process in winners]
        for pod, process in leaders:
            if process in self._leaders or not self._is_appointed(process):
                continue
            self._check_no_leader_without_supervisor(pod)
            for other, rival in leaders:
                is_rival = rival in self._leaders and (other.ring, rival.group) == (pod.ring, process.group)
                if is_rival and rival.service.accepts_writes and rival.service not in conditions.unsupervised:
                    self._check_rival(pod, other)
        self._leaders = [process for _, process in leaders]
        self._followers = [p for _, p in conditions.running if p.census_leader not in (None, p.identity)]

    def _is_appointed(self, process: Supervisor) -> bool:
        return not (process in self._self_elected or process.restarts or self.conditions.has_taken("force"))

    def _check_rival(self, appointed: Pod, rival: Pod) -> None:
        if excuse := self._excuse_of_quorum(rival):
            self.verdict.excuse(excuse)
        elif rival.running.restarts:
            self.verdict.excuse(Excuse.ADOPTED)
        else:
            text = f"{appointed.stored.name} is appointed before {rival.stored.name} has stepped down."
            self.verdict.fail(Rule.ONE_LEADER, text)

    def _check_writers(self) -> None:
        """One pod has the label, and one service of a group accepts writes."""
        conditions, now = self.conditions, self.clock.now
        for text in self.cluster.server.duplicate_leaders:
            self.verdict.fail(Rule.ONE_LEADER, text)
        writers = [pod for pod, service in conditions.writable if pod.stored.elects_leader]
        has_no_rule = conditions.has_taken("force") or conditions.unsupervised
        if len(writers) < 2 or has_no_rule or len({(pod.ring, pod.stored.group) for pod in writers}) == len(writers):
            self._one_writable_at = now
        elif now - self._one_writable_at > OVERLAP_SECONDS:
            excuses = list(filter(None, map(self._excuse_of_writer, writers)))
            if len(writers) - len(excuses) < 2:
                self.verdict.excuse(excuses[0])
                self._one_writable_at = now - OVERLAP_SECONDS / 2
            else:
                self.verdict.fail(Rule.ONE_LEADER, f"{' and '.join(p.stored.name for p in writers)} accept writes.")

    def _excuse_of_writer(self, pod: Pod) -> Excuse | None:
        process, conditions = pod.running, self.conditions
        if excuse := self._excuse_of_quorum(pod):
            return excuse
        if pod.stored.is_labeled and process.has_leader and process.census_leader == process.identity:
            return None
        if process.restarts and min(conditions.calm_seconds, conditions.reached_seconds(pod)) < 2 * STOP_SECONDS:
            return Excuse.ADOPTED
        cannot_be_told = conditions.reached_seconds(pod) < STOP_SECONDS or conditions.calm_seconds < STOP_SECONDS
        is_held = not process.has_leader and not process.service.package.fences
        return Excuse.CUT_OFF if is_held and cannot_be_told else None

    def _excuse_of_quorum(self, pod: Pod) -> Excuse | None:
        """Return why a leader that has kept its quorum behind a cut may be replaced, until it can be told to stop."""
        process, conditions = pod.running, self.conditions
        if self.clock.now - conditions.silent_at[pod.node] >= STOP_SECONDS:
            return None
        voters = {identity for identity, known in process.members.items() if known.health != DEPARTED}
        together = {other.running.identity for other in self.nodes.pods if other.running and other.node == pod.node}
        if 2 * len(together & voters | {process.identity}) > len(voters | {process.identity}):
            cut_at = conditions.gone_since.get(pod.node, math.inf)
            if pod.terminating:
                self._kept_quorum[process] = Excuse.DELETED
            elif any(
                not other.running and abs(time - cut_at) < CUT_SECONDS for other, time in conditions.ran_at.items()
            ):
                self._kept_quorum[process] = Excuse.ALONE
        return self._kept_quorum.get(process)

    def _check_no_majority_elsewhere(self, promoted: Pod) -> None:
        """A controller cannot tell a node that is off from one that is cut off, so the members on both may run."""
        conditions, now = self.conditions, self.clock.now
        silent = {node: now - since for node, since in conditions.gone_since.items() if now - since >= CUT_SECONDS}
        # A pod that was deleted still counts if it ran at the time of the appointment.
        running = (pod for pod, time in conditions.ran_at.items() if now - time < CUT_SECONDS)
        pods = {*self.cluster.workload.pods, *(pod for pod in running if pod.node not in silent)}
        members = [pod for pod in pods if (pod.ring, pod.stored.group) == (promoted.ring, promoted.stored.group)]
        leads_again = self._last_labeled == (promoted, promoted.running) and promoted.running not in self._followers
        for node in silent.keys() - {promoted.node}:
            elsewhere = [pod for pod in members if pod in conditions.gone_with[node] and pod.stored.running_since]
            is_given_up = silent[node] >= NODE_GRACE_SECONDS - CUT_SECONDS or node in self.nodes.not_ready
            is_given_up |= node in conditions.blocked_at
            is_tie = 2 * len(elsewhere) == len(members) and not is_given_up
            is_early = leads_again and silent[node] < STOP_SECONDS  # It has not noticed its lost quorum yet.
            if (2 * len(elsewhere) > len(members) or is_tie) and not is_early:
                others = f"{len(elsewhere)} of {len(members)} members may run on {node}"
                self.verdict.fail(Rule.ONE_LEADER, f"{promoted.stored.name} is promoted while {others}.")

    def _check_no_leader_without_supervisor(self, promoted: Pod) -> None:
        """A service cannot step down while its Supervisor is down, however long the controller waits."""
        pod, process = self._last_labeled or (promoted, promoted.running)
        is_down = pod is not promoted and not process.listening and process.service.accepts_writes
        is_down &= process.service.uptime > CUT_SECONDS  # One that is starting looks as if it had ended.
        election = process.elections.get(process.group)
        if is_down and process.service.crashes and election and election.leader == promoted.running.identity:
            self.verdict.excuse(Excuse.ADOPTED)  # It was replaced after a crash, and has restarted only since.
        elif is_down and self.conditions.calm_seconds > self.clock.now - self.conditions.rested_at - CUT_SECONDS:
            self.verdict.fail(Rule.ONE_LEADER, f"{promoted.stored.name} is promoted while {pod.stored.name} serves.")

    # -- rule 4 -------------------------------------------------------------------------------------------------------
    def _check_label(self) -> None:
        """A healthy leader keeps its label unless it is asked to move. Then a pod has it again soon."""
        now, labeled, conditions = self.clock.now, self.cluster.labeled, self.conditions
        if self._last_labeled is not None and labeled is not self._last_labeled[0]:
            pod, process = self._last_labeled
            is_healthy = process.running and process.service.runs and not pod.terminating
            if is_healthy and self._had_label and not self._has_reason_to_move(pod):
                self.verdict.fail(
                    Rule.STAYS, f"{pod.stored.name} has lost the label, although nothing is wrong with it."
                )
            if conditions.lossy_at == now:  # The label can return only to a leader that has not stepped down.
                is_healthy = is_healthy and process.service.accepts_writes and process.has_leader
            is_down = any(time == now for time in conditions.down_at.values())
            is_hindered = is_down or now in (conditions.hung_at, *conditions.silent_at.values())
            has_restarted = process.service.status.last_exit or process.restarts
            is_hindered |= conditions.record_of(pod).obstacle == "LastWriteUnknown"
            if not is_healthy or is_hindered or has_restarted or self.cluster.losses.rate:
                self._label_due_from = now
            elif labeled is None and now - max(self._label_due_from, conditions.unmanaged_at) > RELABEL_SECONDS:
                self.verdict.fail(
                    Rule.LABEL, f"{pod.stored.name} is healthy, but has lost the label, and no pod has it."
                )
        self._had_label = labeled is not None
        if labeled is not None:
            leader = labeled, labeled.running  # The label may be that of an earlier container.
            has_led = labeled.running and (leader == self._last_labeled or _has_won(labeled.running))
            self._last_labeled, self._label_due_from = leader if has_led else None, now

    def _has_reason_to_move(self, leader: Pod) -> bool:
        """Return whether a step has concerned the leader or its node, or has left the members to themselves."""
        conditions = self.conditions
        is_replaced = self._self_elected and conditions.was_unmanaged
        if conditions.has_taken(*_MOVES_LEADER) or is_replaced or leader.running.restarts:
            return True
        is_alone = not any(pod.node != leader.node for pod in self.nodes.pods)
        on_node = (action for action, pod in conditions.steps if pod is leader or (pod and pod.node == leader.node))
        return is_alone or any(action != "lose_probe" for action in on_node) or conditions.has_taken("lose_packets")
