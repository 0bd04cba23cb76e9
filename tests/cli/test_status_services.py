"""Test `habitat-webhook status` on services that crash, that nothing checks, or whose data is not protected."""

import time
from datetime import UTC, datetime
from typing import Any

import pytest

from testbed.processes.command_line import inject_into_default_ring, template
from testbed.samples.other_webhooks import add_istio
from testbed.samples.ring_pods import stored
from testbed.servers.apiserver import FakeApiServer
from tests.support.kubelet_events import NO_SHELL, NOT_RUNNING, probe_event
from tests.support.notes import other_notes
from webhook.common.names.rings import Ring
from webhook.rings.core import service
from webhook.rings.core.pod_parser import ring_pod
from webhook.rings.leaders import record
from webhook.rings.reporting import service_state
from webhook.rings.reporting.health import NameSample, RingHealth
from webhook.rings.reporting.health_json import to_text
from webhook.rings.reporting.service_state import CrashingPods, GroupSummary

PORT = {"ports": [{"containerPort": 6379}]}
OWN_PROBE = {"readinessProbe": {"tcpSocket": {"port": 6379}}}
OWN_COMMAND = {"readinessProbe": {"exec": {"command": ["/has-caught-up"]}}}
VOUCHED = {"checks_replication": "true"}
STARTED = "redis.default(SV): Starting service as user=hab, group=hab"
CRASH_LOOP = GroupSummary(crashing=CrashingPods(NameSample(1, ("redis-0",)), "run", 6))
BUDGET = {"metadata": {"namespace": "shop", "name": "redis"}, "spec": {"selector": {"matchLabels": {"app": "redis"}}}}


def ago(seconds: float) -> str:
    return datetime.fromtimestamp(time.time() - seconds, UTC).isoformat()


def pods(
    count: int = 1,
    *,
    ready: bool = True,
    age: int = 200,
    container: dict[str, Any] = PORT,
    grace=30,
    **annotations: str,
) -> list[dict[str, Any]]:
    """Return pods that name each other as peers, and whose containers have run for `age` seconds."""
    result, addresses = [], [f"10.0.0.{number + 1}" for number in range(count)]
    for number, address in enumerate(addresses):
        bare = template(**annotations) | {"apiVersion": "v1", "kind": "Pod"}
        bare["metadata"] |= {"name": f"redis-{number}", "namespace": "shop"}
        bare["spec"]["containers"][0] |= container
        bare["spec"]["terminationGracePeriodSeconds"] = grace
        pod = stored(
            inject_into_default_ring(bare),
            address,
            peers=[a for a in addresses if a != address],
            ready=ready,
            owner="redis-5d8",
            labels={"pod-template-hash": "5d8"},
        )
        status = {"name": "redis", "state": {"running": {"startedAt": ago(age)}}, "started": ready, "ready": ready}
        pod["metadata"]["creationTimestamp"], pod["status"]["containerStatuses"] = ago(age), [status]
        result.append(pod)
    return result


def log(*lines: str, age: float = 1) -> bytes:
    return "".join(f"{ago(age)} {line}\n" for line in lines).encode()


def crashes(count: int, output: str = "cannot start", *, requested: bool = False) -> list[str]:
    """Return the lines that Supervisor 2.1.78 logs when its service exits, or when it restarts it for a new leader."""
    lines = []
    for pid in range(count):
        lines += [STARTED, f"redis.default(O): {output}"]
        lines += [f"redis.default(ST): Service killed (PID: {pid})"] if requested else []
        lines += [f"hab-launch(SV): Child for service 'redis.default' with PID {pid} exited with code exit status: 3"]
    return lines


def ring_service(state: GroupSummary | None, health: RingHealth | None = None) -> dict[str, Any]:
    """Return the ring's Service with the controller's report. `state` is None if it cannot query the Supervisors."""
    result = service.desired_service(Ring("shop", "default"))
    if state is not None:
        result = service.with_annotation(result, service.SERVICE_STATE, service_state.to_text({"redis.default": state}))
    return result if health is None else service.with_annotation(result, service.RING_STATE, to_text(health))


OTHER_NOTES = other_notes(
    "HealthCheckWarning",
    "NoHealthCheck",
    "DataAtRisk",
    "ImageFilesHidden",
    "LeaderMayResume",
    "LeaderPlanFails",
    "DataNotOnClaim",
    "DataInVar",
    "ClusterPlanFails",
    "MemberCountDiffers",
    "UnknownOwner",
    "SharedGroup",
    "NoDisruptionBudget",
    "GatewayGuarded",
    "SecretExposed",
    "PortsNotOpened",
)


def report(
    api: FakeApiServer, state: GroupSummary | None, health: RingHealth | None = None, **responses: Any
) -> dict[str, Any]:
    """Return the JSON of the ring, with its errors, and its notes about services and gateways."""
    api.update({"services": [ring_service(state, health)], "secrets/habitat-ring-default-key": {"metadata": {}}})
    api.update(responses)
    [ring] = api.json("status")["rings"]
    return ring | {"findings": [finding for finding in ring["findings"] if finding["code"] not in OTHER_NOTES]}


def findings(api: FakeApiServer, state: GroupSummary | None, **responses: Any) -> dict[str, Any]:
    listed = report(api, state, **responses)["findings"]
    assert len({finding["code"] for finding in listed}) == len(listed)
    return {finding["code"]: finding for finding in listed}


@pytest.mark.parametrize("ready", [True, False])
@pytest.mark.parametrize(("state", "count"), [(CRASH_LOOP, 6), (None, 4)], ids=["reported", "log alone"])
def test_crash_loop_is_one_finding_with_hook_count_and_output(
    state: GroupSummary | None, count: int, ready: bool, api: FakeApiServer
) -> None:
    by_code = findings(api, state, pods=pods(ready=ready), log=log(*crashes(4)))
    assert list(by_code) == ["ServiceCrashLoop"]
    assert by_code["ServiceCrashLoop"]["message"] == (
        f"redis-0: the run hook of redis.default has exited at least {count} times in a row, "
        "most recently with status 3"
    )
    assert by_code["ServiceCrashLoop"]["log"] == {"pod": "shop/redis-0", "lines": ["cannot start"]}


@pytest.mark.parametrize("ready", [True, False])
def test_crash_loop_shows_the_exit_status_of_each_pod(ready: bool, api: FakeApiServer) -> None:
    killed = [line.replace("exit status: 3", "signal: 9 (SIGKILL)") for line in crashes(3, "allocating")]
    api.update({"redis-1/log": log(*killed), "redis-2/log": 403})
    state = GroupSummary(crashing=CrashingPods(NameSample(3, ("redis-0", "redis-1", "redis-2")), "run", 48))
    listed = report(api, state, pods=pods(3, ready=ready), log=log(*crashes(4)))["findings"]
    loops = [finding for finding in listed if finding["code"] == "ServiceCrashLoop"]
    assert [finding["message"].replace("the run hook of redis.default has exited ", "") for finding in loops] == [
        "redis-0: at least 4 times in a row, most recently with status 3",
        "redis-1: at least 3 times in a row, most recently with SIGKILL",
        "redis-2: at least 3 times in a row",
    ]
    assert [finding["log"] and finding["log"]["lines"] for finding in loops] == [["cannot start"], ["allocating"], None]
    assert ["memory limit" in finding["advice"] for finding in loops] == [False, True, False]


def test_single_crash_is_not_part_of_a_different_crash_loop(api: FakeApiServer) -> None:
    api["redis-1/log"] = log(*(line.replace("status: 3", "status: 4") for line in crashes(1)))
    by_code = findings(api, CRASH_LOOP, pods=pods(2, ready=False), log=log(*crashes(4)))
    assert by_code["ServiceCrashLoop"]["pods"] == ["shop/redis-0"]
    assert by_code["ServiceFails"]["message"] == "redis-1: the run hook exits with 4"


def test_crash_loop_counts_the_pods_that_the_controller_does_not_name(api: FakeApiServer) -> None:
    state = GroupSummary(crashing=CrashingPods(NameSample(3, ("redis-0",)), "run", 6))
    known, others = report(api, state, pods=pods(3), log=log(*crashes(4)))["findings"]
    assert known["message"].startswith("redis-0: ")
    assert others["message"] == "2 more: the run hook of redis.default has exited at least 3 times in a row"


def test_crash_loop_is_found_in_a_container_that_has_just_started(api: FakeApiServer) -> None:
    assert list(findings(api, GroupSummary(), pods=pods(ready=False, age=9), log=log(*crashes(3)))) == [
        "ServiceCrashLoop"
    ]


def test_crash_loop_is_reported_without_permission_to_read_logs(api: FakeApiServer) -> None:
    by_code = findings(api, CRASH_LOOP, pods=pods(ready=False), log=403)
    assert [(code, finding["log"]) for code, finding in by_code.items()] == [("ServiceCrashLoop", None)]


def test_crash_loop_of_a_deleted_pod_is_not_reported(api: FakeApiServer) -> None:
    state = GroupSummary(crashing=CrashingPods(NameSample(1, ("deleted",)), "run", 6))
    assert findings(api, state, pods=pods()) == {}


@pytest.mark.parametrize(("age", "requested"), [(600, False), (1, True)], ids=["long ago", "requested"])
def test_old_crashes_and_requested_restarts_are_no_crash_loop(age: int, requested: bool, api: FakeApiServer) -> None:
    assert findings(api, None, pods=pods(), log=log(*crashes(4, requested=requested), STARTED, age=age)) == {}


def test_logs_of_ready_pods_are_not_read_while_the_controller_monitors_them(api: FakeApiServer) -> None:
    assert findings(api, GroupSummary(), pods=pods(3)) == {}
    assert not [path for path, _ in api.requests if path.endswith("/log")]


def test_service_output_is_escaped_and_shortened(api: FakeApiServer) -> None:
    lines = [STARTED, *["redis.default(E): earlier"] * 20, *crashes(1, "\x1b[2J\r\u202e" + "x " * 5000)[1:]]
    [finding] = findings(api, None, pods=pods(ready=False), log=log(*lines)).values()
    assert (finding["code"], len(finding["log"]["lines"])) == ("ServiceFails", 5)
    assert finding["log"]["lines"][-1] == ("\\x1b[2J\\r\\u202e" + "x " * 100)[:199] + "…"
    assert "The service's last output in shop/redis-0:\n  > earlier\n" in api.run("status").stdout


@pytest.mark.parametrize(
    ("annotations", "age", "code", "text"),
    [
        ({}, 25, "NotReady", "listens on 6379, or after 30 seconds"),
        ({}, 90, "StartupProbeFails", "listens on no port that other pods can reach"),
        ({"container": {}}, 90, "StartupProbeFails", "the image may have no /bin/sh"),
        ({"ready_port": "6379"}, 25, "NotReady", "accepts no connections yet"),
        ({"ready_port": "6379"}, 90, "StartupProbeFails", "port 6379"),
    ],
)
def test_startup_probe_that_holds_back_a_running_service_is_explained(
    annotations: dict[str, Any], age: int, code: str, text: str, api: FakeApiServer
) -> None:
    [finding] = findings(api, None, pods=pods(ready=False, **annotations), log=log(STARTED, age=age)).values()
    assert finding["code"] == code
    assert text in finding["message"]
    assert "habitat.sh/ready-port" in finding["message"] + finding["advice"]


@pytest.mark.parametrize("is_readable", [False, True], ids=["forbidden", "readable"])
@pytest.mark.parametrize(("message", "code"), [(NO_SHELL, "StartupProbeFails"), (NOT_RUNNING, "NotReady")])
def test_image_without_a_shell_is_recognized_by_the_kubelets_event(
    api: FakeApiServer, is_readable: bool, message: str, code: str
) -> None:
    pod_log = log(STARTED, age=25) if is_readable else 403
    [pod] = pods(ready=False, age=25)
    [finding] = findings(api, None, pods=[pod], log=pod_log, events=[probe_event(pod, message)]).values()
    assert finding["code"] == code
    is_named = "the image has no /bin/sh" in finding["message"] and "habitat.sh/ready-port" in finding["message"]
    assert is_named == (message == NO_SHELL)


NO_ENTRYPOINT = 'unable to start container process: exec: "--group=default": executable file not found in $PATH'


@pytest.mark.parametrize(
    ("ended", "lines"),
    [
        ({"exitCode": 127}, ["/docker-entrypoint.sh: 47: exec: --group=default: not found"]),
        ({"exitCode": 2}, ["flag provided but not defined: -group", "Usage of /coredns:"]),
        ({"exitCode": 128, "reason": "StartError", "message": NO_ENTRYPOINT}, []),
        (None, []),
    ],
    ids=["entrypoint script", "other program", "no entrypoint", "ignores its arguments"],
)
def test_image_without_habitat_is_the_only_finding(
    ended: dict[str, Any] | None, lines: list[str], api: FakeApiServer
) -> None:
    [pod] = pods(ready=False)
    if ended:
        waiting = {"state": {"waiting": {"reason": "CrashLoopBackOff"}}, "lastState": {"terminated": ended}}
        pod["status"]["containerStatuses"][0] |= waiting
    health = RingHealth(1, never_joined=NameSample(1, ("redis-0",)))
    assert list(findings(api, None, health=health, pods=[pod], log=log(*lines))) == ["NoHabitatInImage"]


@pytest.mark.parametrize(
    ("hooks", "container", "expected"),
    [
        ((), {}, ["NoHealthCheck"]),
        (("health-check",), {}, []),
        ((), PORT, []),
        ((), OWN_PROBE, []),
        (
            (),
            {"readinessProbe": {"httpGet": {"port": 9631, "path": "/services/redis/default/health"}}},
            ["NoHealthCheck"],
        ),
    ],
)
def test_service_that_nothing_checks_gets_a_note(
    hooks: tuple[str, ...], container: dict[str, Any], expected: list[str], api: FakeApiServer
) -> None:
    assert (
        list(findings(api, GroupSummary(frozenset(hooks)), pods=pods(container=container, gateway_auth="none")))
        == expected
    )


@pytest.mark.parametrize("ready", [True, False])
@pytest.mark.parametrize(
    "manifest",
    [
        {"ready-port": "6379"},
        {"container": {"readinessProbe": {"httpGet": {"port": 9631, "path": "/services/redis/default/health"}}}},
    ],
)
def test_findings_are_the_same_after_istio_has_rewritten_the_probes(manifest, ready, api: FakeApiServer) -> None:
    [pod] = pods(ready=ready, gateway_auth="none", **manifest)
    before = list(findings(api, GroupSummary(frozenset()), pods=[pod], log=log(STARTED)))
    add_istio(pod)
    assert list(findings(api, GroupSummary(frozenset()), pods=[pod], log=log(STARTED))) == before


@pytest.mark.parametrize(
    ("hooks", "manifest", "budgets", "expected"),
    [
        ((), {}, [], ["DataAtRisk", "NoDisruptionBudget"]),
        ((), {}, [BUDGET], ["DataAtRisk"]),
        ((), {}, 403, ["DataAtRisk"]),
        ((), {"stateless": "true"}, [], []),
        ((), {"data_claim": "data"}, [BUDGET], ["DataAtRisk"]),
        ((), {"container": OWN_COMMAND}, [BUDGET], []),
        (("suitability",), VOUCHED, [BUDGET], ["DataAtRisk"]),
        (("health-check",), {}, [BUDGET], ["DataAtRisk"]),
        (("health-check",), VOUCHED, [BUDGET | {"spec": {}}], ["NoDisruptionBudget"]),
        (
            ("health-check",),
            VOUCHED,
            [BUDGET | {"metadata": {"namespace": "other", "name": "redis"}}],
            ["NoDisruptionBudget"],
        ),
    ],
)
def test_leader_group_that_can_lose_data_gets_notes(
    hooks: tuple[str, ...], manifest: dict[str, Any], budgets: Any, expected: list[str], api: FakeApiServer
) -> None:
    group = pods(3, topology="leader", **manifest)
    assert list(findings(api, GroupSummary(frozenset(hooks)), pods=group, poddisruptionbudgets=budgets)) == expected
    result = api.run("status")
    assert (result.exit_code, "NoDataVolume" in result.stdout) == (
        0,
        manifest.keys().isdisjoint(("stateless", "data_claim")),
    )
    assert ("you lack permission: poddisruptionbudgets" in result.stdout) == (budgets == 403)


@pytest.mark.parametrize(
    ("hooks", "manifest", "level", "advice"),
    [
        ((), {"container": OWN_COMMAND}, "Checked", "only assumed to check replication"),
        (("health-check",), VOUCHED, "Checked", "in sync: redis-0 and redis-1"),
        (("health-check",), {}, "Unknown", 'set habitat.sh/checks-replication: "true"'),
        (("suitability",), {}, "Unchecked", "Add a readiness probe with a command"),
        (("health-check",), VOUCHED | {"service": "mysql", "package": "core/mysql"}, "Broken", "LeaderPlanFails"),
    ],
)
def test_copies_are_called_in_sync_only_if_replication_is_checked(
    hooks: tuple[str, ...], manifest: dict[str, Any], level: str, advice: str, api: FakeApiServer
) -> None:
    group = pods(2, topology="leader", **manifest)
    copies = tuple(record.Copy.of(ring_pod(pod), "id", 0, 0) for pod in group)
    records = record.to_text({ring_pod(group[0]).service_group: record.Record(in_sync=copies)})
    report(api, None, pods=group, poddisruptionbudgets=[BUDGET])
    api["services"] = [
        service.with_annotation(ring_service(GroupSummary(frozenset(hooks))), service.LEADER_RECORDS, records)
    ]
    [reported] = api.json("status")["rings"][0]["groups"]
    assert (reported["replication"], len(reported["inSync"])) == (level, 2)
    result = api.run("status", "-o", "wide")
    assert (result.exit_code, "in sync" in result.stdout) == (0, level == "Checked")
    assert advice in result.stdout


def test_claim_that_is_not_at_the_data_folder_gets_a_note(api: FakeApiServer) -> None:
    container = OWN_COMMAND | {"volumeMounts": [{"name": "logs", "mountPath": "/var/log"}]}
    [pod] = pods(topology="leader", container=container)
    pod["spec"]["volumes"].append({"name": "logs", "persistentVolumeClaim": {"claimName": "logs"}})
    assert list(findings(api, GroupSummary(), pods=[pod])) == ["DataNotOnClaim"]


def test_workloads_that_share_a_leader_are_named(api: FakeApiServer) -> None:
    group = pods(3, topology="leader", container=OWN_COMMAND)
    for pod, owner, template_hash in zip(group, ("redis", "redis", "cache"), "abc", strict=True):
        pod["metadata"]["labels"]["pod-template-hash"] = template_hash
        pod["metadata"]["ownerReferences"][0]["name"] = f"{owner}-{template_hash}"
    [finding] = report(api, GroupSummary(), pods=group, poddisruptionbudgets=[BUDGET])["findings"]
    assert finding["message"].startswith("Deployment/cache and Deployment/redis form one group, redis.default")
    assert api.run("status").exit_code == 0


@pytest.mark.parametrize(
    ("label", "codes"), [("rollouts-pod-template-hash", []), ("example.com/hash", ["SharedGroup", "UnknownOwner"])]
)
def test_replica_sets_are_one_workload_only_for_a_known_owner(api: FakeApiServer, label: str, codes: list[str]) -> None:
    group = pods(3, topology="leader", container=OWN_COMMAND)
    for pod, template_hash in zip(group, "aab", strict=True):
        pod["metadata"]["labels"][label] = template_hash
        pod["metadata"]["ownerReferences"][0]["name"] = f"redis-{template_hash}"
    assert list(findings(api, GroupSummary(), pods=group, poddisruptionbudgets=[BUDGET])) == codes


def test_deleted_pod_is_not_named_as_a_leader(api: FakeApiServer) -> None:
    health = RingHealth(2, leaders={"redis.default": "deleted", "web.default": "web-0", "db.default": ""})
    ring = report(api, None, health, pods=pods(2, topology="leader", stateless="true"))
    assert ring["gossip"]["leaders"] == [{"group": "redis.default", "pod": None}]
    assert [finding["code"] for finding in ring["findings"]] == ["NoLeader"]


def test_followers_are_shown_with_their_leader(api: FakeApiServer) -> None:
    group = pods(3, topology="leader")
    for pod, role in zip(group, ("follower", "leader", "follower"), strict=True):
        pod["metadata"]["labels"][f"habitat.sh/{role}"] = "true"
    ring = report(api, None, RingHealth(3, leaders={"redis.default": "redis-0"}), pods=group)
    assert [pod["role"] for pod in ring["pods"]] == ["follower", "leader", "follower"]
    assert "redis-1 leads redis.default, followed by redis-0 and redis-2" in api.run("status", "-o", "wide").stdout


def hardened_leader_group(container: dict[str, Any], *, is_from_0_3_0: bool, **options: str) -> list[dict[str, Any]]:
    read_only = {"securityContext": {"readOnlyRootFilesystem": True}}
    group = pods(3, topology="leader", container=container | read_only, **VOUCHED, **options)
    for pod in group if is_from_0_3_0 else ():
        del pod["metadata"]["annotations"]["habitat.sh/launch-script"]
    return group


@pytest.mark.parametrize(
    ("container", "is_from_0_3_0", "advice"),
    [(PORT, False, None), (PORT, True, "kubectl rollout restart "), (OWN_PROBE, False, None)],
)
def test_leader_group_that_keeps_its_saved_state_gets_the_cure(
    container: dict[str, Any], is_from_0_3_0: bool, advice: str | None, api: FakeApiServer
) -> None:
    group = hardened_leader_group(container, is_from_0_3_0=is_from_0_3_0)
    found = findings(api, GroupSummary(frozenset({"health-check"})), pods=group, poddisruptionbudgets=[BUDGET])
    assert list(found) == (["LeaderMayResume"] if advice else [])
    assert advice is None or advice in found["LeaderMayResume"]["advice"]


def test_leader_group_whose_only_script_stops_it_needs_only_a_rollout(api: FakeApiServer) -> None:
    group = hardened_leader_group(OWN_PROBE, is_from_0_3_0=True, shutdown_timeout="60")
    found = findings(api, GroupSummary(frozenset({"health-check"})), pods=group, poddisruptionbudgets=[BUDGET])
    assert "kubectl rollout restart " in found["LeaderMayResume"]["advice"]


HEADLESS = {"clusterIP": "None", "publishNotReadyAddresses": True, "selector": {"app": "redis"}}


@pytest.mark.parametrize(
    ("response", "fault"),
    [
        ({"spec": HEADLESS}, ""),
        (403, ""),
        (404, "does not exist"),
        ({"spec": HEADLESS | {"clusterIP": "10.96.0.9"}}, "is not headless"),
        ({"spec": HEADLESS | {"selector": {"app": "other"}}}, "does not select them"),
        ({"spec": HEADLESS | {"selector": None}}, "does not select them"),
        ({"spec": HEADLESS | {"publishNotReadyAddresses": None}}, "lacks publishNotReadyAddresses"),
    ],
)
def test_cluster_needs_a_fit_service_and_a_budget(response: Any, fault: str, api: FakeApiServer) -> None:
    members = pods(3, resolve_members="true")
    for pod in members:
        pod["spec"]["subdomain"] = "members"
    api["services/members"] = response
    found = findings(api, GroupSummary(), pods=members, poddisruptionbudgets=[])
    assert found.pop("NoDisruptionBudget")
    assert [finding["message"].partition("Service members ")[2] for finding in found.values()] == (
        [fault] if fault else []
    )
    assert api.run("status").exit_code == (1 if fault else 0)


@pytest.mark.parametrize(("count", "codes"), [(1, {"DataInVar"}), (3, {"DataInVar", "ClusterPlanFails"})])
def test_public_plan_in_a_shape_that_fails_is_named(count: int, codes: set[str], api: FakeApiServer) -> None:
    brokers = pods(count, service="rabbitmq", package="core/rabbitmq", data_claim="data")
    assert set(findings(api, None, pods=brokers)) == codes


@pytest.mark.parametrize(("count", "ending"), [(1, "has no majority"), (2, "3 members"), (3, ""), (5, "3 members")])
def test_number_of_pods_that_differs_from_the_members_is_named(count, ending, api):
    members = pods(count, resolve_members="true")
    for pod in members:
        pod["metadata"]["ownerReferences"][0]["kind"] = "StatefulSet"
        pod["spec"]["containers"][0]["env"].append({"name": "CLUSTER_SIZE", "value": "3"})
    message = findings(api, GroupSummary(), pods=members).get("MemberCountDiffers", {"message": ""})["message"]
    assert (message.endswith(ending), f" has {count} pod" in message) == (True, bool(ending))


def test_workloads_of_one_group_that_crash_alike_each_get_their_own_advice(api):
    api.update(pods=pods(2, ready=False), log=log(*crashes(3)))
    api["pods"][1]["metadata"]["ownerReferences"][0] |= {"name": "cache-5d8", "uid": "cache"}
    shown = api.run("status").stdout
    assert all(f"rollout undo deployment/{name}" in shown for name in ("redis", "cache"))
