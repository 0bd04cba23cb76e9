"""Test the namespace cache of `serve` on a real API server, with its own token, through an outage and a restart."""

import base64
import contextlib
import json
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest

from testbed.controlplane.cluster import RunningControlPlane
from testbed.installation import audit
from testbed.installation.rights import NAMESPACE, SERVE, SERVE_ACCOUNT, InstalledRole, installed_as_shipped
from testbed.installation.webhook_config import registration
from testbed.processes.admission import ENABLED, injected
from testbed.processes.inpod import InPod
from testbed.processes.server import WebhookServer
from testbed.rings.installation import deployment
from testbed.samples.pods import a_pod
from testbed.samples.reviews import SERVICE, encode_json, pod, review
from tests.admission.server.audited import USER, Audited
from tests.admission.stateful_sets import OWNER, deletion_review
from tests.support.outages import kills_server
from webhook.common.objects import implicit_rings, keyless
from webhook.inject.patch import apply

NEW_NAMESPACES = 20
KEYLESS = "habitat-webhook-keyless-rings"
LIST = f"/api/v1/namespaces/{NAMESPACE}/configmaps/{KEYLESS}"


@dataclass(frozen=True, slots=True)
class Environment:
    """A dedicated control plane, and a registered `serve` that runs as in a pod, with its ServiceAccount's token."""

    cluster: RunningControlPlane
    rights: InstalledRole
    pod: InPod
    server: WebhookServer
    directory: Path

    @contextlib.contextmanager
    def second_server(self, name: str, *flags: str) -> Iterator[WebhookServer]:
        """Run a second `serve`, which only the test calls."""
        directory = self.directory / name
        directory.mkdir()
        with as_in_pod(directory, self.pod, *flags) as server:
            yield server

    def namespace(self, name: str, *, labels: dict[str, str] | None = None, **defaults: str) -> str:
        """Create a namespace. `defaults` are named by their option, with underscores for dashes."""
        annotations = {f"default.habitat.sh/{key.replace('_', '-')}": value for key, value in defaults.items()}
        metadata = {"name": name, "labels": ENABLED if labels is None else labels, "annotations": annotations}
        assert self.cluster.request("POST", "/api/v1/namespaces", {"metadata": metadata})[0] == 201
        return name

    def change(self, namespace: str, **metadata: Any) -> None:
        self.cluster.patch(f"/api/v1/namespaces/{namespace}", {"metadata": metadata})


@contextlib.contextmanager
def as_in_pod(directory: Path, pod: InPod, *flags: str) -> Iterator[WebhookServer]:
    always = ("--namespaces=watch", "--events", f"--own-namespace={NAMESPACE}", f"--keyless-rings={KEYLESS}")
    with WebhookServer(directory, *always, *flags, program=pod.command) as server:
        yield server


def list_keyless(cluster: RunningControlPlane, *rings: str) -> None:
    """Write the list of rings without a key, as the controller does."""
    data = keyless.data(rings) | implicit_rings.data(())
    body = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": KEYLESS}, "data": data}
    assert cluster.request("PUT", LIST, body)[0] == 200


@pytest.fixture(scope="module")
def env(audited: Audited) -> Iterator[Environment]:
    cluster, directory = audited.cluster, audited.directory
    with contextlib.ExitStack() as stack:
        rights = installed_as_shipped(cluster, SERVE, account=SERVE_ACCOUNT)
        in_pod = InPod(directory / "serviceaccount", cluster, rights.namespace, rights.account)
        list_keyless(cluster)
        (directory / "webhook").mkdir()
        server = stack.enter_context(as_in_pod(directory / "webhook", in_pod))
        environment = Environment(cluster, rights, in_pod, server, directory)
        server.wait_ready()
        stack.enter_context(cluster.temporary(registration(server.url, server.files.ca.read_bytes())))
        first = environment.namespace("first")
        cluster.wait("the webhook to be called", lambda: injected(create_pod(environment, first)[1]))
        yield environment


def create_pod(env: Environment, namespace: str) -> tuple[int, Any]:
    """Create a pod as a dry run, and return the API server's response. The ServiceAccount is created first."""
    account = {"apiVersion": "v1", "kind": "ServiceAccount", "metadata": {"name": "default"}}
    env.cluster.request("POST", f"/api/v1/namespaces/{namespace}/serviceaccounts", account)
    return env.cluster.request("POST", f"/api/v1/namespaces/{namespace}/pods?dryRun=All", a_pod())


def group(pod: Any) -> str:
    """Return the service group that a pod was given."""
    return str(pod["metadata"]["labels"]["habitat.sh/group"])


def test_invalid_and_unknown_defaults_warn_but_block_no_pod(env: Environment) -> None:
    namespace = env.namespace("mistaken", topology="ring", topologie="leader", service="web")
    assert create_pod(env, namespace)[0] == 201
    for start in ("topologie is unknown", "topology has no effect: its value", "service has no effect: set"):
        env.server.wait_for_line(f"default.habitat.sh/{start}", namespace=namespace)
    review = [line for line in env.server.lines() if line.get("namespace") == namespace and "warnings" in line][-1]
    for warning in (
        f"default.habitat.sh/topologie of namespace {namespace} is unknown and has no effect",
        f"default.habitat.sh/topology of namespace {namespace} has no effect: its value is invalid",
    ):
        assert any(text.startswith(warning[:119]) for text in review["warnings"])


def test_namespace_that_was_created_a_moment_ago_is_known(env: Environment) -> None:
    for number in range(NEW_NAMESPACES):
        namespace = env.namespace(f"young-{number}", group=f"g{number}")
        status, result = create_pod(env, namespace)
        assert (status, group(result)) == (201, f"g{number}")


def test_label_that_was_set_a_moment_ago_takes_effect(env: Environment) -> None:
    namespace = env.namespace("switched", labels={})
    for _ in range(5):
        assert not injected(create_pod(env, namespace)[1])
        env.change(namespace, labels=ENABLED)
        env.cluster.wait("the API server to see the label", lambda: injected(create_pod(env, namespace)[1]))
        # Once the API server calls the webhook, every pod must be injected.
        assert all(injected(create_pod(env, namespace)[1]) for _ in range(10))
        env.change(namespace, labels={"habitat.sh/injection": None})
        env.cluster.wait("the API server to see its removal", lambda: not injected(create_pod(env, namespace)[1]))
    slipped = [line for line in env.server.lines() if line.get("reason") == "NamespaceNotEnabled"]
    assert [line for line in slipped if line["namespace"] == namespace] == []


def test_watched_namespace_costs_no_call(env: Environment) -> None:
    namespace = env.namespace("quiet", group="blue")
    create_pod(env, namespace)
    env.cluster.wait("the watch to deliver it", lambda: is_cached(env.server, namespace))
    before = len(get_calls(env))
    for _ in range(30):
        assert served_group(env.server, namespace) == "blue"
    assert len(get_calls(env)) == before


def served_group(server: WebhookServer, namespace: str) -> str:
    """Return the service group that the server gives a pod, without an API server in between."""
    patch = json.loads(base64.b64decode(server.review(a_pod(), namespace=namespace)["patch"]))
    return group(apply(a_pod(), patch))


def is_cached(server: WebhookServer, namespace: str) -> bool:
    """Return whether a review in this namespace needs no lookup."""
    before = lookup_count(server)
    server.review(a_pod(), namespace=namespace)
    return lookup_count(server) == before


def lookup_count(server: WebhookServer) -> float:
    return sum(server.metric("namespace_reads_total", result=result) for result in ("found", "absent", "failed"))


def get_calls(env: Environment) -> list[audit.Call]:
    return [call for call in audit.calls(env.directory, USER) if call.verb == "get"]


def test_metrics_report_the_state_of_the_cache(env: Environment) -> None:
    existing = len(env.cluster.get("namespaces")["items"])
    env.cluster.wait("all to be counted", lambda: env.server.metric("namespaces") >= existing)
    assert env.server.metric("namespaces_synced") == 1
    assert 0 <= env.server.metric("namespaces_age_seconds") < 600


def gets_ring_key(server: WebhookServer, namespace: str) -> bool:
    """Return whether a new pod gets a ring key."""
    patch = base64.b64decode(server.review(a_pod(), namespace=namespace)["patch"])
    return b"HAB_RING_KEY" in patch


def test_new_server_waits_for_the_list_of_rings_without_a_key_and_keeps_it(env: Environment) -> None:
    """No pod of such a ring may get a key during an upgrade, or when the ConfigMap is deleted."""
    namespace = env.namespace("keyless")
    empty = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": KEYLESS}}
    assert env.cluster.request("PUT", LIST, empty)[0] == 200
    with env.second_server("upgraded") as server:
        reason = "[-] keyless rings: the controller has not listed the rings without a key in the ConfigMap"
        env.cluster.wait("nothing else to be missing", lambda: server.get("/readyz")[1].startswith(reason))
        list_keyless(env.cluster, f"redis.{namespace}")
        server.wait_ready()
        assert not gets_ring_key(server, namespace)
        assert lookup_count(server) == 0, "it begins with all namespaces"
        assert gets_ring_key(server, env.namespace("with-keys"))
        assert env.cluster.request("DELETE", LIST)[0] == 200
        time.sleep(1)
        assert (gets_ring_key(server, namespace), server.get("/readyz")[0]) == (False, 200)
        assert env.cluster.request("POST", LIST.rpartition("/")[0], empty)[0] == 201
        list_keyless(env.cluster)
        env.cluster.wait("the list to change", lambda: gets_ring_key(server, namespace))
        assert server.stop() == 0


def events(env: Environment, namespace: str, reason: str) -> list[dict[str, Any]]:
    _, result = env.cluster.request("GET", f"/apis/events.k8s.io/v1/namespaces/{namespace}/events")
    return [e for e in result["items"] if e["reason"] == reason]


def test_warnings_about_pods_are_an_event_on_their_owner(env: Environment) -> None:
    namespace = env.namespace("events")
    env.cluster.apply(json.dumps(deployment(namespace, "web", 3, topologie="leader")))
    env.cluster.wait("the event", lambda: events(env, namespace, "InjectionWarning"))
    [event] = events(env, namespace, "InjectionWarning")
    owners = env.cluster.get("replicasets", "-n", namespace)["items"]
    assert [o["metadata"]["uid"] for o in owners] == [event["regarding"]["uid"]]
    assert (event["type"], event["reportingController"]) == ("Warning", "habitat.sh/webhook")
    reported = env.cluster.kubectl("describe", "replicaset", "-n", namespace).partition("Events:")[2]
    assert "did you mean habitat.sh/topology?" in reported
    assert "Warning  InjectionWarning" in reported


def test_repeated_event_counts_up_and_is_written_at_the_end_of_serve(env: Environment) -> None:
    namespace = env.namespace("again")
    body = pod(SERVICE | {"habitat.sh/topologie": "leader"})
    with env.second_server("again") as server:
        server.wait_ready()
        server.review(body, namespace=namespace)
        env.cluster.wait("the event", lambda: events(env, namespace, "InjectionWarning"))
        for _ in range(4):
            server.review(body, namespace=namespace)
        assert server.post(encode_json(review(body, namespace=namespace, dryRun=True)))[0] == 200, (
            "which does not count"
        )
        assert server.metric("events_dropped_total") == 0
        assert server.stop() == 0
    [event] = events(env, namespace, "InjectionWarning")
    assert event.get("series", {}).get("count") == 5, [event, *(e for e in server.lines() if "dropped" in e["message"])]


def test_policy_that_cannot_be_used_is_an_event_on_its_config_map(env: Environment, tmp_path: Path) -> None:
    namespace, policy = env.namespace("policies"), tmp_path / "policy.yaml"
    policy.write_text("apiVersion: policy.habitat.sh/v1\nkind: Policy\nrules: 7\n")
    flags = (f"--policy={policy}", "--policy-config-map=ours", f"--own-namespace={namespace}", "--keyless-rings=")
    with env.second_server("refused", *flags) as server:
        env.cluster.wait("the event", lambda: events(env, namespace, "PolicyRefused"))
        assert server.metric("policy_last_error") == 1
    [event] = events(env, namespace, "PolicyRefused")
    assert (event["regarding"]["kind"], event["regarding"]["name"]) == ("ConfigMap", "ours")
    assert f"{policy}:3:" in event["note"]


def test_serve_uses_all_of_its_permissions_and_needs_no_others(env: Environment) -> None:
    """This runs before the outage, because a restarted API server refuses requests until it has read the roles."""
    not_enabled = env.namespace("plain", labels={})
    env.server.review(a_pod(), namespace=not_enabled)
    template = {"metadata": {"labels": {"app": "db"}}, "spec": {"containers": [{"name": "db", "image": "db"}]}}
    spec = {"replicas": 2, "selector": {"matchLabels": {"app": "db"}}, "template": template}
    path = f"/apis/apps/v1/namespaces/{not_enabled}/statefulsets"
    uid = env.cluster.administer("POST", path, {"metadata": {"name": "db"}, "spec": spec})["metadata"]["uid"]
    env.server.post(deletion_review(OWNER | {"uid": uid}, namespace=not_enabled), path="/guard-rollout")
    calls = audit.calls(env.directory, USER)
    used = {(verb, "namespaces") for verb in ("get", "list", "watch")} | {("create", "events"), ("patch", "events")}
    used |= {("list", "configmaps"), ("watch", "configmaps"), ("get", "statefulsets"), ("get", "pods")}
    used |= {("list", "services"), ("watch", "services")}
    assert {(call.verb, call.resource) for call in calls} == used
    roles = env.rights.roles
    assert [(role["kind"], role["metadata"]["name"]) for role in roles] == [
        ("ClusterRole", "habitat-webhook"),
        ("Role", "habitat-webhook"),
    ]
    assert audit.unused_rules(roles, calls) == []
    assert audit.forbidden(calls) == []


@kills_server
def test_cached_namespaces_are_used_during_an_api_server_outage(env: Environment) -> None:
    namespace = env.namespace("kept", group="blue")
    env.cluster.wait("the watch to deliver it", lambda: is_cached(env.server, namespace))
    failed = env.server.errors("namespace")
    env.cluster.stop_apiserver()
    try:
        assert served_group(env.server, namespace) == "blue"
        assert [env.server.get(path)[0] for path in ("/livez", "/readyz")] == [200, 200]

        status, refused = env.server.post(encode_json(review(a_pod(), namespace="never-seen")))
        assert status == 503
        assert "namespace never-seen or its label is new" in refused["message"]
        assert env.server.errors("namespace") == failed + 1
        env.server.wait_for_line("informer interrupted", informer="namespaces")

        with env.second_server("blind") as disconnected:
            disconnected.wait_for_line("informer interrupted", informer="namespaces")
            status, text = disconnected.get("/readyz")
            assert (status, "[-] namespaces: the namespaces have not been read" in text) == (503, True)
            assert disconnected.get("/livez")[0] == 200
    finally:
        env.cluster.start_apiserver()
    env.server.wait_for_line("informer recovered", informer="namespaces")
    env.change(namespace, annotations={"default.habitat.sh/group": "green"})
    env.cluster.wait("the change to be delivered", lambda: served_group(env.server, namespace) == "green")
