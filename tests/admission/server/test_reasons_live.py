"""Provoke every reason code through a real API server, and check all metrics of `serve`.

The shipped configuration keeps most of these pods away from the webhook. Here it is called for everything, so that the
webhook itself has to decide.
"""

import contextlib
import re
from collections.abc import Iterator
from typing import Any

import pytest

from testbed.controlplane.client import Cluster
from testbed.installation.rights import SERVE, SERVE_ACCOUNT, installed
from testbed.installation.webhook_config import registration
from testbed.processes.server import WebhookServer
from testbed.samples.pods import a_pod, with_redis
from tests.admission.policy.helpers import text_of
from webhook.admission.server.metrics import ServeMetrics
from webhook.inject.reasons import Reason

SHOP, PLAIN, OFF, OWN = "reasons-shop", "reasons-plain", "reasons-off", "reasons-own"
RULES = """
    - {name: left-alone, match: {images: [left/alone]}, inject: never}
    - {name: no-leaders, deny: {topology: [leader]}}
    - {name: backups, match: {images: [backup]}, inject: true}
"""
Environment = tuple[Cluster, WebhookServer]


@pytest.fixture(scope="module")
def env(cluster: Cluster, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Environment]:
    directory = tmp_path_factory.mktemp("reasons")
    (directory / "policy.yaml").write_text(text_of(RULES))
    with contextlib.ExitStack() as stack:
        kubeconfig = stack.enter_context(installed(cluster, SERVE, account=SERVE_ACCOUNT)).kubeconfig()
        flags = (
            f"--kubeconfig={kubeconfig}",
            "--events",
            f"--own-namespace={OWN}",
            f"--policy={directory}/policy.yaml",
        )
        server = stack.enter_context(WebhookServer(directory, *flags))
        for name, label in {SHOP: "enabled", PLAIN: "", OFF: "disabled", OWN: "enabled"}.items():
            metadata = {"name": name, "labels": {"habitat.sh/injection": label} if label else {}}
            stack.enter_context(cluster.temporary({"apiVersion": "v1", "kind": "Namespace", "metadata": metadata}))
            for name_in_path in ("serviceaccounts/default", "configmaps/kube-root-ca.crt"):
                path = f"/api/v1/namespaces/{name}/{name_in_path}"
                cluster.wait(path, lambda path=path: cluster.request("GET", path)[0] == 200)
        server.wait_ready()
        configuration = registration(server.url, server.files.ca.read_bytes(), name="reasons")
        stack.enter_context(cluster.temporary(match_everything(configuration)))
        cluster.wait("the webhook to be called", lambda: create(cluster, a_pod()) and server.reviews_seen())
        yield cluster, server


def match_everything(configuration: dict[str, Any]) -> dict[str, Any]:
    """Widen the shipped configuration to all pods and ConfigMaps of these namespaces."""
    [entry, _] = configuration["webhooks"]
    rules = {"CREATE": ["pods", "configmaps"], "UPDATE": ["pods", "pods/ephemeralcontainers"]}
    entry["rules"] = [
        {"apiGroups": [""], "apiVersions": ["v1"], "operations": [verb], "resources": resources}
        for verb, resources in rules.items()
    ]
    key = "kubernetes.io/metadata.name"
    entry["namespaceSelector"] = {
        "matchExpressions": [{"key": key, "operator": "In", "values": [SHOP, PLAIN, OFF, OWN]}]
    }
    del entry["matchConditions"]
    return configuration | {"webhooks": [entry]}


def create(cluster: Cluster, body: dict[str, Any], namespace: str = SHOP, *, dry: bool = True) -> int:
    """Create an object, and return the HTTP status."""
    resource = body["kind"].lower() + "s"
    path = f"/api/v1/namespaces/{namespace}/{resource}" + ("?dryRun=All" if dry else "")
    return int(cluster.request("POST", path, body)[0])


# The object to create for each reason, and its namespace.
CREATED: dict[Reason, tuple[dict[str, Any], str]] = {
    Reason.INJECTED: (a_pod(), SHOP),
    Reason.NOT_ANNOTATED: (a_pod({}), SHOP),
    Reason.OPTED_OUT: (a_pod(with_redis(inject="false")), SHOP),
    Reason.NAMESPACE_EXCLUDED: (a_pod(), OWN),
    Reason.NAMESPACE_DISABLED: (a_pod(), OFF),
    Reason.NAMESPACE_NOT_ENABLED: (a_pod(), PLAIN),
    Reason.MIRROR_POD: (a_pod(with_redis() | {"kubernetes.io/config.mirror": "x"}), SHOP),
    Reason.WINDOWS_POD: (a_pod(spec={"os": {"name": "windows"}}), SHOP),
    Reason.HAND_WRITTEN_SUPERVISOR: (a_pod(command=["hab", "sup", "run"]), SHOP),
    Reason.POLICY_NEVER: (a_pod(image="left/alone"), SHOP),
    Reason.UNSUITABLE: (a_pod({}, image="backup", command=["/bin/backup"]), SHOP),
    Reason.POLICY_DENIED: (a_pod(with_redis(topology="leader")), SHOP),
    Reason.INVALID: (a_pod(with_redis(topology="ring")), SHOP),
    Reason.NOT_A_POD: ({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "x"}}, SHOP),
}
CHANGED = {Reason.NOT_CREATED, Reason.EPHEMERAL_UPDATE, Reason.ALREADY_CURRENT, Reason.DEBUG_COPY}
"""The reasons that need an existing pod."""


def review_count(server: WebhookServer, reason: Reason) -> float:
    return server.metric("reviews_total", reason=reason.code)


def test_every_reason_is_covered() -> None:
    assert set(CREATED) | CHANGED == set(Reason)
    assert not set(CREATED) & CHANGED


@pytest.mark.parametrize("reason", CREATED, ids=lambda reason: reason.code)
def test_reason_results_from_a_real_api_server(env: Environment, reason: Reason) -> None:
    cluster, server = env
    body, namespace = CREATED[reason]
    before = review_count(server, reason)
    status = create(cluster, body, namespace)
    assert review_count(server, reason) == before + 1
    if reason in (Reason.INVALID, Reason.POLICY_DENIED):
        assert status == 422
    elif reason is not Reason.MIRROR_POD:  # The API server accepts mirror pods only from a kubelet.
        assert status == 201


def test_reasons_for_existing_pods_are_counted(env: Environment) -> None:
    cluster, server = env
    before = {reason: review_count(server, reason) for reason in CHANGED}
    assert create(cluster, a_pod(), dry=False) == 201
    cluster.kubectl("label", "pod", "p", "-n", SHOP, "more=less")
    cluster.kubectl("debug", "p", "-n", SHOP, "--image=busybox", "--target=app", "--", "true", check=False)
    keep = {"--keep-annotations"} & set(cluster.kubectl("debug", "--help").replace("=", " ").split())  # since 1.31
    copied = ("--copy-to=shell", "--container=app", *keep, "--", "sh")
    cluster.kubectl("debug", "p", "-n", SHOP, *copied, check=False)  # it cannot attach, as no kubelet runs
    shell = cluster.get("pod", "shell", "-n", SHOP)
    assert shell["spec"]["containers"][0]["command"] == ["sh"]
    assert shell["metadata"]["annotations"]["habitat.sh/inject"] == "false"
    existing = cluster.get("pod", "p", "-n", SHOP)
    copy = {"apiVersion": "v1", "kind": "Pod", "spec": existing["spec"]}
    copy["metadata"] = {"name": "copy"} | {key: existing["metadata"][key] for key in ("annotations", "labels")}
    for name in ("nodeName", "ephemeralContainers"):
        copy["spec"].pop(name, None)
    assert create(cluster, copy) == 201
    for reason in CHANGED:
        cluster.wait(
            f"{reason.code} to be counted", lambda reason=reason: review_count(server, reason) > before[reason]
        )


def test_every_declared_metric_is_exposed_with_its_help(env: Environment) -> None:
    text = env[1].get("/metrics")[1]
    declared = ServeMetrics().exposition.declared
    assert dict(re.findall(r"^# TYPE (habitat_webhook_\S+) (\S+)$", text, re.MULTILINE)) == {
        name: metric.kind for name, metric in declared.items()
    }
    assert dict(re.findall(r"^# HELP (habitat_webhook_\S+) (.*)$", text, re.MULTILINE)) == {
        name: metric.doc for name, metric in declared.items()
    }
    assert "NaN" not in "\n".join(line for line in text.splitlines() if line.startswith("habitat_webhook_"))
