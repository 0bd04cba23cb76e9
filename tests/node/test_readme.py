"""The README shows the real output of its steps. `make test-services` also runs those that need a Supervisor."""

from pathlib import Path

from testbed.controlplane.client import Cluster
from testbed.image import product
from testbed.manual.documented import run as run_documented
from testbed.manual.reader import Reader
from testbed.node import standin
from testbed.node.installation import NAMESPACE

NEEDS_MORE = ("make ", "pipx ", " rollout status ", "habitat-webhook status", " wget ")


def test_readme_shows_what_its_commands_print(cluster: Cluster, tmp_path: Path) -> None:
    images = {
        "registry.example.com/habitat-webhook": product.image_name(),
        "registry.example.com/acme/web:1.4.0-20260101000000": standin.image_name(),
    }
    reader = Reader(cluster, tmp_path, images)
    try:
        differences = reader.replay("../README.md", lambda line: None if any(w in line for w in NEEDS_MORE) else line)
    finally:
        run_documented(cluster, "upgrade-uninstall.md", "Uninstall with kubectl")
        cluster.kubectl("delete", "namespace", "shop", NAMESPACE, "--ignore-not-found")
    assert differences == []
