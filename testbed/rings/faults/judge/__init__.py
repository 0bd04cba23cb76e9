"""Judge a run by the rules of leadership.

The judge sees what is true, and what users see: the entries and the role of each service, the labels, the Events, and
the stored record. It never asks a controller what it believes. `verdict` has the rules and the excuses, `conditions`
says what the controllers could do, and `data`, `leaders`, `progress`, and `statements` check the rules.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial

from testbed.rings.faults.client import Client
from testbed.rings.faults.judge.conditions import Conditions
from testbed.rings.faults.judge.data import DataJudge
from testbed.rings.faults.judge.leaders import LeaderJudge
from testbed.rings.faults.judge.progress import ProgressJudge
from testbed.rings.faults.judge.statements import StatementJudge
from testbed.rings.faults.judge.verdict import Verdict
from testbed.rings.model.cluster import Cluster
from testbed.rings.model.kubelet import Pod
from testbed.supervisor.running.supervisor import Supervisor


class Judge:
    """Applies all rules. Call `observe` after each write."""

    def __init__(self, cluster: Cluster, client: Client, note: Callable[[str], None]) -> None:
        self.verdict, self.conditions = Verdict(cluster.clock, note), Conditions(cluster)
        self.data = DataJudge(self.conditions, client, self.verdict)
        self.leaders = LeaderJudge(self.conditions, self.data, self.verdict)
        self.progress = ProgressJudge(self.conditions, client, self.data, self.verdict)
        self.statements = StatementJudge(self.conditions, client, self.data, self.verdict)

    def watch(self, pod: Pod, process: Supervisor) -> None:
        """Follow a Supervisor that starts."""
        process.on_elected = partial(self.leaders.check_election, pod, process)
        process.service.on_copied = partial(self.data.check_new_leader, pod, process.service)

    def observe(self, served_by: Pod | None) -> None:
        """Check all rules. `served_by` has just acknowledged a write."""
        self.conditions.observe()
        self.data.observe(served_by)
        self.leaders.observe(served_by)
        self.progress.observe(served_by)
        self.statements.observe(served_by)

    def recovered(self) -> None:
        """End all excuses, because the group is at rest."""
        self.conditions.forget_disturbances()
        self.data.recovered()
