"""Test the examples that use kustomize: annotations that follow new names, and the component `hardened`."""

import shutil
import subprocess
from pathlib import Path

import pytest
import yaml

from testbed.controlplane.client import Cluster
from testbed.installation.manifests import DEPLOY, as_text, parse
from testbed.processes.admission import dry_run
from webhook.inject.annotations import kinds
from webhook.inject.annotations.options import REGISTRY

EXAMPLE = DEPLOY / "examples" / "kustomize"
KINDS = {"config-map": "ConfigMap", "data-claim": "PersistentVolumeClaim"}
"""The kind of object that each annotation names, unless it is a Secret."""


def build(programs: dict[str, Path], folder: Path) -> tuple[dict[str, str], set[str]]:
    """Return the annotations of the Deployment's pods, and the names of the other objects."""
    result = subprocess.run([programs["kubectl"], "kustomize", folder], capture_output=True, text=True, check=True)
    [deployment] = (item for item in parse(result.stdout) if item["kind"] == "Deployment")
    names = {item["metadata"]["name"] for item in parse(result.stdout) if item["kind"] != "Deployment"}
    return deployment["spec"]["template"]["metadata"]["annotations"], names


def test_annotation_gets_the_prefix_and_the_hash(programs: dict[str, Path]) -> None:
    annotations, [name] = build(programs, EXAMPLE)
    assert name.startswith("staging-redis-")
    assert annotations["habitat.sh/config-map"] == name


def test_every_annotation_that_names_an_object_follows_it(programs: dict[str, Path], tmp_path: Path) -> None:
    options = [option for option in REGISTRY if option.kind in (kinds.OBJECT, kinds.RING_KEY)]
    folder = shutil.copytree(EXAMPLE, tmp_path / "example")
    deployment = yaml.safe_load((folder / "deployment.yaml").read_text())
    deployment["spec"]["template"]["metadata"]["annotations"] = {option.key: option.name for option in options}
    objects = [{"apiVersion": "v1", "kind": KINDS.get(o.name, "Secret"), "metadata": {"name": o.name}} for o in options]
    (folder / "deployment.yaml").write_text(as_text([deployment, *objects]))
    assert build(programs, folder)[0] == {option.key: f"staging-{option.name}" for option in options}


@pytest.mark.parametrize("kept", ["", "queue:rabbitmq.default, db:service/postgresql.data, "])
def test_binds_follow_the_names_of_their_services(programs: dict[str, Path], tmp_path: Path, kept: str) -> None:
    folder = shutil.copytree(DEPLOY / "examples" / "kustomize-binds", tmp_path / "example")
    manifest = folder / "shop.yaml"
    manifest.write_text(manifest.read_text().replace("habitat.sh/bind: ", f"habitat.sh/bind: {kept}"))
    annotations, names = build(programs, folder)
    assert names == {"staging-sessions", "staging-api"}
    assert (
        annotations["habitat.sh/bind"] == f"{kept}sessions:service/staging-sessions, backend:service/staging-api:http"
    )
    assert annotations["habitat.sh/ring"] == "staging"


def test_component_makes_every_example_meet_pod_security(
    programs: dict[str, Path], cluster: Cluster, tmp_path: Path
) -> None:
    paths = [
        path for folder in ("", "orders", "from-compose") for path in (DEPLOY / "examples" / folder).glob("*.yaml")
    ]
    documents = (item for path in paths for item in parse(path.read_text()))
    workloads = [item for item in documents if item.get("kind") in ("Deployment", "StatefulSet")]
    renamed = [item | {"metadata": {"name": f"example-{number}"}} for number, item in enumerate(workloads)]
    shutil.copytree(DEPLOY / "examples" / "hardened", tmp_path / "hardened")
    (tmp_path / "workloads.yaml").write_text(as_text(renamed))
    (tmp_path / "kustomization.yaml").write_text("resources: [workloads.yaml]\ncomponents: [hardened]\n")
    hardened = parse(subprocess.check_output([programs["kubectl"], "kustomize", tmp_path], text=True))
    assert len(hardened) == len(workloads)
    with cluster.namespace(labels={"pod-security.kubernetes.io/enforce": "restricted"}) as namespace:
        for workload in hardened:
            dry_run(
                cluster, namespace, {"metadata": workload["metadata"], "spec": workload["spec"]["template"]["spec"]}
            )
