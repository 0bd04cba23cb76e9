"""Report a ring whose Supervisors remember many former members."""

from collections.abc import Iterable, Iterator, Sequence

import orjson

from webhook.common.commands import command
from webhook.common.findings.model import Finding
from webhook.common.findings.ring_codes import RingCode
from webhook.common.names.keys import PREFIX
from webhook.common.objects.owners import Workload
from webhook.common.text import join_names, pluralize
from webhook.rings.core.pods import RingPod
from webhook.rings.reporting.health import RingHealth

_MANY_ENTRIES = 1000
"""The note begins at this sum of former members and their groups, which takes about 15 MiB in each Supervisor."""

_MAX_WORKLOADS = 3
"""An Event has room for this many commands."""

_KEY = PREFIX + "discovery"
_PATCH = orjson.dumps({"spec": {"template": {"metadata": {"annotations": {_KEY: "services"}}}}}).decode()


def age_findings(health: RingHealth, pods: Sequence[RingPod]) -> Iterator[Finding]:
    """Yield the note if a ring is old. `pods` are its current pods."""
    if health.former_members + health.former_groups < _MANY_ENTRIES:
        return
    sources, advice, curable = [], [RingCode.MANY_FORMER_MEMBERS.advice], list[RingPod]()
    for cause in health.age_causes:
        group = [pod for pod in pods if pod.service_group == cause.group and not pod.terminating_or_finished]
        names = " or ".join(workload.argument for workload in _workloads(group)) or f"the group {cause.group}"
        sources.append(f"{names} ({cause.count:,})")
        members = [pod for pod in group if pod.gossips and not pod.has_leader_topology]
        if members and cause.in_group_bind:
            advice.append(f"For {names}, first replace the binds to service groups by binds to Services.")
        elif all(summary.group != cause.group for summary in health.applied):  # Only members get applied values.
            curable += members
    commands = [
        command("kubectl -n {} patch {} -p {}", workload.namespace, workload.argument, _PATCH)
        for workload in _workloads(curable)
        if workload.is_restartable  # The template of a Rollout may be in another object.
    ]
    advice += (
        [f"If no template reads svc.members, and the pods may be replaced, run: {' && '.join(commands)}"]
        if commands
        else []
    )
    groups = f" and {pluralize(health.former_groups, 'former group')}" if health.former_groups else ""
    message = f"the Supervisors remember {health.former_members:,} former members{groups}"
    message += f"; most came from {join_names(sources)}" if sources else ""
    yield Finding(RingCode.MANY_FORMER_MEMBERS, message, advice=" ".join(advice))


def _workloads(pods: Iterable[RingPod]) -> list[Workload]:
    """Return the first few workloads that have rollouts."""
    return list(dict.fromkeys(pod.workload for pod in pods if pod.workload.has_rollouts))[:_MAX_WORKLOADS]
