"""Run the command line of habitat-webhook, and install its chart."""

from __future__ import annotations

import json
import os
import subprocess
import sys
import threading
from dataclasses import dataclass, field
from pathlib import Path

from testbed import ROOT
from testbed.controlplane.cache import content_key, make_once
from testbed.controlplane.client import Cluster
from testbed.image.product import cached_image, content_tag
from testbed.installation.chart import NAMESPACE, RELEASE, helm, run_helm
from testbed.node.installation import DEPLOYMENTS, Installation
from testbed.servers.builder import FakeBuilder
from testbed.services.packages import Packages
from testbed.services.registry import Registry

PREVIOUS_COMMIT = "d957f710"
"""The commit from which the upgrade is tested."""
COMMAND_SECONDS = 300


def previous_tree() -> Path:
    """Return a cached copy of PREVIOUS_COMMIT."""

    def extract(folder: Path) -> None:
        archive = subprocess.run(
            ["git", "archive", PREVIOUS_COMMIT], cwd=ROOT, stdout=subprocess.PIPE, check=True
        ).stdout
        subprocess.run(["tar", "-xC", folder], input=archive, check=True)

    return make_once(f"tree-{PREVIOUS_COMMIT}", extract, label=f"extracting {PREVIOUS_COMMIT}")


@dataclass
class Product:
    """The product under test, and the servers that it needs."""

    cluster: Cluster
    registry: Registry
    builder: FakeBuilder
    packages: Packages
    _building: threading.Lock = field(default_factory=threading.Lock)

    def attempt(self, *arguments: str, tree: Path = ROOT, stdin: str = "") -> subprocess.CompletedProcess[str]:
        """Run the command line of a source tree."""
        environment = os.environ | {"KUBECONFIG": str(self.cluster.kubeconfig), "HAB_BLDR_URL": self.builder.url}
        environment.pop("HAB_AUTH_TOKEN", None)
        command = [sys.executable, "-m", "webhook", *arguments]
        return subprocess.run(
            command, input=stdin, capture_output=True, text=True, cwd=tree, env=environment, timeout=COMMAND_SECONDS
        )

    def run(self, *arguments: str, tree: Path = ROOT, stdin: str = "") -> str:
        """Run a command that must succeed, and return its standard output."""
        result = self.attempt(*arguments, tree=tree, stdin=stdin)
        assert result.returncode == 0, f"habitat-webhook {arguments[0]} failed: {result.stderr}{result.stdout}"
        return result.stdout

    def image(self, ident: str) -> str:
        """Return the image of a package. It is rebuilt when the packages or the code that builds images change."""
        package, version, release = ident.rsplit("/", 2)
        prefix = content_key([self.packages.folder.name], sorted((ROOT / "webhook" / "images").rglob("*.py")))
        with self._building:
            if not self.registry.has(f"{prefix}/{package}", f"{version}-{release}"):
                source = (f"--from={self.packages.folder}", f"--supervisor={self.packages.generation}")
                self.run("image", ident, *source, f"--push={self.registry.host}/{prefix}")
        return f"{self.registry.host}/{prefix}/{package}:{version}-{release}"

    def revision(self) -> int | None:
        """Return the revision of the Helm release, or None if it is not installed."""
        result = run_helm(
            "status", RELEASE, f"--namespace={NAMESPACE}", "-o", "json", kubeconfig=self.cluster.kubeconfig
        )
        return None if result.returncode else int(json.loads(result.stdout)["version"])

    def install(self, tree: Path = ROOT) -> None:
        """Install a source tree, or upgrade to it. Pods that already run its image are not restarted."""
        image = cached_image(tree)
        tag = content_tag(image)
        repository = self.registry.push_product(image)
        if self.revision():
            installed = json.loads(self._helm("get", "values", RELEASE, "-o", "json"))["image"]
            # The registry has another port in each run, and the node still has the image under its earlier name.
            repository = installed["repository"] if installed["tag"] == tag else repository
        values = f"--set-string=image.repository={repository},image.tag={tag}"
        self._helm("upgrade", "--install", RELEASE, str(tree / "deploy" / "chart"), "--create-namespace", values)
        self.wait_until_running()

    def roll_back(self, revision: int) -> None:
        self._helm("rollback", RELEASE, str(revision))
        self.wait_until_running()

    def uninstall(self) -> None:
        self._helm("uninstall", RELEASE, "--ignore-not-found", "--wait")
        self.cluster.kubectl("delete", "namespace", NAMESPACE, "--ignore-not-found")

    def wait_until_running(self) -> None:
        """Wait until only pods of the installed revision run, and one of its controllers holds the Lease."""
        installation = Installation(self.cluster, 0.0)
        for role in DEPLOYMENTS:
            installation.wait_for_rollout(role)
        lease = f"/apis/coordination.k8s.io/v1/namespaces/{NAMESPACE}/leases/{DEPLOYMENTS['controller']}"

        def replaced() -> bool:
            pods = installation.pods("admission") | installation.pods("controller")
            holder = self.cluster.administer("GET", lease)["spec"].get("holderIdentity") or ""
            terminating = any("deletionTimestamp" in pod["metadata"] for pod in pods.values())
            return not terminating and holder.startswith(tuple(pods))

        self.cluster.wait("the new pods of the installation to take over", replaced, seconds=120)

    def _helm(self, *arguments: str) -> str:
        return helm(*arguments, f"--namespace={NAMESPACE}", kubeconfig=self.cluster.kubeconfig)
