"""Restore a leader group in the order of Velero: Secrets, claims, pods, and then Services."""

import json
from contextlib import closing
from copy import deepcopy

import pytest

from testbed.rings.faults.actions import Actions
from testbed.rings.model.apiserver import Volume, epoch
from testbed.rings.model.cluster import Cluster, Setup
from testbed.rings.model.workload import RING
from webhook.controller.core.services import RESTORE_SECONDS
from webhook.diagnosis.status.examine import build_report
from webhook.diagnosis.status.report import Scope
from webhook.diagnosis.status.services import Evidence
from webhook.rings.core.pod_parser import ring_pod
from webhook.rings.core.service import LEADER_RECORDS
from webhook.rings.leaders.record import from_text

SETUP = Setup(stateful_set=True, volume=Volume.CLAIM)
SERVICE, SECRET = f"apps/{RING.service}", f"apps/{RING.key_secret_in('apps')}"
NEWEST = {"old", "new"}


def pod_named(cluster, name):
    return next(pod for pod in cluster.nodes.pods if pod.stored.name == name)


@pytest.fixture(scope="module")
def backup():
    """Return the objects and the volumes of a group whose pod web-0 has missed the entry "new"."""
    with closing(Cluster(SETUP, seed=1)) as cluster:
        cluster.run(40)
        assert cluster.labeled.running.service.write("old")
        cluster.run(2)
        Actions(cluster).power_off(pod_named(cluster, "web-0"), 500)
        cluster.run(70)
        assert cluster.labeled.running.service.write("new")
        cluster.run(10)
        assert [volume.entries for _, volume in sorted(cluster.nodes.claims.items())] == [{"old"}, NEWEST, NEWEST]
        return deepcopy(cluster.server.objects), deepcopy(cluster.nodes.claims)


class Restored:
    """Another cluster with the same master key, which gets the backup."""

    def __init__(self, backup):
        self.objects, self.volumes = deepcopy(backup)
        self.cluster = Cluster(SETUP, seed=2)
        self.cluster.workload.replicas = 0
        self.cluster.run(200)

    def claims(self, *ordinals):
        server = self.cluster.server
        for name in (sorted(self.volumes)[ordinal] for ordinal in ordinals or range(3)):
            self.cluster.nodes.claims[name], server.claims_created[name] = self.volumes[name], self.cluster.clock.now
            server.claims_restored.add(name)

    def secret(self):
        self.cluster.server.store("secrets", SECRET, self.objects["secrets"][SECRET])

    def service(self, original_namespace="apps"):
        """Restore the ring's Service unless it exists, as if the backup were from a namespace."""
        body = self.objects["services"][SERVICE]
        records = body["metadata"]["annotations"][LEADER_RECORDS]
        # Each cluster of the model uses the same uids, but a restored pod never has its former one.
        body["metadata"]["annotations"][LEADER_RECORDS] = records.replace('"uid":"', '"uid":"former-')
        annotations = json.dumps(body["metadata"]["annotations"]).replace("apps", original_namespace)
        body["metadata"]["annotations"] = json.loads(annotations)
        if SERVICE not in self.cluster.server.objects["services"]:
            self.cluster.server.store("services", SERVICE, body)

    def pods(self, seconds, replicas=3):
        self.cluster.workload.replicas = replicas
        self.cluster.run(seconds)

    def assert_newest_data_is_served(self):
        self.cluster.run(35)
        assert self.cluster.labeled.stored.ready
        assert [volume.entries for volume in self.cluster.nodes.claims.values()] == [NEWEST] * 3
        assert "DataLost" not in [event.reason for event in self.cluster.server.events]

    def assert_waits(self, advice):
        self.cluster.run(RESTORE_SECONDS + 30)
        server = self.cluster.server
        assert not server.leader_history
        assert not any(pod.running and pod.running.service.runs for pod in self.cluster.nodes.pods)
        pods, services = [ring_pod(pod.json()) for pod in server.pods.values()], [*server.objects["services"].values()]
        findings = build_report(pods, services, {}, Scope(), Evidence(now=epoch(self.cluster.clock.now))).all_findings
        (waiting,) = (finding for finding in findings if finding.kind.code == "WaitingForData")
        assert "its volumes were restored" in waiting.message
        assert advice in waiting.advice
        assert any(event.reason == "WaitingForData" and advice in event.note for event in server.events)


@pytest.fixture
def restored(backup):
    restore = Restored(backup)
    with closing(restore.cluster):
        yield restore


@pytest.fixture(scope="module", params=range(3))
def backup_of_leader(request):
    """Return the objects of a healthy group with its leader at an ordinal, and the content of only that volume."""
    with closing(Cluster(SETUP, seed=1)) as cluster:
        cluster.run(40)
        leader = pod_named(cluster, f"web-{request.param}")
        if leader is not cluster.labeled:
            Actions(cluster).switch_over(leader, 0)
            cluster.run(20)
        assert all(map(leader.running.service.write, NEWEST))
        cluster.run(2)
        volumes = {
            name: data if name == leader.stored.claim else type(data)() for name, data in cluster.nodes.claims.items()
        }
        return deepcopy((cluster.server.objects, volumes))


@pytest.mark.parametrize("original_namespace", ["apps", "other"])
@pytest.mark.parametrize("first_pods", [2, 3])
def test_empty_claims_of_followers_do_not_lead(backup_of_leader, original_namespace, first_pods):
    restored = Restored(backup_of_leader)
    with closing(restored.cluster):
        restored.service(original_namespace)
        restored.claims()
        restored.pods(30, replicas=first_pods)
        restored.pods(0)
        restored.assert_newest_data_is_served()


@pytest.mark.parametrize(("original_namespace", "others"), [("apps", [0]), ("apps", []), ("other", [0])])
def test_group_waits_without_the_claim_of_its_last_leader(restored, original_namespace, others):
    (record,) = from_text(restored.objects["services"][SERVICE]["metadata"]["annotations"][LEADER_RECORDS]).values()
    follower = 1 if record.leader.pod == "web-2" else 2
    restored.service(original_namespace)
    restored.claims(follower, *others)
    restored.pods(0)
    restored.assert_waits("--to POD --force")
    Actions(restored.cluster).force(pod_named(restored.cluster, f"web-{follower}"), 0)
    restored.cluster.run(35)
    assert [volume.entries for volume in restored.cluster.nodes.claims.values()] == [NEWEST] * 3


def test_restored_leader_stays_if_its_followers_are_reported_ready_first(restored):
    cluster = restored.cluster
    restored.service()
    restored.claims()
    for _ in range(300):
        restored.pods(0.1)
        if leader := cluster.labeled:
            break
    assert not leader.stored.ready
    Actions(cluster).hang_kubelet(leader, 20)
    restored.assert_newest_data_is_served()
    assert cluster.labeled is leader


def test_group_that_has_served_since_its_restore_moves_to_another_ring_like_any_other(restored):
    restored.service()
    restored.claims()
    restored.pods(60)
    restored.pods(60, replicas=0)
    Actions(restored.cluster).change_ring()
    restored.pods(0)
    restored.assert_newest_data_is_served()


@pytest.mark.parametrize("delay", [1, 60])
def test_record_counts_if_the_service_comes_after_the_pods(restored, delay):
    restored.secret()
    restored.claims()
    restored.pods(delay)
    restored.service()
    restored.assert_newest_data_is_served()


@pytest.mark.parametrize("original_namespace", ["apps", "other"])
def test_steps_of_the_runbook_keep_the_newest_data_under_any_name(restored, original_namespace):
    restored.service(original_namespace)
    restored.cluster.run(30)
    restored.claims()
    restored.pods(0)
    restored.assert_newest_data_is_served()


def test_member_that_is_behind_does_not_lead_while_it_is_the_only_pod(restored):
    restored.service()
    restored.claims()
    restored.pods(60, replicas=1)
    assert restored.cluster.labeled is None
    restored.pods(0)
    restored.assert_newest_data_is_served()


@pytest.mark.parametrize("has_service", [False, True])
def test_group_waits_if_its_restored_key_is_unknown(restored, has_service):
    restored.objects["secrets"][SECRET]["data"] = {}  # The controller may read only the key of the ring "default".
    restored.secret()
    restored.claims()
    restored.pods(1)
    if has_service:
        restored.service("other")
    restored.assert_waits("know the key")


def test_group_without_a_record_waits_until_a_leader_is_forced(restored):
    restored.claims()
    restored.pods(0)
    restored.assert_waits("--to POD --force")
    cluster = restored.cluster
    Actions(cluster).force(pod_named(cluster, "web-2"), 0)
    restored.assert_newest_data_is_served()


def test_last_restored_claim_leads_when_the_others_are_deleted(restored):
    restored.claims()
    restored.pods(RESTORE_SECONDS + 30)
    for pod in [pod for pod in restored.cluster.nodes.pods if pod.stored.name != "web-2"]:
        Actions(restored.cluster).delete_claim(pod, 0)
    restored.assert_newest_data_is_served()


def test_single_restored_volume_leads_without_a_record(restored):
    restored.volumes = {min(restored.volumes): restored.volumes[max(restored.volumes)]}
    restored.claims(0)
    restored.pods(RESTORE_SECONDS + 30, replicas=1)
    assert restored.cluster.labeled
    restored.pods(0)
    restored.assert_newest_data_is_served()


def test_group_that_was_once_restored_starts_again_after_it_was_scaled_to_zero(restored):
    restored.service()
    restored.claims()
    restored.pods(60)
    restored.pods(60, replicas=0)
    restored.pods(0)
    restored.assert_newest_data_is_served()
