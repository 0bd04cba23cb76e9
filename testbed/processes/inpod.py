"""Run `habitat-webhook` as in a pod, with the files of a ServiceAccount."""

import sys
from pathlib import Path

from testbed import ROOT
from testbed.controlplane.client import Cluster
from tools.image import dockerfile

MALLOC_ENV = tuple(
    f"{name}={value}"
    for setting in dockerfile.read(ROOT / "Dockerfile").stages[-1].all("ENV")
    for name, value in setting.pairs({}).items()
    if name.startswith("MALLOC_")
)
"""The image's settings for malloc, as arguments of `env`."""


class InPod:
    """The files and variables that a kubelet gives to a pod, and the image's settings for malloc.

    `command` runs the `habitat-webhook` of a source tree in this environment, from any directory.
    """

    def __init__(self, directory: Path, cluster: Cluster, namespace: str, account: str, tree: Path = ROOT) -> None:
        host, _, port = cluster.url.removeprefix("https://").rpartition(":")
        variables = {"KUBERNETES_SERVICE_HOST": host, "KUBERNETES_SERVICE_PORT": port}
        variables["PYTHONPATH"] = str(tree)
        program = (sys.executable, "-P", "-m", "testbed.processes.pod_main", str(directory))
        self.command = ("env", *MALLOC_ENV, *(f"{name}={value}" for name, value in variables.items()), *program)
        directory.mkdir(parents=True)
        (directory / "token").write_text(cluster.token(namespace, account))
        (directory / "namespace").write_text(namespace)
        (directory / "ca.crt").write_bytes(cluster.ca.read_bytes())
