"""A workload that a release's `new` has printed, and that its user has changed, survives the same line of today."""

import json
import tomllib
from base64 import b64decode
from dataclasses import dataclass

import pytest
import rtoml

from testbed.compatibility.workloads import LINES, builder_for_lines
from testbed.controlplane.client import LAST_APPLIED
from testbed.controlplane.documents import parse
from testbed.processes.command_line import run
from testbed.servers.apiserver import FakeApiServer, fake_api_server
from tests.packages.generator.test_new_existing import secret
from tests.stored import load_archives

PRINTED = {
    (release, name): manifest
    for release, manifests in load_archives("workloads").items()
    for name, manifest in manifests.items()
}
OWN = {"timeout": 300, "requirepass": "own", "masterauth": "own"}


@dataclass
class Owner:
    """Applies a manifest by replacing its objects, so any field that `new` leaves out is lost.

    tests/apiserver/test_new_running.py has the merges of kubectl, and the defaults of a real API server.
    """

    api: FakeApiServer
    name: str
    builder_url: str

    def create(self, kind, name, content):
        metadata = content.get("metadata", {}) | {"name": name, "namespace": "shop"}
        resource = "networkpolicies" if kind == "NetworkPolicy" else f"{kind.lower()}s"
        self.api.put(resource, f"shop/{name}", content | {"metadata": metadata})

    def apply(self, manifest):
        for document in parse(manifest):
            applied = {LAST_APPLIED: json.dumps(document)}
            document["metadata"].setdefault("annotations", {}).update(applied)
            if values := document.pop("stringData", None):
                document.update(secret(values, document.get("type", "Opaque")))
            self.create(document["kind"], document["metadata"]["name"], document)

    def new(self):
        connection = ("-n", "shop", "--kubeconfig", self.api.kubeconfig)
        result = run("new", *LINES[self.name], *connection, HAB_BLDR_URL=self.builder_url, NO_PROXY="*")
        assert result.exit_code == 0, result.stderr
        self.apply(result.stdout)
        return result.stderr

    @property
    def template(self):
        workloads = self.api.objects["deployments" if self.name == "web" else "statefulsets"]
        return workloads[f"shop/{self.name}"]["spec"]["template"]

    def option(self, name):
        return self.template["metadata"]["annotations"].get(f"habitat.sh/{name}", "")

    def annotate(self, options):
        metadata = self.template["metadata"]
        annotations = metadata["annotations"] | {f"habitat.sh/{name}": value for name, value in options.items()}
        metadata["annotations"] = {key: value for key, value in annotations.items() if value is not None}

    def secrets(self):
        return {
            stored["metadata"]["name"]: {key: b64decode(value).decode() for key, value in stored["data"].items()}
            for stored in self.api.objects["secrets"].values()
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
    owner.create("Secret", "own", secret({"user.toml": rtoml.dumps(OWN)}))
    owner.annotate({"config-secret": "own"})


def own_config_map(owner):
    owner.create("ConfigMap", "own", {"data": {"user.toml": rtoml.dumps(OWN)}})
    owner.annotate({"config-map": "own", "config-secret": None})


def added_settings(owner):
    owner.annotate({"config": rtoml.dumps(OWN) + owner.option("config")})


def replaced_settings(owner):
    owner.annotate({"config": 'protected-mode = "no"\nworkers = 8'})


def edited_secret(owner):
    [(name, values)] = owner.secrets().items()
    edited = {"password": "own", "user.toml": f"# Ours.\n{rtoml.dumps(OWN)}"}
    owner.api.objects["secrets"][f"shop/{name}"]["data"] = secret({key: edited[key] for key in values})["data"]


CASES = [
    pytest.param(release, name, change, id=f"{release}-{name}-{change.__name__}")
    for release, name in [*PRINTED, *(("today", name) for name in LINES)]
    for change in (nothing, own_secret, own_config_map, added_settings, replaced_settings, edited_secret)
    if (change is added_settings if name == "web" else change is not edited_secret)
    or "kind: Secret" in PRINTED.get((release, name), "")
]


@pytest.fixture(scope="module")
def builder_url():
    with builder_for_lines() as builder:
        yield builder.url


@pytest.fixture
def owner(name, builder_url, tmp_path):
    with fake_api_server(tmp_path) as api:
        yield Owner(api, name, builder_url)


@pytest.mark.parametrize(("release", "name", "change"), CASES)
def test_same_line_keeps_what_is_in_force(owner, release, name, change):
    if release == "today":
        owner.new()
    else:
        owner.apply(PRINTED[release, name])
    change(owner)
    before = owner.in_force()
    # An earlier release's output is not taken for the user's edit.
    assert "the manifest keeps" not in owner.new()
    template = owner.template
    assert owner.in_force() == before
    owner.new()
    assert (owner.template, owner.in_force()) == (template, before)


@pytest.mark.parametrize("name", ["postgresql13"])
def test_new_hooks_arrive_by_a_rollout_and_leave_the_old_ones(owner, name):
    def mounted():
        return next(volume for volume in owner.template["spec"]["volumes"] if "configMap" in volume)["configMap"][
            "name"
        ]

    owner.apply(PRINTED["0.2.0-dev4", name])
    old = owner.api.objects["configmaps"][f"shop/{mounted()}"]
    owner.new()
    assert mounted() != old["metadata"]["name"]
    assert old in owner.api.objects["configmaps"].values()


@pytest.mark.parametrize("name", ["postgresql13"])
def test_stored_password_stays(owner, name):
    owner.apply(PRINTED["0.2.0-dev4", name])
    owner.new()
    assert owner.secrets() == {
        "postgresql13-passwords": {"password": "eaf4aaec3eec8184cae40c0452aa4d015c80316d7b4d4fdc"}
    }
