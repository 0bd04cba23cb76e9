"""Run the command line of habitat-webhook, and install its chart."""

import json
import os
import subprocess
import sys
import threading
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path

from testbed import ROOT
from testbed.controlplane.cache import content_key, make_once
from testbed.controlplane.client import Cluster
from testbed.image.product import cached_image, content_tag
from testbed.installation.chart import NAMESPACE, RELEASE, helm, run_helm
from testbed.node.installation import DEPLOYMENTS, Installation
from testbed.releases import commit_of
from testbed.servers.builder import FakeBuilder
from testbed.services.packages import Packages
from testbed.services.registry import Registry

COMMAND_SECONDS = 300


def tree_of(release: str) -> Path:
    """Return a cached copy of a release, or of any commit of this repository."""

    def git(*arguments: str) -> bytes:
        return subprocess.run(["git", *arguments], cwd=ROOT, stdout=subprocess.PIPE, check=True).stdout

    name = (
        git("rev-parse", "--short=8", "--verify", "--end-of-options", f"{commit_of(release)}^{{commit}}")
        .decode()
        .strip()
    )

    def extract(folder: Path) -> None:
        subprocess.run(["tar", "-xC", folder], input=git("archive", name), check=True)

    return make_once(f"tree-{name}", extract, label=f"extracting {name}")


@dataclass
class Product:
    """The source tree under test, the servers that it needs, and the packages of one Supervisor."""

    cluster: Cluster
    registry: Registry
    builder: FakeBuilder
    packages: Packages
    tree: Path = ROOT
    variables: Mapping[str, str] = field(default_factory=dict)
    """Additional variables for the command line."""
    _manifests: dict[tuple[object, ...], str] = field(default_factory=dict)
    _building: threading.Lock = field(default_factory=threading.Lock)

    def attempt(self, *arguments: str, tree: Path | None = None, stdin: str = "") -> subprocess.CompletedProcess[str]:
        """Run the command line of the tree under test, or of another."""
        environment = os.environ | {"KUBECONFIG": str(self.cluster.kubeconfig), "HAB_BLDR_URL": self.builder.url}
        environment |= self.variables
        environment.pop("HAB_AUTH_TOKEN", None)
        command = [sys.executable, "-m", "webhook", *arguments]
        tree = tree or self.tree
        return subprocess.run(
            command, input=stdin, capture_output=True, text=True, cwd=tree, env=environment, timeout=COMMAND_SECONDS
        )

    def run(self, *arguments: str, tree: Path | None = None, stdin: str = "") -> str:
        """Run a command that must succeed, and return its standard output."""
        result = self.attempt(*arguments, tree=tree, stdin=stdin)
        assert result.returncode == 0, f"habitat-webhook {arguments[0]} failed: {result.stderr}{result.stdout}"
        return result.stdout

    def manifests(self, *arguments: str, tree: Path | None = None) -> str:
        """Return what `new` prints. The command runs once for all groups that use the same arguments."""
        key = (*arguments, tree)
        with self._building:
            if key not in self._manifests:
                self._manifests[key] = self.run("new", *arguments, tree=tree)
        return self._manifests[key]

    def image(self, ident: str) -> str:
        """Return the image of a package. It is rebuilt when the packages or the code that builds images change."""
        package, version, release = ident.rsplit("/", 2)
        prefix = content_key(
            [self.packages.folder.name], sorted((ROOT / "webhook" / "packages" / "images").rglob("*.py"))
        )
        with self._building:
            if not self.registry.has(f"{prefix}/{package}", f"{version}-{release}"):
                source = (f"--from={self.packages.folder}", f"--supervisor={self.packages.generation}")
                self.run("image", ident, *source, f"--push={self.registry.host}/{prefix}", tree=ROOT)
        return f"{self.registry.host}/{prefix}/{package}:{version}-{release}"

    def revision(self) -> int | None:
        """Return the revision of the Helm release, or None if it is not installed."""
        result = run_helm(
            "status", RELEASE, f"--namespace={NAMESPACE}", "-o", "json", kubeconfig=self.cluster.kubeconfig
        )
        return None if result.returncode else int(json.loads(result.stdout)["version"])

    def install(self, tree: Path | None = None, *arguments: str) -> None:
        """Install a source tree, or upgrade to it, with more `arguments` of Helm. Unchanged pods keep running."""
        tree = tree or self.tree
        image = cached_image(tree)
        tag = content_tag(image)
        repository = self.registry.push_product(image)
        if self.revision():
            installed = json.loads(self._helm("get", "values", RELEASE, "-o", "json"))["image"]
            # The registry may have another port than before, and the node still has the image under its earlier name.
            repository = installed["repository"] if installed["tag"] == tag else repository
        values = f"--set-string=image.repository={repository},image.tag={tag}"
        self._helm(
            "upgrade", "--install", RELEASE, str(tree / "deploy" / "chart"), "--create-namespace", values, *arguments
        )
        self.wait_until_running()

    def set_values(self, values: str) -> None:
        """Change values of the installation, given in the syntax of `helm --set`."""
        self._helm("upgrade", RELEASE, str(self.tree / "deploy" / "chart"), "--reuse-values", f"--set={values}")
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

        def replaced() -> bool:
            pods = installation.pods("admission") | installation.pods("controller")
            terminating = any("deletionTimestamp" in pod["metadata"] for pod in pods.values())
            return not terminating and self.lease_holder().startswith(tuple(pods))

        self.cluster.wait("the new pods of the installation to take over", replaced, seconds=120)

    def lease_holder(self) -> str:
        """Return the identity of the active controller, which starts with the name of its pod."""
        lease = f"/apis/coordination.k8s.io/v1/namespaces/{NAMESPACE}/leases/{DEPLOYMENTS['controller']}"
        return str(self.cluster.administer("GET", lease)["spec"].get("holderIdentity") or "")

    def _helm(self, *arguments: str) -> str:
        return helm(*arguments, f"--namespace={NAMESPACE}", kubeconfig=self.cluster.kubeconfig)
