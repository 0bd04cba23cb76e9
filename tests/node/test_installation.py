"""The installation on real kubelets: it starts, renews its certificate, survives restarts, and uninstalls.

The tests share one installation and must run in this order. The last one uninstalls it.
"""

import json
import re
import time
from collections.abc import Callable, Iterator

import pytest
from cryptography import x509

from testbed.controlplane.client import Cluster
from testbed.image import product
from testbed.image.product import USER_ID
from testbed.installation.manifests import install
from testbed.manual.documented import run as run_documented
from testbed.node.installation import (
    DEPLOYMENTS,
    NAMESPACE,
    PAGE,
    ROLLOUT_SECONDS,
    Installation,
    installed,
    sigkill,
    uninstall,
)
from testbed.node.load import LoadResult, running_load
from testbed.node.matrix import RESTRICTED_CONTEXT
from testbed.node.pods import Manifest, Pods, deployment, pod, temporary_namespace
from tests.deploy.installed import Installed

Report = Callable[[str], None]
SECURITY = {**RESTRICTED_CONTEXT, "runAsUser": 1000}
MOUNT_SECONDS = 150
"""The time for a changed Secret to reach a pod: the kubelet's sync period of a minute, jitter, and its cache."""
ADMISSIONS = 200
"""The number of admissions that show that the webhook has recovered."""
CONNECTION_FAILURE = re.compile(
    r"failed calling webhook.*(EOF|connection reset by peer|connection refused|broken pipe"
    r"|use of closed network connection|server closed idle connection)",
    re.DOTALL,
)
"""The API server's errors for a call to a process that has died. A timeout or a certificate error is not among them.

The last two occur if Go's client closes the dead connection just as a request starts to use it. See
`readLoopPeekFailLocked` and `mapRoundTripError` in Go's net/http/transport.go.
"""


@pytest.fixture(scope="module")
def installation(cluster: Cluster, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Installation]:
    with installed(cluster, tmp_path_factory.mktemp("installation")) as running:
        yield running


@pytest.fixture(scope="module")
def shop(installation: Installation) -> Iterator[Pods]:
    """A namespace that asks for injection and enforces Pod Security `restricted`, with a ring of two."""
    with temporary_namespace(installation.cluster, enforce="restricted") as name:
        installation.cluster.kubectl("label", "namespace", name, "habitat.sh/injection=enabled")
        pods = Pods(installation.cluster, name)
        pods.apply([deployment(pod("web", SECURITY, ring="shop", ring_key="managed"), replicas=2)])
        yield pods


def _members(shop: Pods) -> dict[str, Manifest]:
    """Return the pods of the ring by name."""
    items: list[Manifest] = shop.cluster.get("pods", "-l", "app=web", f"--namespace={shop.namespace}")["items"]
    return {item["metadata"]["name"]: item for item in items}


def _ready_members(shop: Pods) -> dict[str, Manifest]:
    """Wait until both pods are Ready without a restart, and return them by name."""

    def both_members() -> dict[str, Manifest] | None:
        members = _members(shop)
        return members if len(members) == 2 else None

    for name in shop.cluster.wait("two pods of the Deployment", both_members):
        shop.ready(name)
    return _members(shop)


def _serial_number(pem: str) -> int:
    return x509.load_pem_x509_certificate(pem.encode()).serial_number


def _describe_load(result: LoadResult) -> str:
    total = result.admitted + len(result.failed)
    return f"{total} admissions, {total / result.seconds:.0f} a second, the slowest {result.slowest * 1000:.0f} ms"


def test_installation_starts_four_restricted_pods(installation: Installation, report: Report) -> None:
    labels = installation.cluster.get("namespace", NAMESPACE)["metadata"]["labels"]
    assert labels["pod-security.kubernetes.io/enforce"] == "restricted"
    for role in DEPLOYMENTS:
        pods = installation.pods(role)
        assert len(pods) == 2
        for name, manifest in pods.items():
            [container] = manifest["spec"]["containers"]
            [status] = installation.ready(name)["containerStatuses"]
            assert status["image"] == container["image"] == product.image_name()
            user = installation.kubectl("exec", name, "--", "python3", "-c", "import os; print(os.getuid())")
            assert int(user) == USER_ID
            assert container["securityContext"]["readOnlyRootFilesystem"] is True
    report(
        f"deploy/install.yaml: two pods of each role ready as user {USER_ID}, {installation.seconds:.0f} s after the "
        "command"
    )


def test_controller_publishes_its_ca(installation: Installation, report: Report) -> None:
    kinds = {d["kind"] for d in install()}
    assert "Secret" not in kinds
    [shipped] = [d for d in install() if d["kind"] == "MutatingWebhookConfiguration"]
    assert all("caBundle" not in webhook["clientConfig"] for webhook in shipped["webhooks"])
    clients = [webhook["clientConfig"] for webhook in installation.configuration()["webhooks"]]
    ca = installation.secret("habitat-webhook-tls")["ca.crt"]
    assert [client["caBundle"] for client in clients] == [ca] * 2
    service = {"name": "habitat-webhook", "namespace": NAMESPACE, "path": "/mutate", "port": 443}
    assert [client["service"] for client in clients] == [service] * 2
    report("caBundle of both entries is not shipped, and now has the CA that the controller issued")


def test_annotated_deployment_is_injected_and_ready(shop: Pods, report: Report) -> None:
    members = _ready_members(shop)
    addresses = {name: member["status"]["podIP"] for name, member in members.items()}
    for member in members.values():
        assert "habitat.sh/injected" in member["metadata"]["annotations"]
    for name, address in addresses.items():
        shop.wait_for_file(name, "/habitat/peers", next(a for a in addresses.values() if a != address))
        assert shop.variable(name, "HAB_RING_KEY").startswith(f"SYM-SEC-1\nshop.{shop.namespace}-")
    report("a Deployment of two, injected by way of the Service, is ready; each has the other in its peers and one key")


@pytest.mark.nightly("test_make_cluster.py::test_renewed_certificate_reaches_the_webhook")
def test_renewed_certificate_reaches_every_pod_by_itself(
    installation: Installation, shop: Pods, report: Report
) -> None:
    pods = list(installation.pods("admission"))
    [before] = {installation.served_certificate(name) for name in pods}
    with running_load(installation.cluster, shop.namespace, pod("probe", SECURITY), per_second=20) as running:
        installation.cli("certs", "renew", "--wait=60")
        started = time.monotonic()
        for name in pods:
            remaining = int(started + MOUNT_SECONDS - time.monotonic())
            served = installation.served_certificate(name, other_than=before, seconds=remaining)
            assert served != before, f"{name} still serves the old certificate after {MOUNT_SECONDS} s"
        seconds = time.monotonic() - started
        running.wait_for_admissions(ADMISSIONS)
    result = running.result
    [after] = {installation.served_certificate(name) for name in pods}
    assert _serial_number(after) != _serial_number(before)
    assert result.failed == []
    assert "nothing is wrong" in installation.cli("certs", "status")
    for name in pods:
        installation.ready(name)
    report(
        f"certs renew: both pods serve the new certificate after {seconds:.0f} s; {_describe_load(result)}, 0 failed"
    )


def test_rolling_restart_loses_no_admission(installation: Installation, shop: Pods, report: Report) -> None:
    before = set(installation.pods("admission"))
    with running_load(installation.cluster, shop.namespace, pod("probe", SECURITY)) as running:
        installation.kubectl("rollout", "restart", f"deployment/{DEPLOYMENTS['admission']}")
        installation.wait_for_rollout("admission")
        installation.cluster.wait(
            "the old pods to be gone",
            lambda: before.isdisjoint(installation.pods("admission")),
            seconds=ROLLOUT_SECONDS,
        )
        running.wait_for_admissions(ADMISSIONS)
    result = running.result
    assert result.failed == []
    for name in installation.pods("admission"):
        installation.ready(name)
    report(
        f"kubectl rollout restart: two new pods for two old ones in {result.seconds:.0f} s; "
        f"{_describe_load(result)}, 0 failed"
    )


def test_killed_webhook_fails_calls_only_while_it_is_down(
    installation: Installation, shop: Pods, report: Report
) -> None:
    """The calls in flight fail, and so do those that the API server sends before it learns that the pod is down."""
    victim = min(installation.pods("admission"))

    def restarted() -> bool:
        [status] = installation.pods("admission")[victim]["status"]["containerStatuses"]
        return (status["restartCount"], status["ready"]) == (1, True)

    with running_load(installation.cluster, shop.namespace, pod("probe", SECURITY)) as running:
        sigkill(installation.cluster, NAMESPACE, victim)
        installation.cluster.wait("the killed one to be ready again", restarted, seconds=ROLLOUT_SECONDS)
        failures = list(running.result.failed)
        running.wait_for_admissions(ADMISSIONS)
    [status] = installation.pods("admission")[victim]["status"]["containerStatuses"]
    assert status["lastState"]["terminated"]["exitCode"] == 128 + 9
    assert [message for message in failures if not CONNECTION_FAILURE.search(message)] == []
    assert running.result.failed == failures
    refused = sum("connection refused" in message for message in failures)
    report(
        f"SIGKILL of one of two: {len(failures)} failed, {len(failures) - refused} of them in flight, "
        f"{refused} refused a connection by the dead one; {_describe_load(running.result)}"
    )


def test_uninstall_keeps_pods_running_and_leaves_nothing(
    installation: Installation, shop: Pods, report: Report
) -> None:
    before = _ready_members(shop)
    uninstall(installation.cluster)
    assert Installed(installation.cluster).leftovers() == []
    assert installation.cluster.kubectl("get", "namespace", NAMESPACE, "--ignore-not-found") == ""

    victim = min(before)
    sigkill(installation.cluster, shop.namespace, victim)

    def ready_again(status: Manifest) -> bool:
        [container] = status["containerStatuses"]
        return (container["restartCount"], container["ready"]) == (1, True)

    Pods(shop.cluster, shop.namespace).wait(victim, "ready again", ready_again, restarts=True)
    after = _members(shop)
    assert {name: m["metadata"]["uid"] for name, m in after.items()} == {
        name: m["metadata"]["uid"] for name, m in before.items()
    }
    other = next(m["status"]["podIP"] for name, m in after.items() if name != victim)
    assert shop.run(victim, "cat", "/habitat/peers").split() == [other]
    plain = shop.kubectl("create", "--dry-run=server", "-o", "json", "-f", "-", manifest=pod("plain", SECURITY))
    assert "habitat.sh/injected" not in json.loads(plain)["metadata"]["annotations"]

    shop.kubectl("delete", "deployment", "web", "--cascade=foreground")
    run_documented(installation.cluster, PAGE, "Clean up rings")
    kept = ("get", "services,secrets", "-A", "-l", "app.kubernetes.io/managed-by=habitat-webhook", "-o", "name")
    assert installation.cluster.kubectl(*kept) == ""
    report("uninstalled: an injected pod was killed, started again and found its peer; then nothing of ours was left")
