"""Follow docs/backups.md in a restricted namespace. The pods run without a Supervisor, but have its folders."""

import pytest

from testbed.installation.manifests import parse
from testbed.manual import backups
from testbed.manual.page import files
from testbed.manual.reader import Reader
from testbed.node import redis_image
from testbed.node.pods import Pods, temporary_namespace
from testbed.node.storage import provisioning

pytestmark = pytest.mark.nightly


@pytest.fixture
def reader(nodes, tmp_path):
    with temporary_namespace(nodes, enforce="restricted") as name, provisioning(nodes, name, tmp_path / "volumes"):
        yield Reader(nodes, tmp_path, {"shop": name, "replicas=3": "replicas=1"})


def start(nodes, reader, name, command, probe):
    [pod] = parse(files(backups.PAGE)["volume-pod.yaml"])
    pod["spec"]["volumes"] = [{"name": "config", "emptyDir": {}}]
    folder, labels = f"/hab/svc/{name}/data", {"app": name, "habitat.sh/leader": "true"}
    pod["spec"]["containers"][0] |= {
        "image": redis_image.NAME,
        "command": ["sh", "-ec", command],
        "workingDir": folder,
        "volumeMounts": [
            {"name": "data", "mountPath": folder},
            {"name": "config", "mountPath": f"/hab/svc/{name}/config"},
        ],
        "startupProbe": {"exec": {"command": probe.split()}, "periodSeconds": 1, "failureThreshold": 300},
    }
    claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    spec = {
        "selector": {"matchLabels": labels},
        "template": {"metadata": {"labels": labels}, "spec": pod["spec"]},
        "volumeClaimTemplates": [{"metadata": {"name": "data"}, "spec": claim}],
    }
    workload = {"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": name}, "spec": spec}
    Pods(nodes, reader.words["shop"]).apply([workload])
    reader.run(f"kubectl -n shop rollout status statefulset/{name}")


def test_redis_with_appendonly_is_restored_from_a_nightly_backup(nodes, reader):
    config = "dir /hab/svc/redis/data\nappendonly yes\nappendfilename writes.aof\nappenddirname log\nprotected-mode no"
    command = f"echo '{config}' > ../config/redis.config; exec redis-server ../config/redis.config"
    start(nodes, reader, "redis", command, "redis-cli -e ping")
    reader.run("kubectl -n shop expose pod redis-0 --name=redis-leader --port=6379")
    backups.restore_redis(reader, 1000, nightly=True)


def test_volume_is_restored_and_the_restore_is_undone(nodes, reader):
    start(nodes, reader, "db", "exec sleep 3600", "true")
    backups.restore_volume(reader)
