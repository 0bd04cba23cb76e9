"""`make cluster` prints commands that work, runs every example, and leaves nothing behind."""

import base64
import json
import re
import ssl
import subprocess
import urllib.request
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import urlsplit

import pytest
import yaml

from testbed import ROOT
from testbed.controlplane.client import Cluster, existing_cluster
from testbed.controlplane.cluster import ControlPlane
from testbed.demo import scene
from testbed.demo.cluster.target import DEMO_NAMESPACE
from testbed.installation.manifests import DEPLOY, as_text, parse
from testbed.installation.rights import ACCOUNT, NAMESPACE, SERVE_ACCOUNT, user_name
from tests.demo.running import COMMAND, SCREEN_COLUMNS, WITH_PAGE, Run, assert_ends, descendants, running
from webhook.rings.core.pods import SELECTOR

SCREEN_LINES = 45


@pytest.fixture(scope="module")
def run(programs: dict[str, Path]) -> Iterator[Run]:
    # Settings of the shell must reach neither role.
    with running("env", "HABITAT_WEBHOOK_LOG_LEVEL=nonsense", *WITH_PAGE, "--require-cluster") as demo:
        yield demo


@pytest.fixture(scope="module")
def cluster(run: Run, programs: dict[str, Path], tmp_path_factory: pytest.TempPathFactory) -> Cluster:
    return existing_cluster(run.kubeconfig, tmp_path_factory.mktemp("client"), kubectl=programs["kubectl"])


@pytest.fixture
def logs(run: Run) -> Path:
    return Path(*re.findall(r"^Logs +(\S+)$", run.output, re.MULTILINE))


def test_demo_succeeds_and_fits_on_two_screens(run: Run) -> None:
    lines = run.output.splitlines()
    assert lines[-1] == "Ctrl-C stops everything."
    assert len(lines) <= 2 * SCREEN_LINES
    # The `export` line is not wrapped, because it is meant to be copied.
    assert [line for line in lines if len(line) > SCREEN_COLUMNS and not line.startswith("export ")] == []
    assert "✗" not in run.output
    assert "$KUBECONFIG is not used." in run.output


def test_installation_passes_its_check(run: Run) -> None:
    assert "habitat-webhook works" in run.assert_works("kubectl habitat check --wait 120")


def test_dashboard_shows_the_ring_and_its_leader(run: Run) -> None:
    assert f"Dashboard   {run.address}/dashboard" in run.output
    with urllib.request.urlopen(f"{run.address}/dashboard", timeout=60) as page:
        assert b"rings.js" in page.read()
    parts = run.follow(lambda parts: parts[scene.RING]["groups"][0]["leader"], "/rings")
    assert parts["overview"]["rings"] == [scene.RING]


@pytest.mark.parametrize(("role", "account"), [("webhook", SERVE_ACCOUNT), ("controller", ACCOUNT)])
def test_role_has_only_its_own_token(run: Run, cluster: Cluster, logs: Path, role: str, account: str) -> None:
    kubeconfig = logs / f"{role}.kubeconfig"
    [user] = yaml.safe_load(kubeconfig.read_text())["users"]
    assert set(user["user"]) == {"token"}
    identity = cluster.kubectl("auth", "whoami", "-o", "json", kubeconfig=kubeconfig)
    assert json.loads(identity)["status"]["userInfo"]["username"] == user_name(NAMESPACE, account)
    commands = [Path(f"/proc/{pid}/cmdline").read_text().split("\0") for pid in descendants(run.process.pid)]
    assert [f"--kubeconfig={kubeconfig}"] in [[word for word in words if "kubeconfig" in word] for words in commands]


def test_renewed_certificate_reaches_the_webhook(run: Run, cluster: Cluster) -> None:
    client = cluster.get("mutatingwebhookconfiguration/habitat-webhook")["webhooks"][0]["clientConfig"]
    address = ("127.0.0.1", urlsplit(client["url"]).port or 0)
    ca = cluster.access.scratch / "bundle.crt"
    ca.write_bytes(base64.b64decode(client["caBundle"]))
    before = ssl.get_server_certificate(address, ca_certs=str(ca))
    run.assert_works("kubectl habitat certs renew")
    cluster.wait("the new certificate", lambda: ssl.get_server_certificate(address, ca_certs=str(ca)) != before)


def test_examples_are_injected_and_all_tools_call_them_healthy(run: Run, cluster: Cluster, logs: Path) -> None:
    documents = [d for path in sorted((DEPLOY / "examples").glob("*.yaml")) for d in parse(path.read_text())]
    expected = Counter({(DEMO_NAMESPACE, name): replicas for name, replicas in scene.REPLICAS.items()})
    for d in documents:
        namespace = d["metadata"].setdefault("namespace", DEMO_NAMESPACE)
        if d["kind"] in ("Deployment", "StatefulSet"):
            expected[namespace, d["spec"]["template"]["metadata"]["labels"]["app"]] += d["spec"].get("replicas", 1)
    assert len(expected) > 10
    cluster.apply(as_text(documents))

    def ready() -> bool:
        pods = [pod for pod in cluster.get("pods", "-A")["items"] if pod["metadata"]["namespace"] != NAMESPACE]
        done = [
            (pod["metadata"]["namespace"], pod["metadata"]["labels"]["app"])
            for pod in pods
            if "habitat.sh/injected" in pod["metadata"].get("annotations", {})
            and any(c["type"] == "Ready" and c["status"] == "True" for c in pod["status"].get("conditions", ()))
        ]
        return Counter(done) == expected

    cluster.wait("every pod to be injected and Ready", ready, seconds=300)
    for tool in ("status -A", "doctor"):
        cluster.wait(f"{tool} to report no error", lambda tool=tool: run.exit_code(tool) == 0, seconds=120)
    parts = run.follow(
        lambda parts: parts["status"]["settled"] and {pod["phase"] for pod in parts["pods"]} == {"ready"}
    )
    assert len(parts["pods"]) == expected.total()
    lines = [json.loads(line) for line in (logs / "controller" / "controller.log").read_text().splitlines()]
    assert [line for line in lines if line["level"] == "error"] == []
    [address] = (line["metrics_listen"] for line in lines if "metrics_listen" in line)
    with urllib.request.urlopen(f"http://{address}/metrics", timeout=60) as metrics:
        assert not re.findall(r'api_calls_total{.*status="403".*} [1-9]', metrics.read().decode())


def test_commands_to_try_work(run: Run) -> None:
    lines = run.section("Try it").splitlines()
    commands = [line.partition("  #")[0].strip() for line in lines if line.startswith("kubectl ")]
    assert len(commands) == 4
    for command in commands:
        run.assert_works(command.removesuffix(" --watch"))  # With that flag, it would run until Ctrl-C.


def test_run_that_is_interrupted_ends_its_processes(run: Run) -> None:
    """This is the last test that uses `run`."""
    assert_ends(run, min_processes=7)


def once(*arguments: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        [*COMMAND, "--require-cluster", "--once", *arguments], cwd=ROOT, capture_output=True, text=True
    )


def test_another_cluster_needs_an_address_and_is_not_touched_without(tmp_path: Path) -> None:
    done = once("--kubeconfig", str(tmp_path / "kubeconfig"))
    assert done.returncode == 1
    assert "also needs ADDRESS" in done.stderr
    assert "Nothing was changed" in done.stderr


@pytest.mark.nightly
@pytest.mark.usefixtures("programs")
def test_in_another_cluster_everything_has_gone_at_the_end(tmp_path: Path) -> None:
    with ControlPlane() as cluster:
        before = cluster_scoped(cluster)
        arguments = ("--kubeconfig", str(cluster.kubeconfig), "--address", "127.0.0.1")

        other = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "one", "labels": {SELECTOR: "redis"}}}
        other["spec"] = {"containers": [{"name": "redis", "image": "core/redis"}]}
        cluster.apply(json.dumps(other))
        refused = once(*arguments)
        assert refused.returncode == 1
        assert "this cluster already has a habitat-webhook (pod/one)" in refused.stderr
        assert cluster_scoped(cluster) == before
        cluster.kubectl("delete", "pod", "one", "--now")

        done = once(*arguments)
        assert done.returncode == 0, done.stdout + done.stderr
        assert "It is registered for the namespace habitat-demo only" in " ".join(done.stdout.split())
        assert "Every pod was injected, and has its peers." in done.stdout
        left = cluster_scoped(cluster) - before
        assert {name for name in left if not name.startswith("namespace/")} == set()
        phases = {name: cluster.get(name)["status"]["phase"] for name in left}
        assert set(phases.values()) <= {"Terminating"}


def cluster_scoped(cluster: Cluster) -> set[str]:
    kinds = "namespaces,clusterroles,clusterrolebindings,mutatingwebhookconfigurations,persistentvolumes"
    policies = "validatingadmissionpolicies,validatingadmissionpolicybindings"
    return set(cluster.kubectl("get", f"{kinds},{policies}", "-o", "name").split())
