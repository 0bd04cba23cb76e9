"""Test what counts as evidence of data, and as its protection."""

from typing import Any

import pytest

from testbed.samples.other_webhooks import add_istio
from testbed.samples.pods import patched
from webhook.admission.protection import Protection, ReadinessSource, ReplicationCheck, read_protection
from webhook.common.plans.catalog import find_plan
from webhook.inject import record
from webhook.rings.core.data_volume import DataVolume
from webhook.rings.core.pod_parser import ring_pod

VOLUMES = [{"name": "claim", "persistentVolumeClaim": {"claimName": "data-0"}}, {"name": "scratch", "emptyDir": {}}]
COMMAND = {"readinessProbe": {"exec": {"command": ["/has-caught-up"]}}}
TCP = {"readinessProbe": {"tcpSocket": {"port": 80}}}
GATEWAY = {"readinessProbe": {"httpGet": {"port": 9631, "path": "/services/db/default/health"}}}
RESTRICTED = {"securityContext": {"runAsUser": 1000, "runAsGroup": 1000}}
LEADER, VOUCHED = {"topology": "leader"}, {"checks-replication": "true"}


def mounted(*mounts: tuple[str, str], **fields: Any) -> dict[str, Any]:
    return {"volumeMounts": [{"name": name, "mountPath": path, **fields} for name, path in mounts]}


def pod(container: dict[str, Any], annotations: dict[str, str]) -> dict[str, Any]:
    values = {"service": "db", "license": "accept-no-persist", "gateway-auth": "none"} | annotations
    return patched(
        {
            "metadata": {"annotations": {f"habitat.sh/{name}": value for name, value in values.items()}},
            "spec": {"containers": [{"name": "db", "image": "acme/db:1"} | container], "volumes": VOLUMES},
        }
    )


def protection(container: dict[str, Any], annotations: dict[str, str]) -> Protection:
    injected = pod(container, annotations)
    injection = record.read(injected["metadata"]["annotations"])
    assert injection is not None
    return read_protection(injected, injection)


@pytest.mark.parametrize(
    ("container", "annotations", "keeps_data", "is_persistent"),
    [
        ({}, {}, False, False),
        ({}, LEADER, False, False),
        ({}, {"data-volume": "claim"}, True, True),
        ({}, {"data-claim": "other"}, True, True),
        ({}, {"data-volume": "scratch"}, True, False),
        ({}, {"data-volume": "claim", "stateless": "true"}, False, True),
        (mounted(("claim", "hab/svc/")), {}, True, True),
        (mounted(("claim", "/var/log")), {}, False, False),
        (mounted(("claim", "/hab/svc/db/data-2")), {}, False, False),
        (mounted(("claim", "/hab/svc/db/data"), readOnly=True), {}, False, False),
        (mounted(("claim", "/hab/svc"), ("scratch", "/hab/svc/db")), {}, True, False),
        (RESTRICTED, LEADER, False, False),  # The webhook mounts an emptyDir at /hab/svc.
        (COMMAND, LEADER, True, False),
        (COMMAND, {}, False, False),
        (TCP, LEADER, False, False),
        ({}, LEADER | VOUCHED, True, False),
        ({"image": "registry.example.com:5000/core/redis:4"}, {"service": "redis"}, True, False),
        ({"image": "acme/redis:4"}, {"service": "redis"}, False, False),
    ],
)
def test_evidence_of_data(
    container: dict[str, Any], annotations: dict[str, str], keeps_data: bool, is_persistent: bool
) -> None:
    assert ring_pod(pod(container, annotations)).keeps_data is keeps_data
    assert protection(container, annotations).data.is_persistent is is_persistent


def test_controller_knows_the_claim_of_a_standalone_pod() -> None:
    assert ring_pod(pod({}, {"data-volume": "claim"})).data_volume == DataVolume("data-0")


@pytest.mark.parametrize(
    ("container", "annotations", "has_health_hook", "expected"),
    [
        ({}, {}, False, ReplicationCheck.UNCHECKED),
        ({}, {"data-volume": "claim"}, False, ReplicationCheck.UNCHECKED),
        ({}, {}, True, ReplicationCheck.UNKNOWN),
        ({}, {}, None, ReplicationCheck.UNKNOWN),
        ({}, {"gateway-auth-secret": "token"}, True, ReplicationCheck.UNKNOWN),  # The injected probe runs a command.
        ({}, VOUCHED, True, ReplicationCheck.CHECKED),
        ({}, VOUCHED, False, ReplicationCheck.UNCHECKED),
        ({}, VOUCHED | {"probes": "none"}, True, ReplicationCheck.UNCHECKED),
        (GATEWAY, VOUCHED, False, ReplicationCheck.UNCHECKED),
        (TCP, {}, False, ReplicationCheck.UNKNOWN),
        (TCP, VOUCHED, False, ReplicationCheck.CHECKED),
        (COMMAND, {}, False, ReplicationCheck.CHECKED),
        (COMMAND, {"checks-replication": "false"}, True, ReplicationCheck.UNCHECKED),
    ],
)
def test_replication_is_checked_only_if_the_user_vouches_for_a_check_that_exists(
    container: dict[str, Any], annotations: dict[str, str], has_health_hook: bool | None, expected: ReplicationCheck
) -> None:
    assert protection(container, LEADER | annotations).replication(has_health_hook=has_health_hook) is expected


@pytest.mark.parametrize(
    ("container", "annotations", "is_broken"),
    [
        ({"image": "core/mysql:5.7.35-20260101000000"}, {}, True),
        ({"image": "core/mysql@sha256:0"}, {}, True),
        ({"image": "mirror/db:1"}, {"package": "core/mysql"}, True),
        ({"image": "mirror/db:1", "args": ["run", "core/mysql/5.7.35"]}, {}, True),
        ({"image": "core/mysql:5"}, {"package": "acme/mysql"}, False),
        ({"image": "acme/mysql:5"}, {}, False),
        ({"image": "core/mysql:5", "args": ["--config-from=/hooks"]}, {}, False),
        ({"image": "core/mysql:5", "args": ["--config-from", "/hooks"]}, {}, False),
        ({"image": "core/postgresql:9.6.24"}, {"service": "postgresql"}, True),
        ({"image": "core/postgresql13:13.18"}, {"service": "postgresql13"}, True),
        ({"image": "core/redis:4.0.14"}, {"service": "redis"}, False),
    ],
)
def test_no_probe_repairs_the_hooks_of_a_plan_that_is_known_to_fail(
    container: dict[str, Any], annotations: dict[str, str], is_broken: bool
) -> None:
    replication = protection(COMMAND | container, LEADER | {"service": "mysql"} | annotations).replication()
    assert replication is (ReplicationCheck.BROKEN if is_broken else ReplicationCheck.CHECKED)


REDIS_COMMAND = {"readinessProbe": {"exec": {"command": ["sh", "-c", find_plan("core/redis").leader.ready_command]}}}


@pytest.mark.parametrize(
    ("container", "annotations", "replicates"),
    [
        (COMMAND, {}, False),
        ({}, VOUCHED, True),
        (REDIS_COMMAND, {}, True),
        (REDIS_COMMAND, {"checks-replication": "false"}, False),
        (COMMAND, {"service": "redis", "package": "core/redis"}, False),
    ],
    ids=["guess", "declared", "Redis from new, in any image", "denied", "only the leader may be Ready"],
)
def test_group_is_known_to_replicate_only_by_a_declaration_or_our_command(container, annotations, replicates):
    assert ring_pod(pod(container, LEADER | annotations)).replicates is replicates


def test_probe_of_the_gateway_is_recognized_after_istio_has_rewritten_it():
    meshed = pod(GATEWAY, LEADER)
    add_istio(meshed)
    assert meshed["spec"]["containers"][0]["readinessProbe"] != GATEWAY["readinessProbe"]
    found = read_protection(meshed, record.read(meshed["metadata"]["annotations"]))
    assert found.readiness is ReadinessSource.HEALTH_HOOK
