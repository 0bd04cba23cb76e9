"""A real API server accepts the examples, and their comments explain the license."""

from pathlib import Path
from typing import Any

import pytest

from testbed.controlplane.client import Cluster
from testbed.installation.manifests import DEPLOY, parse

EXAMPLES = sorted((DEPLOY / "examples").glob("*.yaml"))
WORKLOADS = ("Deployment", "StatefulSet")


def pod_templates() -> list[Any]:
    return [
        pytest.param(path, d["spec"]["template"], id=f"{path.stem}-{d['metadata']['name']}")
        for path in EXAMPLES
        for d in parse(path.read_text())
        if d["kind"] in WORKLOADS
    ]


def test_examples_are_accepted_without_a_warning(cluster: Cluster, namespace: str) -> None:
    documents = [document for path in EXAMPLES for document in parse(path.read_text())]
    for document in documents:
        if document["kind"] != "Namespace":
            document["metadata"]["namespace"] = namespace
    assert documents
    assert cluster.objections(*documents) == []


@pytest.mark.parametrize(("path", "template"), pod_templates())
def test_example_explains_the_license_it_accepts(path: Path, template: dict[str, Any]) -> None:
    lines = path.read_text().splitlines()
    accepted = [i for i, line in enumerate(lines) if "habitat.sh/license: accept-no-persist" in line]
    assert template["metadata"]["annotations"]["habitat.sh/license"] == "accept-no-persist"
    assert accepted
    assert all("accepts chef's license" in "\n".join(lines[i - 2 : i]).lower() for i in accepted)
