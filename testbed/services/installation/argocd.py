"""Run the real application controller and repo server of Argo CD beside a cluster, with a Git repository in a folder.

The program `argocd` takes its role from ARGOCD_BINARY_NAME (argoproj/argo-cd, cmd/main.go). Its CRDs are replaced with
ones that accept every field.
"""

import contextlib
import json
import os
import subprocess
import threading
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from testbed.controlplane.client import Cluster
from testbed.controlplane.ports import ReservedPort
from testbed.controlplane.processes import Process
from testbed.controlplane.programs import ensure_program
from testbed.installation.manifests import Document

NAMESPACE = "argocd"
API = "argoproj.io/v1alpha1"
SERVER = "https://kubernetes.default.svc"


def _definition(kind: str) -> Document:
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    spec = {"group": "argoproj.io", "scope": "Namespaced", "names": {"kind": kind, "plural": f"{kind.lower()}s"}}
    spec["versions"] = [{"name": "v1alpha1", "served": True, "storage": True, "schema": schema}]
    metadata = {"name": f"{kind.lower()}s.argoproj.io"}
    return {
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": "CustomResourceDefinition",
        "metadata": metadata,
        "spec": spec,
    }


def _object(api: str, kind: str, name: str, **fields: object) -> Document:
    metadata = {"name": name, "namespace": NAMESPACE, "labels": {"app.kubernetes.io/part-of": "argocd"}}
    return {"apiVersion": api, "kind": kind, "metadata": metadata, **fields}


@dataclass(frozen=True)
class ArgoCD:
    cluster: Cluster
    repository: Path

    @property
    def url(self) -> str:
        return f"file://{self.repository}"

    def git(self, *arguments: str) -> None:
        identity = ("-c", "user.name=testbed", "-c", "user.email=testbed@example.com")
        subprocess.run(["git", *identity, *arguments], cwd=self.repository, check=True, capture_output=True)

    def commit(self) -> None:
        self.git("add", "--all")
        self.git("commit", "--message=change")
        self.refresh()

    def refresh(self) -> None:
        """Make all Applications read the repository, as a Git server's webhook would."""
        refresh = "argocd.argoproj.io/refresh=normal"
        self.cluster.kubectl("annotate", "applications.argoproj.io", "--all", refresh, "--overwrite", "-n", NAMESPACE)

    def application(self, name: str, path: str, namespace: str, *options: str) -> Document:
        """Return an Application that syncs a folder of the repository, with selfHeal."""
        spec = {"project": "default", "source": {"repoURL": self.url, "path": path}}
        spec["destination"] = {"server": SERVER, "namespace": namespace}
        spec["syncPolicy"] = {"automated": {"prune": True, "selfHeal": True}, "syncOptions": list(options)}
        return _object(API, "Application", name, spec=spec)

    def states(self) -> dict[str, tuple[str, str]]:
        """Return the sync status and the health of each Application."""
        statuses = {
            item["metadata"]["name"]: item.get("status", {})
            for item in self.cluster.get("applications.argoproj.io", "-n", NAMESPACE)["items"]
        }
        return {n: (s.get("sync", {}).get("status"), s.get("health", {}).get("status")) for n, s in statuses.items()}


def _free_port() -> int:
    port = ReservedPort()
    port.release()
    return port.number


@contextlib.contextmanager
def running_argocd(cluster: Cluster, folder: Path) -> Iterator[ArgoCD]:
    """Start Argo CD in the calling thread's network, which must be the cluster's own. `folder` gets its logs."""
    argo = ArgoCD(cluster, folder / "repository")
    argo.repository.mkdir(parents=True)
    argo.git("init")
    redis, repo_server = f"127.0.0.1:{_free_port()}", _free_port()
    environment = os.environ | {"KUBECONFIG": str(cluster.kubeconfig), "ARGOCD_FAKE_IN_CLUSTER": "true"}
    environment |= {"PATH": f"{ensure_program('helm').parent}:{os.environ['PATH']}", "ARGOCD_GPG_ENABLED": "false"}
    environment |= {"HOME": str(folder), "TMPDIR": str(folder), "ARGOCD_PLUGINSOCKFILEPATH": str(folder)}
    program, network = str(ensure_program("argocd")), f"/proc/{os.getpid()}/task/{threading.get_native_id()}/ns/net"
    commands = {
        "redis": ["redis-server", "--bind", "127.0.0.1", "--port", redis.partition(":")[2], "--save", ""],
        "argocd-repo-server": [program, "--address=127.0.0.1", f"--port={repo_server}", f"--redis={redis}"],
        "argocd-application-controller": [program, f"--repo-server=127.0.0.1:{repo_server}", f"--redis={redis}"],
    }
    commands["argocd-repo-server"] += ["--metrics-address=127.0.0.1", f"--metrics-port={_free_port()}"]
    commands["argocd-application-controller"] += [f"--namespace={NAMESPACE}", f"--metrics-port={_free_port()}"]
    anything = [{"group": "*", "kind": "*"}]
    project = {"sourceRepos": ["*"], "destinations": [{"server": "*", "namespace": "*"}]}
    with contextlib.ExitStack() as cleanup:
        cleanup.enter_context(cluster.temporary(_definition("Application"), _definition("AppProject")))
        cluster.kubectl("create", "namespace", NAMESPACE)
        cleanup.callback(cluster.kubectl, "delete", "namespace", NAMESPACE)
        cluster.kubectl("wait", "--for=condition=Established", "customresourcedefinitions", "--all")
        settings = (
            _object("v1", "ConfigMap", "argocd-cm"),
            _object("v1", "Secret", "argocd-secret", stringData={"server.secretkey": "testbed"}),
            _object(API, "AppProject", "default", spec=project | {"clusterResourceWhitelist": anything}),
        )
        cluster.kubectl("apply", "-f", "-", input="\n".join(map(json.dumps, settings)))
        for name, command in commands.items():
            variables = environment | {"ARGOCD_BINARY_NAME": name}
            process = Process(name, ["nsenter", f"--net={network}", *command], directory=folder, environment=variables)
            process.start()
            cleanup.callback(process.stop)
        yield argo
