"""Test all answers to whether a pod has data, for each kind of volume and mount."""

import pytest

from testbed.samples.pods import a_pod, patched, with_redis
from testbed.samples.ring_pods import stored
from tests.support.script_facts import launch_facts
from webhook.diagnosis.cluster.observed_pods import observe_pod
from webhook.diagnosis.status.data_safety import DataGroup, data_findings
from webhook.rings.core.pod_parser import ring_pod
from webhook.rings.leaders.record import NO_RECORD

SERVICES = {
    "web": {"service": "web"},
    "redis": {"service": "redis", "package": "core/redis"},
    "etcd": {"service": "etcd", "package": "core/etcd"},
    "leader": {"service": "db", "topology": "leader"},
    "declared": {"service": "db", "stateless": "false"},
    "stateless": {"service": "db", "topology": "leader", "stateless": "true"},
}
NFS = {"server": "files", "path": "/"}
VOLUMES = {
    "emptyDir": {"emptyDir": {}},
    "configMap": {"configMap": {"name": "pages"}},
    "claim": {"persistentVolumeClaim": {"claimName": "data"}},
    "read-only claim": {"persistentVolumeClaim": {"claimName": "data", "readOnly": True}},
    "share": {"nfs": NFS},
    "read-only share": {"nfs": NFS | {"readOnly": True}},
    "driver": {"csi": {"driver": "example.com"}},
    "disk": {"hostPath": {"path": "/run/media/disk"}},
    "logs": {"hostPath": {"path": "/var/log/shop"}},
    "agent": {"hostPath": {"path": "/var/run/datadog"}},
    "socket": {"hostPath": {"path": "/opt/agent", "type": "Socket"}},
}
DATA = "the data folder"


def answers(service, volume, path):
    options = SERVICES[service]
    mount = {"name": "own", "mountPath": f"/hab/svc/{options['service']}/data" if path == DATA else path}
    bare = a_pod(
        with_redis(**options),
        spec={"volumes": [{"name": "own", **VOLUMES[volume]}]},
        image="acme/image:1.0-20260101000000",
        securityContext={"readOnlyRootFilesystem": True},
        volumeMounts=[mount],
    )
    bare["metadata"] |= {"name": "pod", "namespace": "shop"}
    raw = stored(patched(bare))
    pod, annotations = ring_pod(raw), raw["metadata"]["annotations"]
    group = DataGroup(pod.service_group, [pod], NO_RECORD, None)
    notes = data_findings(group, {pod.uid: observe_pod(raw).safeguards}, lambda pod: pod.name)
    found = {
        "possible": raw["spec"]["containers"][0]["livenessProbe"]["failureThreshold"] > 3,
        "evident": pod.keeps_data,
        "declared": "habitat-svc" not in annotations["cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes"],
        "replicated": launch_facts(raw).rejoins,
    }
    codes = [note.kind.code for note in notes if note.kind.code in ("NoDataVolume", "DataNotOnClaim")]
    return " ".join([*(name for name, is_true in found.items() if is_true), *codes])


@pytest.mark.parametrize(
    ("service", "volume", "path", "expected"),
    [
        ("web", "emptyDir", "/cache", ""),
        ("web", "emptyDir", DATA, "possible evident"),
        ("web", "configMap", DATA, ""),
        ("web", "claim", DATA, "possible evident"),
        ("web", "claim", "/srv", "possible"),
        ("web", "claim", "/run/shop", "possible"),
        ("web", "read-only claim", DATA, ""),
        ("web", "read-only share", "/srv", ""),
        ("web", "share", "/backups", "possible"),
        ("web", "disk", "/srv", "possible"),
        ("web", "driver", "/srv", "possible"),
        ("web", "driver", "/var/run/agent", "possible"),
        ("web", "agent", "/agent", ""),
        ("web", "agent", DATA, "possible evident"),
        ("web", "socket", "/agent", ""),
        ("redis", "share", DATA, "possible evident"),
        ("redis", "emptyDir", DATA, "possible evident NoDataVolume"),
        ("redis", "logs", "/var/log", "possible evident NoDataVolume"),
        ("redis", "share", "/backups", "possible evident NoDataVolume"),
        ("redis", "share", "/srv", "possible evident NoDataVolume"),
        ("redis", "claim", "/backups", "possible evident DataNotOnClaim"),
        ("redis", "share", "/hab/svc/redis/data/db", "possible evident"),
        ("etcd", "claim", "/srv/no-backup", "possible"),
        ("etcd", "claim", "/srv", "possible"),
        ("etcd", "claim", "/backups", "possible NoDataVolume"),
        ("leader", "claim", DATA, "possible evident replicated"),
        ("leader", "share", "/srv", "possible declared replicated"),
        ("leader", "logs", "/srv", "possible declared replicated NoDataVolume"),
        ("leader", "agent", "/agent", "possible declared replicated NoDataVolume"),
        ("declared", "emptyDir", "/cache", "possible declared"),
        ("stateless", "claim", DATA, ""),
    ],
)
def test_each_question_about_data_has_its_answer(service, volume, path, expected):
    assert answers(service, volume, path) == expected
