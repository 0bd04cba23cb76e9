"""The certificate reconciler on the stand-in API server, with a fake clock and a history of what was stored."""

from base64 import b64encode
from collections import UserDict
from collections.abc import Callable, Mapping
from copy import deepcopy
from dataclasses import dataclass, replace
from datetime import timedelta
from types import SimpleNamespace

from cryptography import x509

from certs import authorities as cas
from certs import bundle, leaf
from certs.authorities import Authorities
from certs.rotation import RotationPolicy
from certs.stores import MANAGED_BY, RENEWAL_ANNOTATION, SecretContent, SecretStore
from testbed.servers.apiserver import Call, FakeApiServer
from tests.certs.factories import NOW, POLICY
from tests.common.kube.conftest import CapturedLog
from webhook.common.kube import webhook_configurations
from webhook.common.kube.webhook_configurations import KINDS, LABEL, MANAGED, Configuration, WebhookConfigurations
from webhook.common.runtime.metrics import MetricsRegistry
from webhook.controller.certificates.metrics import CertificateMetrics
from webhook.controller.certificates.reconciler import CertificateReconciler

CA, TLS = "habitat/ca", "habitat/tls"


@dataclass(frozen=True, slots=True)
class ConfigurationVersion:
    """A version of a configuration. `since` is its monotonic time, and `ours` says whether a reconciler wrote it."""

    configuration: Configuration
    since: float
    ours: bool


@dataclass(frozen=True, slots=True)
class ServedLeaf:
    """A leaf that was stored at the monotonic time `stored_at`. It is `late` if no valid leaf preceded it."""

    certificate: x509.Certificate
    stored_at: float
    late: bool


class Secrets(UserDict):
    """The stand-in's Secrets as SecretContent. Access to them is not an API call."""

    def __init__(self, api: FakeApiServer) -> None:
        self.api, self.data = api, api.objects["secrets"]

    def __getitem__(self, name: str) -> SecretContent:
        return SecretStore(SimpleNamespace(get=lambda *_, **__: self.data[name]), *name.split("/"), "").read()

    def __setitem__(self, name: str, content: SecretContent) -> None:
        labels, annotations = dict([MANAGED_BY] * content.ours), dict([(RENEWAL_ANNOTATION, "now")] * content.requested)
        data = {key: b64encode(value).decode() for key, value in content.data.items()}
        self.api.put("secrets", name, {"metadata": {"labels": labels, "annotations": annotations}, "data": data})


class FakeCluster:
    """A clock, and what has happened in `api`. Tests interfere with a reconciler in `api.on_call`.

    `history` has all versions of each configuration, and the last one is current. `served` has every leaf that was
    stored, and `backups` every content of the CA's Secret.
    """

    def __init__(self) -> None:
        self.api, self.now, self.elapsed = FakeApiServer(), NOW, 0.0
        self.api.on_write = self._on_write
        self.client, self.secrets = self.api.client(), Secrets(self.api)
        self.served: list[ServedLeaf] = []
        self.backups: list[SecretContent] = []
        self.history: dict[str, list[ConfigurationVersion]] = {}

    def advance(self, seconds: float, *, jump: timedelta = timedelta(0)) -> None:
        self.elapsed += seconds
        self.now += timedelta(seconds=seconds) + jump

    def _on_write(self, call: Call) -> None:
        if call.resource == "secrets":
            self._record_secret(call.key)
        elif call.resource in KINDS.values():
            self._record_configuration(self.api.objects[call.resource][call.key], ours=True)

    def _record_configuration(self, raw: dict, *, ours: bool) -> None:
        stored = webhook_configurations._parse_configuration(raw["kind"], raw)
        self.history.setdefault(stored.name, []).append(ConfigurationVersion(stored, self.elapsed, ours))

    def register(self, name: str, *entries: str, kind: str = "MutatingWebhookConfiguration") -> None:
        webhooks = [{"name": entry, "clientConfig": {}} for entry in entries]
        raw = {"kind": kind, "metadata": {"name": name, "labels": {LABEL: MANAGED}}, "webhooks": webhooks}
        self._record_configuration(self.api.put(KINDS[kind], f"/{name}", raw), ours=False)

    def unregister_all(self) -> None:
        for configurations in (self.history, *(self.api.objects[resource] for resource in KINDS.values())):
            configurations.clear()

    def set_bundle(self, name: str, index: int, text: bytes = b"") -> None:
        """Overwrite one caBundle, as a user would."""
        resource = KINDS[self.configuration(name).kind]
        raw = deepcopy(self.api.objects[resource][f"/{name}"])
        raw["webhooks"][index]["clientConfig"]["caBundle"] = b64encode(text).decode()
        self._record_configuration(self.api.put(resource, f"/{name}", raw), ours=False)

    def configuration(self, name: str) -> Configuration:
        return self.history[name][-1].configuration

    def configurations(self) -> list[Configuration]:
        return [self.configuration(name) for name in self.history]

    def bundles(self) -> list[bytes]:
        return [entry.bundle for c in self.configurations() for entry in c.entries]

    def authorities(self) -> Authorities:
        return cas.decode(self.secrets[CA].data)

    def leaf(self) -> leaf.Leaf:
        return leaf.decode(self.secrets[TLS].data)

    def request_renewal(self, name: str) -> None:
        """Request a new CA, or a new leaf."""
        self.put(name, replace(self.secrets[name], requested=True))

    def damage(self, name: str, data: Mapping[str, bytes]) -> None:
        """Replace some values of a Secret."""
        self.secrets[name] = replace(self.secrets[name], data={**self.secrets[name].data, **data})

    def put(self, name: str, content: SecretContent) -> None:
        self.secrets[name] = content
        self._record_secret(name)

    def _record_secret(self, name: str) -> None:
        if name == CA:
            self.backups.append(self.secrets[CA])
        if name == TLS:
            certificate = self.leaf().certificate
            before = self.served[-1] if self.served else None
            if before is None or certificate != before.certificate:
                late = before is None or self.now >= before.certificate.not_valid_after_utc
                self.served.append(ServedLeaf(certificate, self.elapsed, late))

    def is_consistent(self) -> bool:
        """Return whether every webhook has the desired bundle, and that bundle verifies the leaf."""
        authorities = self.authorities()
        trusted = bundle.verifies(self.leaf().certificate, authorities.certificates, self.now)
        return trusted and set(self.bundles()) <= {authorities.bundle()}

    def trusts(self, certificate: x509.Certificate, entry: int = 0) -> bool:
        return bundle.verifies(certificate, bundle.parse(self.bundles()[entry]), self.now)


class LaggingConfigurations(WebhookConfigurations):
    """Takes its cache from the history instead of informers. `late` returns how many versions the cache lags behind."""

    def __init__(self, fake_cluster: FakeCluster, late: Callable[[], int] = lambda: 0) -> None:
        self._client, self.informers, self.cluster, self.late = fake_cluster.client, [], fake_cluster, late
        self._cached_index: dict[str, int] = {}  # A watch never goes back to an older version.

    def cached(self) -> list[Configuration]:
        configurations = []
        for name, history in self.cluster.history.items():
            newest = len(history) - 1
            self._cached_index[name] = max(self._cached_index.get(name, 0), newest - self.late())
            configurations.append(history[self._cached_index[name]].configuration)
        return configurations


class ReconcilerHarness:
    """A reconciler with its captured Events, metrics and log."""

    def __init__(
        self, fake_cluster: FakeCluster, *, policy: RotationPolicy = POLICY, late: Callable[[], int] = lambda: 0
    ) -> None:
        self.configurations_client = LaggingConfigurations(fake_cluster, late)
        self.events: list[tuple[str, str, str]] = []  # The name of the object, the reason and the note.
        self.leading = True
        self.registry = MetricsRegistry()
        self.log = CapturedLog()
        self.reconciler = CertificateReconciler(
            SecretStore(fake_cluster.client, *CA.split("/"), "Opaque"),
            SecretStore(fake_cluster.client, *TLS.split("/"), "kubernetes.io/tls"),
            self.configurations_client,
            policy,
            now=lambda: fake_cluster.now,
            monotonic=lambda: fake_cluster.elapsed,
            is_leader=lambda: self.leading,
            record_event=lambda regarding, kind, note: self.events.append((regarding["name"], kind.code, note)),
            metrics=CertificateMetrics(self.registry),
            log=self.log,
        )
        self.reconcile = self.reconciler.reconcile

    @property
    def text(self) -> str:
        """The whole log."""
        return self.log.buffer.getvalue().decode()

    def reasons(self) -> list[str]:
        return [reason for _, reason, _ in self.events]

    def metric(self, name: str, **labels: str) -> float | None:
        return self.registry.registry.get_sample_value(f"habitat_webhook_{name}", labels)


def cluster_with_webhooks() -> FakeCluster:
    """Return a cluster with three webhooks in two configurations."""
    fake_cluster = FakeCluster()
    fake_cluster.register("mutating", "inject", "optin")
    fake_cluster.register("validating", "check", kind="ValidatingWebhookConfiguration")
    return fake_cluster


def reconcile_for(fake_cluster: FakeCluster, harness: ReconcilerHarness, *, seconds: float = 90) -> None:
    """Reconcile every ten seconds of the fake clock, for the given time."""
    for _ in range(int(seconds / 10)):
        harness.reconcile()
        fake_cluster.advance(10)
