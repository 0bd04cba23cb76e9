"""Mount a Secret as a kubelet does: in a directory that switches atomically to each new version.

Every file is a symlink into `..data`, which is a symlink that is replaced in one step. So a reader never sees files of
two versions side by side.
"""

import base64
import contextlib
import sys
from collections.abc import Iterator
from pathlib import Path

from testbed.controlplane.client import Cluster
from testbed.controlplane.documents import Document
from testbed.kubelet.api import KubeletClient
from webhook.common.kube.informer import Informer
from webhook.common.runtime.log import Log

Files = dict[str, bytes]


class Mount:
    """A directory with the files of a Secret. `versions` lists the contents that it has had, oldest first."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.versions: list[Files] = []
        directory.mkdir()

    def show(self, data: Files) -> None:
        """Switch the directory to this content."""
        self.versions.append(data)
        version = self.directory / f"..{len(self.versions)}"
        version.mkdir()
        for name, content in data.items():
            (version / name).write_bytes(content)
            link = self.directory / name
            if not link.is_symlink():
                link.symlink_to(f"..data/{name}")
        next_link = self.directory / "..data_tmp"
        next_link.symlink_to(version.name)
        next_link.replace(self.directory / "..data")


def _files(secret: Document) -> Files:
    return {key: base64.b64decode(value) for key, value in (secret.get("data") or {}).items()}


@contextlib.contextmanager
def mounted(cluster: Cluster, namespace: str, name: str, directory: Path) -> Iterator[Mount]:
    """Let a new directory follow a Secret. It keeps its files while the Secret does not exist."""
    mount = Mount(directory)

    def update(_old: Files | None, files: Files | None) -> None:
        if files is not None:
            mount.show(files)

    path, log = f"/api/v1/namespaces/{namespace}/secrets", Log("error", sys.stderr.buffer)
    with contextlib.closing(KubeletClient.of(cluster.access)) as client:
        informer = Informer(client, path, _files, update, name="mount", fields=f"metadata.name={name}", log=log)
        informer.start()
        try:
            yield mount
        finally:
            informer.stop()
