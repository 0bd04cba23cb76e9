"""Extend the installation with nodes whose pods run simulated Supervisors."""

import contextlib
from collections.abc import Iterator
from pathlib import Path

from testbed.installation.manifests import as_text
from testbed.installation.rights import CONFINEMENT, FOLLOW, WATCH_SECRETS, shipped, with_loopback
from testbed.kubelet.api import KubeletClient
from testbed.rings.installation import Installation, installed
from testbed.simulation.nodes import CONTROLLERS_FLAGS, SupervisorNodes

Simulated = tuple[Installation, SupervisorNodes]

_KEEP_POD_HISTORY = ("--watch-cache-sizes=pods#0", "--etcd-compaction-interval=0")
"""Tests replay the changes of pods after minutes, and the watch cache guarantees only the last 75 s."""


@contextlib.contextmanager
def simulated(directory: Path) -> Iterator[Simulated]:
    """Start the installation and three simulated nodes. `directory` must be empty."""
    with installed(directory, nodes=0, apiserver_flags=_KEEP_POD_HISTORY, controllers_flags=CONTROLLERS_FLAGS) as rings:
        rings.cluster.apply(as_text(with_loopback(shipped(CONFINEMENT))))
        rings.cluster.apply(as_text(shipped(FOLLOW)))
        # As by default, the controller may read only the Secrets that it is granted.
        for document in shipped(WATCH_SECRETS):
            rings.cluster.kubectl("delete", document["kind"], document["metadata"]["name"])
        with SupervisorNodes(KubeletClient.of(rings.cluster.access), 3) as nodes:
            yield rings, nodes
