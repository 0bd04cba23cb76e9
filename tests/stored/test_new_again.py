"""A workload that a release's `new` has printed, and that its user has changed, survives the same line of today."""

import os
import tomllib
from base64 import b64decode
from dataclasses import dataclass

import pytest
import rtoml

from testbed.compatibility.workloads import LINES, builder_for_lines
from testbed.controlplane.client import Cluster
from testbed.controlplane.documents import as_text, parse
from testbed.processes.command_line import run
from tests.stored import load_archives

PRINTED = {
    (release, name): manifest
    for release, manifests in load_archives("workloads").items()
    for name, manifest in manifests.items()
}
OWN = {"timeout": 300, "requirepass": "own", "masterauth": "own"}


@dataclass
class Owner:
    cluster: Cluster
    namespace: str
    name: str
    builder_url: str
    apply_flags: tuple[str, ...] = ("--openapi-patch=false",)

    def kubectl(self, *arguments, **options):
        return self.cluster.kubectl("-n", self.namespace, *arguments, **options)

    def create(self, *documents):
        placed = [
            document | {"metadata": document["metadata"] | {"namespace": self.namespace}} for document in documents
        ]
        self.cluster.apply(as_text(placed))

    def apply(self, manifest):
        self.kubectl("apply", *self.apply_flags, "--validate=false", "-f", "-", input=manifest)

    def new(self, *line):
        connection = ("-n", self.namespace, "--kubeconfig", self.cluster.kubeconfig)
        variables = {"HAB_BLDR_URL": self.builder_url, "NO_PROXY": "*", "SSL_CERT_FILE": os.devnull}
        result = run("new", *(line or LINES[self.name]), *connection, **variables)
        assert result.exit_code == 0, result.stderr
        self.apply(result.stdout)
        return result.stderr

    @property
    def kind(self):
        return "deployment" if self.name == "web" else "statefulset"

    @property
    def template(self):
        return self.cluster.get(self.kind, self.name, "-n", self.namespace)["spec"]["template"]

    def option(self, name):
        return self.template["metadata"]["annotations"].get(f"habitat.sh/{name}", "")

    def annotate(self, options):
        annotations = {f"habitat.sh/{name}": value for name, value in options.items()}
        patch = {"spec": {"template": {"metadata": {"annotations": annotations}}}}
        self.cluster.patch(f"/apis/apps/v1/namespaces/{self.namespace}/{self.kind}s/{self.name}", patch)

    def secrets(self):
        return {
            secret["metadata"]["name"]: {key: b64decode(value).decode() for key, value in secret["data"].items()}
            for secret in self.cluster.get("secrets", "-n", self.namespace)["items"]
        }

    def in_force(self):
        """Return everything that decides about the service's settings, passwords, hooks, and place on a node."""
        spec = self.template["spec"]
        return {
            "config": tomllib.loads(self.option("config")),
            "options": [self.option(name) for name in ("config-secret", "config-map", "gateway-auth", "data-volume")],
            "container": [spec["containers"][0].get(name) for name in ("args", "env", "resources")],
            "mounted": [volume["secret"] for volume in spec.get("volumes", ()) if "secret" in volume],
            "secrets": self.secrets(),
        }


def nothing(owner):
    pass


def own_secret(owner):
    secret = {"metadata": {"name": "own"}, "stringData": {"user.toml": rtoml.dumps(OWN)}}
    owner.cluster.administer("POST", f"/api/v1/namespaces/{owner.namespace}/secrets", secret)
    owner.annotate({"config-secret": "own"})


def own_config_map(owner):
    config_map = {"metadata": {"name": "own"}, "data": {"user.toml": rtoml.dumps(OWN)}}
    owner.cluster.administer("POST", f"/api/v1/namespaces/{owner.namespace}/configmaps", config_map)
    owner.annotate({"config-map": "own", "config-secret": None})


def added_settings(owner):
    owner.annotate({"config": rtoml.dumps(OWN) + owner.option("config")})


def replaced_settings(owner):
    owner.annotate({"config": 'protected-mode = "no"\nworkers = 8'})


def edited_secret(owner):
    [(name, values)] = owner.secrets().items()
    edited = {"password": "own", "user.toml": f"# Ours.\n{rtoml.dumps(OWN)}"}
    patch = {"stringData": {key: edited[key] for key in values}}
    owner.cluster.patch(f"/api/v1/namespaces/{owner.namespace}/secrets/{name}", patch)


CASES = [
    pytest.param(release, name, change, id=f"{release}-{name}-{change.__name__}")
    for release, name in [*PRINTED, *(("today", name) for name in LINES)]
    for change in (nothing, own_secret, own_config_map, added_settings, replaced_settings, edited_secret)
    if (change is added_settings if name == "web" else change is not edited_secret)
    or "kind: Secret" in PRINTED.get((release, name), "")
]


@pytest.fixture
def owner(cluster, name):
    with builder_for_lines() as builder, cluster.namespace() as namespace:
        yield Owner(cluster, namespace, name, builder.url)


@pytest.mark.parametrize(("release", "name", "change"), CASES)
def test_same_line_keeps_what_is_in_force(owner, release, name, change):
    if release == "today":
        owner.new()
    else:
        owner.create(*parse(PRINTED[release, name]))
    change(owner)
    before = owner.in_force()
    # Neither an earlier release's output nor a default of the API server is taken for the user's edit.
    assert "the manifest keeps" not in owner.new()
    template = owner.template
    assert owner.in_force() == before
    owner.new()
    assert (owner.template, owner.in_force()) == (template, before)


@pytest.mark.parametrize("flags", [(), ("--server-side", "--force-conflicts")], ids=["client-side", "server-side"])
@pytest.mark.parametrize("name", ["web"])
def test_changed_line_changes_only_its_own_settings(owner, flags):
    owner.apply_flags = flags
    *line, _ = LINES["web"]
    owner.new(*line, "--config=workers = 4", "--config=debug = true")
    owner.new(*line, "--config=workers = 4")
    added_settings(owner)
    for settings in ({"workers": 4}, {"workers": 5}, {}):
        owner.new(*line, *(f"--config={key} = {value}" for key, value in settings.items()))
        assert tomllib.loads(owner.option("config")) == OWN | settings


@pytest.mark.parametrize("name", ["postgresql13"])
def test_new_hooks_arrive_by_a_rollout_and_leave_the_old_ones(owner, name):
    def mounted():
        return next(volume for volume in owner.template["spec"]["volumes"] if "configMap" in volume)["configMap"][
            "name"
        ]

    owner.apply(PRINTED["0.2.0-dev4", name])
    old = owner.cluster.get("configmap", mounted(), "-n", owner.namespace)
    owner.new()
    assert mounted() != old["metadata"]["name"]
    assert owner.cluster.get("configmap", old["metadata"]["name"], "-n", owner.namespace) == old


@pytest.mark.parametrize(("name", "flags"), [("redis", ()), ("postgresql13", ("--package-hooks",))])
def test_stateful_set_that_was_deleted_without_its_pods_comes_back_the_same(owner, name, flags):
    spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    claim = {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": f"data-{name}-0"}, "spec": spec}
    owner.create(claim)  # Only a group that has data may still have the package's hooks.
    owner.new(*LINES[name], "--assume-new", *flags)
    owner.cluster.wait("a pod", lambda: owner.cluster.get("pods", "-n", owner.namespace)["items"])
    before = owner.template, owner.in_force()
    owner.kubectl("delete", "statefulset", name, "--cascade=orphan")
    owner.new()
    assert (owner.template, owner.in_force()) == before


@pytest.mark.parametrize("name", ["postgresql13"])
def test_stored_password_stays(owner, name):
    owner.create(*parse(PRINTED["0.2.0-dev4", name]))
    owner.new()
    assert owner.secrets() == {
        "postgresql13-passwords": {"password": "eaf4aaec3eec8184cae40c0452aa4d015c80316d7b4d4fdc"}
    }
