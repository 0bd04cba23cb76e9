"""Start a cluster of three workers, or connect to a cluster whose only node is this machine."""

import base64
import contextlib
import dataclasses
import json
import shutil
from collections.abc import Iterator, Sequence
from pathlib import Path

from testbed.controlplane.client import Cluster, existing_cluster
from testbed.controlplane.pki import Pair
from testbed.controlplane.programs import ensure_program
from testbed.image import product
from testbed.installation import audit
from testbed.installation.rights import ACCOUNT, NAMESPACE, SERVE_ACCOUNT, user_name
from testbed.node.cluster import REGISTRY, running_cluster
from testbed.node.machine import NodeError
from testbed.node.requirements import unmet_requirement
from testbed.services.packages import POSTGRESQL_FOLDER, SUPERVISOR_PROGRAMS
from testbed.services.registry import Registry, running_registry, storage

CLUSTER, WORKERS = "services", 3

_PACKAGES = {
    "redis-server": "redis-server",
    "haproxy": "haproxy",
    "redis-cli": "redis-tools",
    f"{POSTGRESQL_FOLDER}/bin/postgres": f"postgresql-{POSTGRESQL_FOLDER.name}",
    "busybox": "busybox-static",
    "docker-registry": "docker-registry",
    "patchelf": "patchelf",
    "nft": "nftables",
    "nsenter": "util-linux",
}
"""The Debian package of each program."""


def require_tools(supervisors: Sequence[Path], kubeconfig: Path | None) -> None:
    """Raise NodeError if something is missing on this machine."""
    names = SUPERVISOR_PROGRAMS.values()
    if not all((supervisor / name).is_file() for supervisor in supervisors for name in names):
        raise NodeError(f"SUPERVISOR=FOLDER must name a folder that contains {', '.join(names)}")
    if missing := [package for program, package in _PACKAGES.items() if not shutil.which(program)]:
        raise NodeError(f"programs are missing: apt-get install {' '.join(missing)}")
    if reason := product.unmet_requirement() or (None if kubeconfig else unmet_requirement()):
        raise NodeError(reason)


def audit_folder() -> Path:
    """Return the folder in which the cluster's API server logs the requests of the installation."""
    folder = storage().with_name("services-audit")
    folder.mkdir(exist_ok=True)
    return folder


@contextlib.contextmanager
def connected(kubeconfig: Path | None, scratch: Path, *, keep: bool) -> Iterator[tuple[Cluster, Registry]]:
    """Yield the cluster and its registry. Without a kubeconfig, start the cluster and enter its network."""
    if kubeconfig is None:
        flags = audit.flags(audit_folder(), user_name(NAMESPACE, ACCOUNT), user_name(NAMESPACE, SERVE_ACCOUNT))
        audit.log(audit_folder()).write_text("")
        with running_cluster(
            CLUSTER, workers=WORKERS, keep=keep, registry_storage=storage(), apiserver_flags=flags
        ) as cluster:
            yield cluster, Registry(REGISTRY)
    else:
        kubectl = Path(shutil.which("kubectl") or ensure_program("kubectl"))
        with running_registry() as registry:
            yield _with_certificate(existing_cluster(kubeconfig.absolute(), scratch, kubectl=kubectl)), registry


def _with_certificate(cluster: Cluster) -> Cluster:
    """Use the kubeconfig's client certificate directly: polling with kubectl would take the services' CPU time."""
    user = json.loads(cluster.kubectl("config", "view", "--raw", "--minify", "--flatten", "-o", "json"))["users"][0]
    files = []
    for name in ("client-certificate-data", "client-key-data"):
        if name not in user["user"]:
            raise NodeError(f"{cluster.kubeconfig} has no client certificate; use the administrator's kubeconfig")
        files.append(cluster.access.scratch / name)
        files[-1].write_bytes(base64.b64decode(user["user"][name]))
    return Cluster(dataclasses.replace(cluster.access, client=Pair(*files)))
