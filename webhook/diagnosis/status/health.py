"""Decide what `status` says about the health of a ring's groups: who leads, and which open election is a finding.

The controller's report is a few seconds old, and is not updated while the controller is down. Only `decide_health`
corrects it. The text, the JSON, the dashboard and the findings all use its verdict.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace

from webhook.common.findings.model import Finding
from webhook.diagnosis.status.facts import RingFacts
from webhook.diagnosis.status.leader_group import LeaderGroup, groups_of
from webhook.rings.core.pods import LEADS
from webhook.rings.reporting.health import RingHealth


@dataclass(frozen=True, slots=True)
class HealthVerdict:
    """What `status` says about the health of one ring."""

    shown: RingHealth | None
    """The corrected report, or None if there is no report. A group has no leader while clients cannot reach one."""

    problems: Mapping[str, Finding]
    """Why a group has no leader, or cannot replace the one that it has, by the name of the group."""

    open_elections: Sequence[str] = ()
    """The groups whose open election is a finding, because it is not expected and no other finding explains it."""


def decide_health(facts: RingFacts) -> HealthVerdict:
    """Decide for each group which leader is shown, and whether its open election is a finding.

    The first row that applies decides the leader:

    | condition                                                    | result                 |
    |--------------------------------------------------------------|------------------------|
    | the group has a problem, and no running pod has the label    | no leader              |
    | the report omits the group                                   | the group is omitted   |
    | the report has an open election, and the group may have pods | no leader              |
    | the report has a leader, and a surviving pod has the label   | that pod leads         |
    | the reported leader survives, or its namespace was not read  | the reported pod leads |
    | none of these                                                | the group is omitted   |
    """
    health = facts.reported_health
    groups = {group.name: group for group in groups_of(facts)}
    problems = {name: problem for name, group in groups.items() if (problem := group.problem(health))}
    if health is None:
        return HealthVerdict(None, problems)

    pods, scope = facts.surviving_pods, facts.cluster.scope
    surviving_names = set(map(facts.name, pods))
    surviving_groups = {pod.service_group for pod in pods}
    labeled = {pod.service_group: facts.name(pod) for pod in pods if pod.leader_label == LEADS}
    leaders, open_elections = {}, []
    for name, leader in health.leaders.items():
        if not leader:  # an election is in progress
            if name in surviving_groups or facts.partial:
                leaders[name] = ""
                if name not in problems and not (name in groups and _expects_open_election(groups[name], health)):
                    open_elections.append(name)
        elif name in labeled:
            leaders[name] = labeled[name]
        elif leader in surviving_names or not scope.includes(leader.rpartition("/")[0] or facts.ring.namespace):
            leaders[name] = leader
    leaders |= {name: "" for name in problems if groups[name].leader is None}
    return HealthVerdict(replace(health, leaders=leaders), problems, open_elections)


def _expects_open_election(group: LeaderGroup, health: RingHealth) -> bool:
    """Return whether a change of pods, a failed node, or a leader that the controller cannot query explains it."""
    is_changing = group.changes_leader or group.facts.is_changing(group.pods)
    return is_changing or group.has_failed_node or group.has_unreached_leader(health)
