"""Each YAML block of the main pages is accepted by the program that it is meant for."""

import json
import re
from pathlib import Path

import pytest

from testbed.controlplane.client import Cluster
from testbed.installation.chart import CHART, template
from testbed.installation.manifests import parse
from testbed.manual.page import DOCS
from testbed.processes.command_line import run
from tests.admission.workloads import SERVICE, with_fields, workload

PAGES = (
    *("../README.md", "data-volumes.md", "redis.md", "rings.md", "configuration.md", "binds.md"),
    *("hardened-pods.md", "leader-packages.md", "move-in.md"),
)
BLOCK = re.compile(r"^ *```yaml\n(.*?)^ *```", re.MULTILINE | re.DOTALL)


def blocks(pages) -> dict[str, str]:
    found = ((Path(page).name, BLOCK.findall((DOCS / page).read_text())) for page in pages)
    return {f"{name}-{number}": text for name, texts in found for number, text in enumerate(texts)}


BLOCKS, OTHER_BLOCKS = blocks(PAGES), blocks(sorted({page.name for page in DOCS.glob("*.md")} - {*PAGES}))
VOLUMES = {"volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]}
HELM_VALUES = parse((CHART / "values.yaml").read_text())[0].keys()


def as_object(document: dict) -> dict:
    """Return a whole object for a block that has only annotations, a pod template, or some fields of one."""
    if "kind" in document:
        return document
    if all(key.startswith("habitat.sh/") for key in document):
        return workload(annotations=SERVICE | document)
    if "metadata" in document:
        containers = [{"image": "i", **container} for container in document["spec"]["containers"]]
        return workload(annotations=SERVICE | document["metadata"]["annotations"], pod={"containers": containers})
    if "spec" in document:  # This is a patch.
        pod = document["spec"]["template"]["spec"]
        containers = [{"image": "i", **container} for container in pod.get("containers", [{"name": "web"}])]
        return workload(annotations=SERVICE, pod=pod | {"containers": containers} | VOLUMES)
    return with_fields(VOLUMES, **document)


@pytest.mark.parametrize("name", OTHER_BLOCKS)
def test_block_of_another_page_is_a_mapping(name: str) -> None:
    assert {type(document) for document in parse(OTHER_BLOCKS[name])} == {dict}


@pytest.mark.parametrize("name", BLOCKS)
def test_block_is_accepted(name: str, cluster: Cluster, tmp_path: Path) -> None:
    documents, file = parse(BLOCKS[name]), tmp_path / "block.yaml"
    file.write_text(BLOCKS[name])
    if documents[0].get("kind") == "Policy":
        assert run("policy", "check", file).exit_code == 0
    elif documents[0].keys() <= HELM_VALUES:
        assert template(f"--values={file}") != template()
    else:
        objects = [as_object(document) for document in documents]
        text = json.dumps(objects).replace('"namespace": "shop"', '"namespace": "default"')
        text = text.replace('"CLAIM"', '"data-files-0"')  # The next command of the page replaces it, too.
        assert cluster.objections(*json.loads(text)) == []
