"""Provide `kubectl`, `kubectl habitat` and `habitat-webhook` from this checkout, for the user's shell and the demo."""

import os
import subprocess
import sys
from collections.abc import Sequence

from testbed import ROOT
from testbed.controlplane.client import Cluster

PROGRAM = (sys.executable, "-m", "webhook")
"""Runs `habitat-webhook` if this checkout is on the PYTHONPATH."""

_SCRIPT = f"""\
#!{sys.executable}
import sys

sys.path.insert(0, {str(ROOT)!r})
from webhook.cli.main import main

main()
"""


class Shell:
    """A folder of commands for one cluster. The demo runs its commands from there, exactly as it shows them."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._folder = cluster.access.scratch / "bin"
        self._folder.mkdir()
        (self._folder / "kubectl").symlink_to(cluster.access.kubectl)
        for name in ("kubectl-habitat", "habitat-webhook"):
            (self._folder / name).write_text(_SCRIPT)
            (self._folder / name).chmod(0o755)

    @property
    def export_line(self) -> str:
        """The line that prepares the user's shell."""
        return f"export KUBECONFIG={self._cluster.kubeconfig} PATH={self._folder}:$PATH"

    def run(self, command: Sequence[str], stdin: str = "") -> subprocess.CompletedProcess[str]:
        """Run a command without the user's own settings and caches, and capture its output."""
        environment = {name: value for name, value in os.environ.items() if not name.startswith("HABITAT_WEBHOOK_")}
        environment |= {
            "KUBECONFIG": str(self._cluster.kubeconfig),
            "KUBECACHEDIR": str(self._cluster.access.scratch / "kubectl-cache"),
            "KUBERC": "off",
            "PATH": f"{self._folder}{os.pathsep}{os.environ.get('PATH', '')}",
        }
        return subprocess.run(command, input=stdin, capture_output=True, text=True, env=environment, cwd=ROOT)
