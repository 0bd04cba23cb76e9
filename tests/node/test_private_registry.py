"""The documented installation without Helm, from a registry that asks for a password, and a pod without a shell."""

import io
import json
from collections.abc import Iterator
from pathlib import Path

import pytest

from testbed.image import product
from testbed.manual.documented import run as run_documented
from testbed.node import busybox
from testbed.node.cluster import REGISTRY, NodeCluster
from testbed.node.installation import DEPLOYMENTS, NAMESPACE, Installation
from testbed.node.network import CONTROL_PLANE_ADDRESS
from testbed.node.pods import Pods, temporary_namespace
from testbed.processes.command_line import run
from testbed.servers.registry import docker_registry, require_login
from webhook import __version__
from webhook.controller.detection.missing_shell import CAUSE, NOTE
from webhook.packages.images.oci.push import push
from webhook.packages.images.oci.tarball import FILE, Tarball

REPOSITORY = "platform/habitat-webhook"
SECONDS = 180
QUICK_STOP = json.dumps({"spec": {"terminationGracePeriodSeconds": 10}})


@pytest.fixture(scope="module")
def private_registry(nodes: NodeCluster, tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    """The address of a registry with our image. The workers reach it without TLS."""
    folder = tmp_path_factory.mktemp("registry")
    with docker_registry(folder, auth=require_login(folder), http={"addr": f"{CONTROL_PLANE_ADDRESS}:0"}) as address:
        (folder / "auth.json").write_text(
            json.dumps({"auths": {address: {"username": "USER", "password": "PASSWORD"}}})
        )
        with pytest.MonkeyPatch.context() as environment:
            environment.setenv("REGISTRY_AUTH_FILE", str(folder / "auth.json"))
            environment.setenv("XDG_CACHE_HOME", str(folder))
            environment.setenv("NO_PROXY", "*")
            tag = __version__.replace(".dev0", "-dev")
            push(product.shared_image(), f"{address}/{REPOSITORY}:{tag}", plain_http=True)
        for worker in nodes.workers:
            settings = worker.machine.folder / "registries" / address
            settings.mkdir(exist_ok=True)
            (settings / "hosts.toml").write_text(f'[host."http://{address}"]\n')
        yield address


@pytest.fixture(scope="module")
def installation(nodes: NodeCluster, private_registry: str) -> Iterator[Installation]:
    try:
        run_documented(nodes, "install.md", "From a private registry", registry=private_registry)
        installation = Installation(nodes, 0.0)
        for role in DEPLOYMENTS:
            installation.wait_for_rollout(role)
        yield installation
    finally:
        run_documented(nodes, "upgrade-uninstall.md", "Uninstall with kubectl")
        nodes.kubectl("delete", "namespace", NAMESPACE, "--ignore-not-found")


@pytest.mark.nightly("test_platform_values.py::test_pull_secrets_of_both_spellings_and_places_are_used_once_each")
def test_installation_works_with_an_image_that_needs_the_pull_secret(installation: Installation) -> None:
    result = run("check", "--wait", str(SECONDS), "--kubeconfig", installation.cluster.kubeconfig)
    assert result.exit_code == 0, result.stdout + result.stderr
    image = next(iter(installation.pods("admission").values()))["spec"]["containers"][0]["image"]
    assert image.startswith(f"{CONTROL_PLANE_ADDRESS}:")
    with temporary_namespace(installation.cluster) as namespace:
        pods = Pods(installation.cluster, namespace)
        pods.kubectl("run", "anonymous", f"--image={image}", "--image-pull-policy=Always")
        installation.cluster.wait(
            "the registry to refuse a pull without the Secret",
            lambda: "authoriz" in pods.kubectl("get", "events").lower(),
            seconds=SECONDS,
        )


def push_image_without_a_shell(folder: Path) -> str:
    script = b"#!/busybox sh\necho 'hab-sup(MR): Starting gossip-listener'\nexec /busybox sleep 1d\n"
    with (folder / "layer").open("wb") as output:
        tarball = Tarball(output)
        for name, content in {"busybox": busybox.BUSYBOX.read_bytes(), "init.sh": script}.items():
            tarball.add(name, FILE, 0o755, size=len(content), content=io.BytesIO(content))
        layer = tarball.finish(folder / "layer")
    push(busybox.image(layer, ["/init.sh"]), image := f"{REGISTRY}/no-shell:1")
    return image


@pytest.mark.nightly("test_uninjected.py::test_pod_without_a_shell_gets_an_event_that_names_the_annotation")
def test_pod_without_a_shell_is_explained_by_status_doctor_and_an_event(
    installation: Installation, tmp_path: Path
) -> None:
    cluster, image = installation.cluster, push_image_without_a_shell(tmp_path)
    with temporary_namespace(cluster) as namespace:
        cluster.kubectl("label", "namespace", namespace, "habitat.sh/injection=enabled", "--overwrite")
        pods = Pods(cluster, namespace)
        annotations = ("--annotations=habitat.sh/service=web", "--annotations=habitat.sh/license=accept-no-persist")
        pods.kubectl(
            "run", "web", f"--image={image}", "--override-type=strategic", f"--overrides={QUICK_STOP}", *annotations
        )
        options = ("--namespace", namespace, "--kubeconfig", cluster.kubeconfig, "-o", "json")
        cluster.wait("the finding", lambda: CAUSE in run("status", *options).stdout, seconds=SECONDS)
        assert CAUSE in run("doctor", *options).stdout
        # A new leader checks at once, instead of in five minutes.
        installation.kubectl("delete", "pods", "--selector=app.kubernetes.io/component=controller")
        selector = "--field-selector=reason=StartupProbeFails"
        cluster.wait("the Event", lambda: NOTE in pods.kubectl("get", "events", selector), seconds=SECONDS)
