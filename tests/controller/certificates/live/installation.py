"""A real control plane, `serve` with a mounted Secret, and controllers that have only the shipped permissions."""

import base64
import contextlib
import json
import ssl
import threading
import uuid
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from click.testing import Result

from certs import authorities as cas
from certs import bundle, leaf
from certs.authorities import Authorities
from certs.authority import CertificateError
from certs.leaf import Leaf
from testbed.controlplane.client import wait_for
from testbed.controlplane.cluster import ControlPlane, RunningControlPlane
from testbed.installation import audit
from testbed.installation import rights as shipped
from testbed.installation.mount import Mount, mounted
from testbed.installation.tls import CertificateFiles, serial
from testbed.installation.webhook_config import registration
from testbed.processes.command_line import run
from testbed.processes.controller import FAST_LEASE_FLAGS, ControllerProcess, controller
from testbed.processes.server import WebhookServer
from webhook.common.kube.webhook_configurations import LABEL, MANAGED

CA, TLS = "habitat-webhook-ca", "habitat-webhook-tls"
NAME = "habitat-webhook"
FOREIGN = "foreign"
SERVICE = "habitat-webhook.habitat-webhook.svc"
KINDS = {"mutating": "mutatingwebhookconfigurations", "validating": "validatingwebhookconfigurations"}
FLAGS = ("--certificates=managed", "--tls-names=127.0.0.1", "--ca-settle=2")
USER = shipped.user_name(shipped.NAMESPACE)
SECRETS = f"/api/v1/namespaces/{shipped.NAMESPACE}/secrets"
CONFIGURATIONS = "/apis/admissionregistration.k8s.io/v1"


@dataclass(frozen=True, slots=True)
class Installation:
    """The running installation.

    `cluster` acts as the administrator, and `kubeconfig` as the controller's ServiceAccount. `server` is one `serve`
    process without API access, and `mount` has its certificate. `outputs` collects the output of metrics and commands,
    and `keys` every private key that was seen, so that test_afterwards.py can search the one for the other.
    """

    cluster: RunningControlPlane
    kubeconfig: Path
    directory: Path
    server: WebhookServer
    mount: Mount
    roles: list[dict[str, Any]]
    processes: list[ControllerProcess] = field(default_factory=list)
    outputs: list[str] = field(default_factory=list)
    keys: set[bytes] = field(default_factory=set)

    @contextlib.contextmanager
    def controller(self, name: str = "one", *flags: str) -> Iterator[ControllerProcess]:
        """Run a controller, and save its metrics at the end."""
        directory_of_process = self.directory / "controllers" / f"{name}-{len(self.processes)}"
        flags = (*FAST_LEASE_FLAGS, *FLAGS, *flags)
        with controller(directory_of_process, self.kubeconfig, *flags) as process:
            self.processes.append(process)
            yield process
            if process.process.poll() is None:
                self.outputs.append(process.get("/metrics")[1])

    wait = staticmethod(wait_for)

    def certs(self, *arguments: str) -> Result:
        """Run `habitat-webhook certs` as the administrator."""
        result = run("certs", *arguments, f"--kubeconfig={self.cluster.kubeconfig}")
        self.outputs.append(result.output)
        return result

    def secret(self, name: str) -> dict[str, Any] | None:
        status, secret = self.cluster.request("GET", f"{SECRETS}/{name}")
        assert status in (200, 404), secret
        return secret if status == 200 else None

    def data(self, name: str) -> dict[str, bytes]:
        """Return the decoded data of a Secret, or {} if it does not exist, and remember its private keys."""
        secret = self.secret(name) or {}
        data = {key: base64.b64decode(text) for key, text in secret.get("data", {}).items()}
        self.keys.update(text for key, text in data.items() if key.endswith(".key") and b"PRIVATE" in text)
        return data

    def delete(self, name: str) -> None:
        status, response = self.cluster.request("DELETE", f"{SECRETS}/{name}")
        assert status in (200, 404), response

    def write(self, name: str, data: dict[str, bytes], *, ours: bool = True, kind: str = "Opaque") -> None:
        """Replace an existing Secret."""
        labels = {"app.kubernetes.io/managed-by": "habitat-webhook"} if ours else {}
        encoded = {key: base64.b64encode(text).decode() for key, text in data.items()}
        self.cluster.administer(
            "PUT", f"{SECRETS}/{name}", {"metadata": {"name": name, "labels": labels}, "type": kind, "data": encoded}
        )

    def authorities(self) -> Authorities:
        return cas.decode(self.data(CA))

    def leaf(self) -> Leaf:
        return leaf.decode(self.data(TLS))

    def configuration(self, kind: str, name: str = NAME) -> dict[str, Any]:
        return dict(self.cluster.administer("GET", f"{CONFIGURATIONS}/{KINDS[kind]}/{name}"))

    def bundles(self, name: str = NAME) -> list[bytes]:
        """Return the caBundle of every webhook in both kinds of configuration."""
        webhooks = [webhook for kind in KINDS for webhook in self.configuration(kind, name)["webhooks"]]
        return [base64.b64decode(webhook["clientConfig"].get("caBundle", "")) for webhook in webhooks]

    def set_bundles(self, kind: str, bundles: dict[int, bytes], name: str = NAME) -> None:
        """Overwrite caBundles by the index of their webhooks, as a user would."""
        configuration = self.configuration(kind, name)
        for index, text in bundles.items():
            configuration["webhooks"][index]["clientConfig"]["caBundle"] = base64.b64encode(text).decode()
        self.cluster.administer("PUT", f"{CONFIGURATIONS}/{KINDS[kind]}/{name}", configuration)

    def is_consistent(self) -> bool:
        """Return whether every caBundle has the stored CAs, and these verify the stored leaf."""
        try:
            authorities, serving = self.authorities(), self.leaf()
        except CertificateError:  # A Secret is missing or has not been repaired yet.
            return False
        trusted = bundle.find_issuer(serving.certificate, authorities.certificates) is not None
        return trusted and set(self.bundles()) == {authorities.bundle()}

    def serves_stored_leaf(self) -> bool:
        """Return whether `serve` presents the leaf that is in the Secret."""
        try:
            return self.handshake(self.bundles()[0]) == self.leaf().certificate.serial_number
        except OSError:
            return False

    def handshake(self, trusted: bytes) -> int:
        """Open a TLS connection to `serve`, and return the serial number of its leaf. Raises ssl.SSLError."""
        context = ssl.create_default_context(cadata=trusted.decode())
        with self.server.connect_plain() as plain, context.wrap_socket(plain, server_hostname=SERVICE) as connection:
            return serial(connection)

    def wait_until_settled(self) -> None:
        """Wait until the stored certificates, the webhook and the API server's admission cache all agree."""
        self.wait("every caBundle to verify the leaf", self.is_consistent)
        self.wait("the leaf to be served", self.serves_stored_leaf)
        self.sync_admission_cache()

    def sync_admission_cache(self) -> None:
        """Wait until the API server calls webhooks with every change that was made to their configurations so far.

        The API server keeps the configurations in a watch cache, so a successful admission proves nothing: it may
        have used a version from before the last two changes. The cache receives changes in order. So this creates
        another configuration as a marker, and waits until the marker takes effect.
        """
        name = f"marker-{uuid.uuid4().hex}"
        collection = f"{CONFIGURATIONS}/{KINDS['mutating']}"
        webhook = {
            "name": f"{name}.habitat.sh",
            "admissionReviewVersions": ["v1"],
            "sideEffects": "None",
            "clientConfig": {"url": f"{self.server.url}/no-such-path"},
            "objectSelector": {"matchLabels": {"marker": name}},
            "rules": [
                {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["configmaps"]},
            ],
        }
        probe = {"metadata": {"name": "probe", "labels": {"marker": name}}}

        def marker_is_called() -> bool:
            status, response = self.cluster.request("POST", "/api/v1/namespaces/default/configmaps?dryRun=All", probe)
            return status != 201 and webhook["name"] in response["message"]

        self.cluster.administer("POST", collection, {"metadata": {"name": name}, "webhooks": [webhook]})
        try:
            self.wait("the API server to see the webhook configurations", marker_is_called)
        finally:
            self.cluster.administer("DELETE", f"{collection}/{name}")

    def assert_admits(self) -> None:
        """Create a pod as a dry run, and assert that the webhook has injected it."""
        status, response = self.cluster.request("POST", "/api/v1/namespaces/default/pods?dryRun=All", POD)
        assert status == 201, f"the API server responded with {status}: {response}"
        assert "habitat.sh/injected" in response["metadata"]["annotations"], f"the pod was not injected: {response}"

    @contextlib.contextmanager
    def load(self) -> Iterator[Load]:
        """Continuously create pods through the webhook and open TLS connections to it. None of them may fail."""
        load, stop = Load(), threading.Event()

        def admit() -> None:
            while not stop.wait(0.02):
                self.assert_admits()
                load.admissions += 1

        def connect() -> None:  # Use the current caBundle, like an API server that has just seen it.
            while not stop.wait(0.1):
                load.handshakes += map(self.handshake, set(self.bundles()))

        with ThreadPoolExecutor(2) as pool:
            running = [pool.submit(admit), pool.submit(connect)]
            try:
                yield load
            finally:
                stop.set()
                for future in running:
                    future.result()


_ANNOTATIONS = {"habitat.sh/service": "probe", "habitat.sh/license": "accept-no-persist", "habitat.sh/inject": "true"}
POD = {
    "metadata": {"name": "probe", "annotations": _ANNOTATIONS},
    "spec": {"containers": [{"name": "main", "image": "core/probe:1"}]},
}


@dataclass
class Load:
    """The number of successful admissions, and the serial number of the leaf in each handshake."""

    admissions: int = 0
    handshakes: list[int] = field(default_factory=list)


def validating_configuration(labeled: bool, name: str) -> dict[str, Any]:
    """Return a ValidatingWebhookConfiguration without rules, which is never called."""
    entry = {"admissionReviewVersions": ["v1"], "sideEffects": "None", "clientConfig": {"url": "https://127.0.0.1:1"}}
    return {
        "apiVersion": "admissionregistration.k8s.io/v1",
        "kind": "ValidatingWebhookConfiguration",
        "metadata": {"name": name, "labels": {LABEL: MANAGED} if labeled else {}},
        "webhooks": [entry | {"name": f"{n}.check.habitat.sh"} for n in range(2)],
    }


@contextlib.contextmanager
def installed(directory: Path) -> Iterator[Installation]:
    """Start an installation without Secrets or caBundles. It has two managed and two foreign configurations."""
    with contextlib.ExitStack() as stack:
        cluster = stack.enter_context(ControlPlane(nodes=1, apiserver_flags=audit.flags(directory, USER)))
        rights = shipped.installed_as_shipped(cluster, shipped.RIGHTS, shipped.CERTIFICATES, shipped.CONFINEMENT)
        mount = stack.enter_context(mounted(cluster, shipped.NAMESPACE, TLS, directory / "mount"))
        (directory / "webhook").mkdir()
        server = stack.enter_context(WebhookServer(directory / "webhook", files=CertificateFiles(mount.directory)))
        for name in (NAME, FOREIGN):
            mutating = registration(server.url, b"", name=name, namespaces=() if name == NAME else ("nowhere",))
            mutating["metadata"]["labels"][LABEL] = MANAGED if name == NAME else "by-hand"
            cluster.apply(json.dumps(mutating))
            cluster.apply(json.dumps(validating_configuration(name == NAME, name)))
        yield Installation(cluster, rights.kubeconfig(), directory, server, mount, rights.roles)
