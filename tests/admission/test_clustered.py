"""Test which shapes of the public plans get a warning."""

import pytest

from tests.admission.workloads import clustered, review_workload

NO_NAMES = {"resolve-members": ""}
OWN_FILE = NO_NAMES | {"config": 'etcd-env-vars-file = "/etc/own/env"'}


def with_variables(**values):
    env = [{"name": name, "value": value} for name, value in values.items()]
    return {"containers": [{"name": "web", "image": "i", "env": env}]}


def mounting(folder):
    mount = {"name": "data", "mountPath": f"/hab/svc/{folder}", "subPath": "var"}
    return {"containers": [{"name": "web", "image": "i", "volumeMounts": [mount]}]}


def codes(manifest, before=None):
    return set(review_workload(manifest, before=before).decision.warning_codes) - {"FolderLeftToRoot"}


@pytest.mark.parametrize(
    ("manifest", "expected"),
    [
        (clustered("core/etcd"), ""),
        (clustered("core/etcd", {"topology": "leader"}), "ClusterPlanFails"),
        (clustered("core/consul", {"data-volume": ""}), "ClusterPlanFails"),
        (clustered("core/consul", NO_NAMES), "ClusterPlanFails"),
        (clustered("core/consul", NO_NAMES, replicas=1), ""),
        (clustered("core/consul", NO_NAMES | {"stateless": "true"}), ""),
        (clustered("core/consul", NO_NAMES, pod={"dnsConfig": {"searches": ["web-members.shop.svc.local"]}}), ""),
        (clustered("acme/consul", NO_NAMES), ""),
        (clustered("acme/web", podManagementPolicy="OrderedReady"), ""),
        (clustered("core/etcd", OWN_FILE), ""),
        (clustered("core/etcd", NO_NAMES | {"config-map": "own"}), ""),
        (clustered("core/etcd", NO_NAMES | {"config": "etcd-initial-cluster-token = 1"}), "ClusterPlanFails"),
        (clustered("core/etcd", OWN_FILE | {"data-volume": ""}), "ClusterPlanFails"),
        (clustered("core/etcd", OWN_FILE, pod=with_variables(CLUSTER_MEMBERS="web-0 web-1")), "ClusterPlanFails"),
        (clustered("core/rabbitmq", pod=with_variables(RABBITMQ_MNESIA_DIR="/hab/svc/rabbitmq/data/db")), ""),
        (clustered("core/rabbitmq"), "ClusterPlanFails DataInVar"),
        (clustered("core/rabbitmq", pod=mounting("rabbitmq/var")), ""),
        (clustered("core/rabbitmq", pod=mounting("rabbitmq/var/db")), ""),
        (clustered("core/crate", pod=mounting("crate/var/logs")), "DataInVar"),
        (clustered("core/dex", {"data-volume": ""}), ""),
    ],
)
def test_only_shapes_that_lose_data_get_a_warning(manifest, expected):
    assert codes(manifest) == set(expected.split())


def test_edit_that_takes_var_off_the_volume_gets_a_warning():
    assert codes(clustered(), before=clustered(pod=mounting("web/var"))) == {"EditLeavesVolume"}


def test_scaling_to_zero_and_back_changes_no_member():
    running, stopped = clustered("core/etcd"), clustered("core/etcd", replicas=0)
    assert codes(stopped, before=running) == codes(running, before=stopped) == set()
