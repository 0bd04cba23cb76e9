"""Restore a leader group as Velero does, and test that the newest data survives.

Velero itself does not run. The order of kinds, the labels, and the fields that it drops are from its source
(pkg/restore/restore.go, and the actions for pods, Services and claims). Velero 1.18 also restores and labels a claim
whose volume was not saved, which then gets an empty one.
"""

import contextlib
import dataclasses
import functools
import itertools
import json
import signal
import subprocess
import uuid
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

from testbed.node.pods import Manifest
from testbed.services import containers, replication
from testbed.services.clients import redis
from testbed.services.group import ENTRIES, POLL_SECONDS, START_SECONDS, Group, Setup
from testbed.services.packages import POSTGRESQL, PUBLIC_REDIS, REDIS, REDIS_PORT
from testbed.services.results import Result
from testbed.services.scenario import Batch, Run, Scenario
from testbed.services.workload import REPLICAS, Pod, host_volumes, until

KINDS = ("persistentvolumeclaims", "secrets", "configmaps", "pods", "statefulsets", "services")
"""Velero restores StatefulSets even after the Services. This order is harder, because the pods have an owner sooner."""
VELERO_LABELS = {"velero.io/backup-name": "backup", "velero.io/restore-name": "restore"}
OWN_RING = {"habitat.sh/ring": "own", "habitat.sh/gateway-auth": "managed"}


@dataclass(frozen=True, slots=True)
class Backup:
    """The objects of a namespace in the order of `KINDS`, and a folder with a copy of each saved volume."""

    group: Group
    labels: dict[str, str]
    """The labels of the namespace."""
    objects: list[Manifest]
    volumes: Path
    newest: str
    """The name of a pod that has all entries."""


def _is_ours(manifest: Manifest) -> bool:
    return bool(manifest["metadata"].get("labels", {}).get("app.kubernetes.io/managed-by") == "habitat-webhook")


def _everything(objects: list[Manifest]) -> list[Manifest]:
    return objects


def _as_in_runbook(objects: list[Manifest]) -> list[Manifest]:
    services = [manifest for manifest in objects if _is_ours(manifest) and manifest["kind"] == "Service"]
    return services + _without_ours(objects)


def _without_ours(objects: list[Manifest]) -> list[Manifest]:
    return [manifest for manifest in objects if not _is_ours(manifest)]


def _copy(source: Path, target: Path) -> None:
    """Copy the content of a folder with its owners, which PostgreSQL checks."""
    target.mkdir(parents=True, exist_ok=True)
    subprocess.run(["cp", "-a", f"{source}/.", target], check=True)


def _back_up(run: Run, group: Group, saved: Sequence[Pod]) -> Backup:
    """Save all objects, and the volumes of some pods. Their service is frozen meanwhile, as a snapshot is atomic."""
    cluster, volumes, leader = run.product.cluster, run.scratch / uuid.uuid4().hex, group.workload.leader()
    labels = cluster.get("namespace", run.namespace)["metadata"]["labels"]
    objects = json.loads(group.workload.kubectl("get", ",".join(KINDS), "-o", "json"))["items"]
    for pod in saved:
        claim = f"data-{pod.name}"
        source = cluster.get("persistentvolume", f"{run.namespace}-{claim}")["spec"]["hostPath"]["path"]
        containers.kill(pod, group.database.PROGRAM, signal.SIGSTOP)
        try:
            _copy(Path(source), volumes / claim)
        finally:
            containers.kill(pod, group.database.PROGRAM, signal.SIGCONT)
    return Backup(group, labels, objects, volumes, leader.name)


def _back_up_with_one_behind(run: Run) -> Backup:
    """Cut a follower off from the leader's Redis, write more entries, and take a backup when it counts as behind."""
    group = Group.create(run, Setup(REDIS, volumes=True))
    group.fill()
    leader, cluster, key = group.workload.leader(), run.product.cluster, uuid.uuid4().hex
    behind = [pod for pod in group.pods() if pod.uid != leader.uid][run.number % 2]

    def is_recorded() -> bool:
        services = filter(_is_ours, cluster.get("services", "-n", run.namespace)["items"])
        records = json.loads(next(services)["metadata"]["annotations"]["habitat.sh/leader-records"])
        return any(copy["pod"] == behind.name for copy in records["groups"]["redis.default"].get("behind", ()))

    with containers.cut_off(behind, [leader], REDIS_PORT):
        redis(behind.address, "CLIENT", "KILL", "TYPE", "master")
        until(f"{behind.name} to fall behind", is_recorded, START_SECONDS, POLL_SECONDS)
        replication.write_entries(leader.address, key, ENTRIES)
        for pod in group.pods():
            expected = 0 if pod.uid == behind.uid else ENTRIES
            until("the entries", functools.partial(_has_entries, pod.address, key, expected), 60)
            redis(pod.address, "SAVE")
        group.keys.append(key)
        return _back_up(run, group, group.pods())


def _has_entries(address: str, key: str, count: int) -> bool:
    return replication.count_entries(address, key) == count


def _as_restored(manifest: Manifest, namespace: str) -> Manifest:
    metadata, spec = manifest["metadata"], dict(manifest.get("spec", {}))
    annotations = {k: v for k, v in metadata.get("annotations", {}).items() if not k.startswith("pv.kubernetes.io/")}
    labels = metadata.get("labels", {}) | VELERO_LABELS
    addresses = () if spec.get("clusterIP") == "None" else ("clusterIP", "clusterIPs")
    for field in ("nodeName", "priority", "volumeName", *addresses):
        spec.pop(field, None)
    metadata = {"name": metadata["name"], "namespace": namespace, "labels": labels, "annotations": annotations}
    others = {name: value for name, value in manifest.items() if name != "status"}
    return others | {"metadata": metadata} | ({"spec": spec} if spec else {})


def _wait_until_deleted(run: Run, path: str) -> None:
    until(f"{path} to be deleted", lambda: run.product.cluster.request("GET", path)[0] == 404, START_SECONDS, 1)


@contextlib.contextmanager
def _restored(run: Run, backup: Backup, objects: list[Manifest], namespace: str) -> Iterator[Group]:
    """Restore the volumes and these objects, as soon as those of the same names are gone."""
    workload, folder = dataclasses.replace(backup.group.workload, namespace=namespace), run.scratch / uuid.uuid4().hex
    volumes = (f"/api/v1/persistentvolumes/{namespace}-data-{workload.name}-{ordinal}" for ordinal in range(REPLICAS))
    for former in (f"/api/v1/namespaces/{namespace}", *volumes):
        _wait_until_deleted(run, former)
    with host_volumes(workload, folder, 0o777):
        run.namespace = namespace
        _copy(backup.volumes, folder / namespace)
        with _namespace_with(run, backup, objects):
            yield dataclasses.replace(backup.group, workload=workload, keys=list(backup.group.keys))


@contextlib.contextmanager
def _namespace_with(run: Run, backup: Backup, objects: list[Manifest]) -> Iterator[None]:
    """Create the namespace with these objects, and skip those that exist."""
    cluster, namespace = run.product.cluster, run.namespace
    metadata, account = {"name": namespace, "labels": backup.labels}, f"{namespace}/serviceaccounts/default"
    with cluster.temporary({"apiVersion": "v1", "kind": "Namespace", "metadata": metadata}):
        until("the ServiceAccount", lambda: cluster.request("GET", f"/api/v1/namespaces/{account}")[0] == 200, 60)
        for each in objects:
            prefix = "/api/v1" if each["apiVersion"] == "v1" else f"/apis/{each['apiVersion']}"
            collection = f"{prefix}/namespaces/{namespace}/{each['kind'].lower()}s"
            status, response = cluster.request("POST", collection, _as_restored(each, namespace))
            assert status in (201, 409), f"POST {collection} returned {status}: {response}"
        yield


def _force_newest(run: Run, backup: Backup, group: Group, result: Result) -> None:
    """Wait until `status` says why the group waits and all pods run, and follow its advice."""
    until("status to ask for a leader", lambda: "--to POD --force" in run.status().stdout, 2 * START_SECONDS, 10)
    until("all pods to run", lambda: all(pod.raw["status"]["phase"] == "Running" for pod in group.pods()), 60, 1)
    result.require(run.status().returncode == 1, "status shows no error while the group waits")
    run.product.run(
        "switchover", backup.group.workload.reference, "-n", run.namespace, "--to", backup.newest, "--force"
    )


def _restore(run: Run, select: Callable[[list[Manifest]], list[Manifest]], *, renames: bool) -> None:
    if select is _as_in_runbook:
        run.options = dataclasses.replace(run.options, annotations={**run.options.annotations, **OWN_RING})
    run.member.leave()
    backup = _back_up_with_one_behind(run)
    original = backup.group.workload.namespace
    run.cleanup.close()
    for number in range(run.options.tries):
        result = Result(run.scenario.name)
        with _restored(run, backup, select(backup.objects), f"{original}-{number}" if renames else original) as group:
            if select is _without_ours:
                _force_newest(run, backup, group, result)
            _judge(run, group, result)


def _judge(run: Run, group: Group, result: Result) -> None:
    group.judge_recovery(result)
    result.require("DataLost" not in group.workload.kubectl("get", "events"), "an Event reports a loss")
    run.record(result)


def _restore_each_leader(run: Run, package: str) -> None:
    """Back up and restore a group twice for each ordinal of its leader. Every second group gets other names."""
    run.member.leave()
    group, original = (
        Group.create(run, Setup(package, volumes=True, ready_command=package == POSTGRESQL)),
        run.namespace,
    )
    for saved, ordinal in itertools.product(("leader", "all"), reversed(range(REPLICAS))):
        workload, result = group.workload, Result(f"{run.scenario.name}/{saved}")
        if workload.leader().name != (name := f"{workload.name}-{ordinal}"):
            run.product.run("switchover", workload.reference, "-n", run.namespace, "--to", name)
            group.settle()
        group.fill()
        backup = _back_up(run, group, group.pods() if saved == "all" else [workload.leader()])
        result.require(backup.newest == name, f"{name} did not lead at the backup")
        run.cleanup.close()
        namespace = f"{original}-{saved}-{ordinal}" if run.number % 2 else original
        group = run.cleanup.enter_context(_restored(run, backup, _as_in_runbook(backup.objects), namespace))
        _judge(run, group, result)


def _scenario(name: str, select: Callable[[list[Manifest]], list[Manifest]], *, renames: bool) -> Scenario:
    name, run = f"data/restore/{name}", functools.partial(_restore, select=select, renames=renames)
    return Scenario(name, [name], run, batch=Batch("restores"), grouped=True)


def _scenario_for_each_leader(name: str, package: str) -> Scenario:
    name, run = f"data/restore/{name}", functools.partial(_restore_each_leader, package=package)
    return Scenario(name, [name], run, batch=Batch("restores"), grouped=True)


SCENARIOS = [
    _scenario_for_each_leader("redis", PUBLIC_REDIS),
    _scenario_for_each_leader("postgresql", POSTGRESQL),
    _scenario("everything/same-name", _everything, renames=False),
    _scenario("everything/other-name", _everything, renames=True),
    _scenario("runbook/same-name", _as_in_runbook, renames=False),
    _scenario("runbook/other-name", _as_in_runbook, renames=True),
    _scenario("no-record", _without_ours, renames=False),
]
