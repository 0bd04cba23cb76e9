"""Do what the manual asks of a person. That depends on what has happened, and never on what the controller says."""

from testbed.rings.faults.clients import member_of
from testbed.rings.faults.facts import Facts
from testbed.rings.faults.safety import HOLD_SECONDS, RESTARTS, UNMANAGED, UNREACHABLE
from testbed.rings.faults.steps import Step
from testbed.rings.faults.verdict import Help
from testbed.rings.model.cluster import Cluster
from testbed.rings.model.kubelet import Pod


def way_out_of_edit(cluster: Cluster) -> Step | None:
    """Return the step that continues a rollout whose new pods wait for the data of the old ones."""
    workload = cluster.workload
    moved = [pod for pod in workload.pods if pod.template == workload.template]
    if not cluster.setup.has_data or moved == workload.pods or any(pod.stored.ready for pod in moved):
        return None
    return Step(0, "force", moved[0].stored.name) if moved and not workload.is_stateful_set else Step(0, "move_data")


def help_for(cluster: Cluster, facts: Facts, *, is_served: bool) -> tuple[Help, Step] | None:
    """Return the step for a group that does not come to rest, if the manual says that it needs one."""
    workload, pods = cluster.workload, cluster.workload.pods
    ordinals = (int(name.rpartition("-")[2]) for name, claim in cluster.nodes.claims.items() if claim.entries)
    if not is_served and (replicas := max(ordinals, default=0) + 1) > len(pods):
        return Help.UNUSED_CLAIM, Step(0, "scale", "", replicas)
    for pod in pods:
        if _has_role_beyond_repair(pod, pods, facts):
            return Help.WRONG_ROLE, Step(0, "kill_process", pod.stored.name)
        if workload.is_stateful_set and int(pod.stored.template) > workload.revision and not pod.stored.ready:
            return Help.ROLLBACK, Step(0, "delete_pod", pod.stored.name)
    if not is_served and facts.package.synchronous and facts.during(0, cluster.clock.now, {"delete_claim"}):
        best = max(pods, key=lambda pod: max(pod.volume.entries, default=0) if pod.volume else 0)
        return Help.LAST_WRITE, Step(0, "force", best.stored.name)
    return None


def _has_role_beyond_repair(pod: Pod, pods: list[Pod], facts: Facts) -> bool:
    """Return whether a service has the wrong role, and is the leader, or no controller saw its Supervisor restart."""
    process, member = pod.running, member_of(pod)
    if process is None or not process.restarts or process.service.leader == process.census_leader:
        return False
    now = process.clock.now
    since = facts.during(0, now, RESTARTS, member)[0].start - HOLD_SECONDS
    is_unwatched = bool(facts.during(since, now, UNMANAGED) or facts.during(since, now, UNREACHABLE, member))
    return is_unwatched or process.census_leader == process.identity
