"""Each YAML block of the main pages is accepted by the program that it is meant for."""

from __future__ import annotations

import json
import re
from pathlib import Path

import pytest

from testbed.controlplane.client import Cluster
from testbed.installation.chart import CHART, template
from testbed.installation.manifests import as_text, parse
from testbed.manual.page import DOCS
from testbed.processes.command_line import run
from tests.admission.workloads import with_fields

PAGES = ("../README.md", "what-is-injected.md", "leaders.md", "rings.md", "configuration.md", "upgrade-uninstall.md")
BLOCK = re.compile(r"^ *```yaml\n(.*?)^ *```", re.MULTILINE | re.DOTALL)
BLOCKS = {
    f"{Path(page).name}-{number}": text
    for page in PAGES
    for number, text in enumerate(BLOCK.findall((DOCS / page).read_text()))
}
HELM_VALUES = parse((CHART / "values.yaml").read_text())[0].keys()


@pytest.mark.parametrize("name", BLOCKS)
def test_block_is_accepted(name: str, cluster: Cluster, tmp_path: Path) -> None:
    documents, file = parse(BLOCKS[name]), tmp_path / "block.yaml"
    file.write_text(BLOCKS[name])
    if documents[0].get("kind") == "Policy":
        assert run("policy", "check", file).exit_code == 0
    elif documents[0].keys() <= HELM_VALUES:
        assert template(f"--values={file}") != template()
    else:
        objects = [document if "kind" in document else with_fields(**document) for document in documents]
        text = as_text(json.loads(json.dumps(objects).replace('"namespace": "shop"', '"namespace": "default"')))
        result = cluster.run_kubectl("create", "--dry-run=server", "--validate=strict", "-f", "-", input=text)
        assert (result.returncode, result.stderr) == (0, "")
