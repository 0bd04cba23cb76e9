"""Test that the managed token closes every gateway, and that a running ring can get it."""

import contextlib
import json
import time

from testbed.installation.chart import NAMESPACE
from testbed.manual.reader import Reader
from testbed.node.pods import secret
from testbed.services import containers, replication
from testbed.services.clients import REDIS_PASSWORD, ResponseError, client, http_get
from testbed.services.databases import lost_writes
from testbed.services.evidence import GATEWAY_PORT, gateway_token, query_gateway
from testbed.services.group import Group, Setup
from testbed.services.packages import HTTP_PORT, PUBLIC_REDIS, WEB
from testbed.services.results import Result
from testbed.services.scenario import LABELS, Run, Scenario
from testbed.services.workload import REPLICAS, Pod, Workload, until
from webhook.inject.gateway import GATEWAY_AUTH

PER_SECOND = 10
HANDOVER_SECONDS = 15
"""All writes that fail in a rollout must fall into one such period. The plan restarts Redis for a new role."""
RESTORE_SECONDS, REPORT_SECONDS = 120, 150

_SECRET = "habitat-ring-default-gateway-token"
_CONFIG = "/services/redis/default/config"
_METRICS_PORT = 8080


def routes(pod: Pod) -> list[str]:
    """Return all routes of a gateway (components/sup/src/http_gateway.rs)."""
    group = f"/services/{pod.raw['metadata']['labels']['habitat.sh/service']}/default"
    of_service = [f"{group}{org}{part}" for org in ("", "/org") for part in ("", "/config", "/health")]
    return ["/", "/butterfly", "/census", "/metrics", "/services", *of_service]


def _is_refused(pod: Pod, route: str, token: str = "") -> bool:
    try:
        http_get(pod.address, GATEWAY_PORT, route, token)
    except ResponseError as error:
        return str(error) == "status 401"
    return False


def _web(run: Run, namespace: str, name: str, auth: str, replicas: int = 1) -> Workload:
    """Return a web server in a ring of the same name."""
    workload = Workload.new(run.product, namespace, WEB["healthy"], f"--name={name}", "--restricted")
    workload.annotations.update({GATEWAY_AUTH: auth, "habitat.sh/ring": name})
    workload.spec.update(replicas=replicas, minReadySeconds=0)
    workload.container["resources"] = {"requests": {"cpu": "50m"}}  # Otherwise, pods with a request can starve it.
    return workload


def _roll_out(name: str, auth: str, group: Group, app: Workload) -> Result:
    """Change the default of the namespace, and restart both workloads at once."""
    result, redis = Result(name), group.workload
    group.fill()
    redis.kubectl("annotate", "--overwrite", "namespace", redis.namespace, f"default.{GATEWAY_AUTH}={auth}")
    address = app.address()
    with client(lambda _: http_get(address, HTTP_PORT), PER_SECOND) as requests, group.writes(PER_SECOND) as writes:
        app.kubectl("rollout", "restart", app.reference)
        redis.restart()
        app.wait_for_rollout()
        group.settle()
    lost = sum(len(lost_writes(replication, redis.leader().address, *each)) for each in group.clients.items())
    group.judge_recovery(result)
    result.lost = result.lost and (result.lost[0], lost)
    result.traffic, result.seconds = writes, writes.ended - writes.began
    result.note = f"{requests.sent:,} requests to the application"
    failures = sorted(sent for sent, _ in writes.failed)
    result.require(writes.succeeded and not lost, "acknowledged writes were lost")
    result.require(not failures or failures[-1] - failures[0] <= HANDOVER_SECONDS, "writes failed outside the handover")
    result.require(requests.succeeded and not requests.failed, f"the application failed\n{requests.failed}")
    closed = {_is_refused(pod, "/census") for pod in (*redis.pods(), *app.pods())}
    result.require(closed == {auth == "managed"}, "a pod does not follow the default")
    return result


def _outsider(stranger: Pod, redis: Workload, app: Workload) -> Result:
    """Query every member from a pod of another namespace, without a token and with that of its own ring."""
    result, members, leader = Result("gateway/outsider"), [*redis.pods(), *app.pods()], redis.leader()
    requests = [
        (pod, route, token) for token in ("", gateway_token(stranger)) for pod in members for route in routes(pod)
    ]
    with containers.inside(stranger):
        accepted = [f"{pod.name}{route}" for pod, route, token in requests if not _is_refused(pod, route, token)]
        result.require(REDIS_PASSWORD.encode() in query_gateway(leader, _CONFIG), "the token shows no password")
    result.require(gateway_token(stranger), "the other ring has no token, so the test proves nothing")
    result.require(not accepted, f"a request did not get 401\n{accepted}")
    result.note = f"{len(requests)} requests got 401"

    cluster = redis.product.cluster
    installation = [Pod(raw) for raw in cluster.get("pods", "-n", NAMESPACE)["items"]]
    texts = [redis.kubectl("get", "pods,services,events", "-o", "json")]
    texts += [str(cluster.administer("GET", f"{pod.path}/log")) for pod in (*members, *installation)]
    texts += [http_get(pod.address, _METRICS_PORT, "/metrics").decode() for pod in installation]
    result.require(gateway_token(leader) not in "".join(texts), "the token is in an object, a log, or a metric")
    return result


def _deleted_secret(workload: Workload) -> Result:
    def stored() -> str:
        return workload.kubectl("get", "secret", _SECRET, "--ignore-not-found", "-o", "jsonpath={.data.token}")

    before, began = stored(), time.time()
    workload.kubectl("delete", "secret", _SECRET)
    after = until("the Secret to come back", stored, RESTORE_SECONDS, 2)
    result = Result("gateway/deleted-secret", time.time() - began)
    result.require(after == before, "the token has changed")
    return result


def _running_ring(run: Run) -> None:
    run.share_ring()
    other_namespace = run.cleanup.enter_context(run.product.cluster.namespace(labels=LABELS))
    stranger = _web(run, other_namespace, "default", "managed")
    redis = run.new(PUBLIC_REDIS, "--topology=leader", "--restricted")
    app = _web(run, run.namespace, "default", "none", replicas=2)
    redis.kubectl("label", "namespace", run.namespace, "pod-security.kubernetes.io/enforce=restricted")
    redis.kubectl("annotate", "namespace", run.namespace, f"default.{GATEWAY_AUTH}=none")
    replication.prepare(redis)
    app.annotations["habitat.sh/bind"] = "cache:redis.default"
    app.container["env"] = [{"name": "RUST_LOG", "value": "info"}]  # At this level, a Supervisor would log its token.
    for workload in (redis, app):
        workload.annotations.pop(GATEWAY_AUTH, None)
        workload.apply()
    (outside,) = stranger.start().pods()
    group = Group(redis, (), REPLICAS, replication)
    group.settle()
    app.wait_for_rollout()
    leader = redis.leader()
    with containers.inside(outside):
        assert REDIS_PASSWORD.encode() in http_get(leader.address, GATEWAY_PORT, _CONFIG), "no password was exposed"

    run.record(_roll_out("gateway/turn-on", "managed", group, app))
    if run.options.selects("gateway/outsider"):
        run.record(_outsider(outside, redis, app))
    if run.options.selects("gateway/deleted-secret"):
        run.record(_deleted_secret(redis))
    if run.options.selects("gateway/turn-off"):
        run.record(_roll_out("gateway/turn-off", "none", group, app))


def _with_secret(run: Run, token: str) -> Workload:
    """Start a pod whose Secret was created before the controller's."""
    run.share_ring()
    workload = _web(run, run.namespace, "default", "managed")
    workload.manifests.insert(0, secret(_SECRET, token=token))
    workload.apply()
    return workload


def _empty_token(run: Run) -> None:
    workload, result = _with_secret(run, ""), Result("gateway/empty-token")

    def restarted() -> Pod | None:
        pod = next((pod for pod in workload.pods() if pod.address), None)
        with contextlib.suppress(OSError):
            assert pod is None or _is_refused(pod, "/"), "the gateway is open"
        return pod if pod and pod.restarts and "running" not in pod.container["state"] else None

    until("the Supervisor to exit", restarted, 90)
    until("status to name the cause", lambda: "GatewayTokenEmpty" in run.status().stdout, REPORT_SECONDS, 10)
    run.record(result)


def _foreign_token(run: Run) -> None:
    def is_reported() -> bool:
        rings = json.loads(run.product.attempt("status", "-n", run.namespace, "-o", "json").stdout)["rings"]
        return any(finding["code"] == "GatewayTokenRefused" for ring in rings for finding in ring["findings"])

    _with_secret(run, "another").wait_for_rollout()
    began = time.time()
    until("status to report the refusal", is_reported, REPORT_SECONDS, 10)
    run.record(Result("gateway/foreign-token", time.time() - began, note="time until status reports it"))


def _judge_procedure(run: Run, group: Group, result: Result) -> None:
    """Require that the data is there, and that the controller can replace the leader."""
    group.settle()
    group.delete_pod(group.workload.leader())
    group.judge_recovery(result)
    run.record(result)


def _rotation(run: Run) -> None:
    """Rotate the token with the commands of the manual."""
    group = Group.create(run, Setup(PUBLIC_REDIS, volumes=True, ready_command=False))
    token = gateway_token(group.workload.leader())
    assert token, "the gateway is open"
    group.fill()
    reader = Reader(run.product.cluster, run.scratch / "rotation", {"shop": run.namespace, "deployment/web": ""})
    for heading in ("Stop all pods of a ring", "Replace the master key"):
        reader.follow("security.md", heading)
    result = Result("gateway/rotation")
    result.require(all(_is_refused(pod, "/", token) for pod in group.pods()), "the old token still works")
    _judge_procedure(run, group, result)


SCENARIOS = [
    Scenario(
        "gateway", [f"gateway/{name}" for name in ("turn-on", "outsider", "deleted-secret", "turn-off")], _running_ring
    ),
    Scenario("gateway/empty-token", ["gateway/empty-token"], _empty_token),
    Scenario("gateway/foreign-token", ["gateway/foreign-token"], _foreign_token),
    Scenario("gateway/rotation", ["gateway/rotation"], _rotation, exclusive=True),
]
