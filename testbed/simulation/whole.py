"""Check whether the Supervisors of a ring see each other and agree on a leader. Call these on the nodes' loop."""

from collections.abc import Collection, Sequence

from testbed.simulation.pod import SupervisorPod
from testbed.supervisor.lab import leader
from testbed.supervisor.running.supervisor import Supervisor


def problems(pods: Sequence[SupervisorPod]) -> list[str]:
    """Return what is wrong in one ring. The list is empty if all pods are Ready, see each other and have one leader."""
    running = {pod.name: pod.running for pod in pods if pod.running}
    messages = [f"{pod.name} is not ready" for pod in pods if not pod.status.ready or pod.name not in running]
    for name, observer in running.items():
        unseen = [other for other, member in running.items() if member is not observer and not observer.sees(member)]
        if unseen:
            messages.append(f"{name} does not see {', '.join(unseen)}")
    return messages + leaderless(running.values())


def leaderless(members: Collection[Supervisor], *others: Supervisor) -> list[str]:
    """Return a message unless the members all follow the same one of `members` or `others`, or hold no elections.

    A bind to a Service is a group that no member runs, and that its consumer leads. Its election does not count.
    """
    groups = {member.group for member in (*members, *others)}
    elections = [election for member in members for election in member.shown[1].values() if election.group in groups]
    leaders = {election.leader if election.finished else "nobody" for election in elections}
    if len(leaders) > 1 or not leaders <= {member.identity for member in (*members, *others)}:
        return [f"the members do not follow one live leader, but {', '.join(sorted(leaders))}"]
    return []


def elected(pods: Sequence[SupervisorPod]) -> SupervisorPod | None:
    """Return the pod whose Supervisor reports itself as the leader."""
    return next((pod for pod in pods if pod.running and leader(pod.running) == pod.running.identity), None)
