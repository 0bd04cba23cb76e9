"""Shut a worker down gracefully, as a cloud does with a spot node.

See https://kubernetes.io/docs/concepts/cluster-administration/node-shutdown/#graceful-node-shutdown.
"""

import json
import os
import shutil
import signal
import sys
from dataclasses import dataclass
from pathlib import Path

from testbed.controlplane.client import wait_for
from testbed.node import logind
from testbed.node.machine import NodeError, environment
from testbed.node.nodes import Worker

_SOCKET = "/run/dbus/system_bus_socket"
_BUS = f"""\
<busconfig>
  <listen>unix:path={_SOCKET}</listen>
  <auth>EXTERNAL</auth>
  <policy context="default">
    <allow own="*"/> <allow send_destination="*"/> <allow receive_sender="*"/>
  </policy>
</busconfig>
"""


@dataclass(frozen=True, slots=True)
class GracefulShutdown:
    """The kubelet's shutdownGracePeriod, and its part shutdownGracePeriodCriticalPods."""

    seconds: int
    critical_seconds: int = 0

    def prepare(self, worker: Worker) -> None:
        """Give a worker a system bus in its own /run, and restart its kubelet with these times, until the next boot."""
        if not shutil.which("dbus-daemon", path=environment()["PATH"]):
            raise NodeError("a graceful shutdown needs another program: apt-get install dbus-daemon")
        machine = worker.machine
        (machine.folder / "dbus.conf").write_text(_BUS)
        worker.run("mkdir", "-p", os.path.dirname(_SOCKET))  # noqa: PTH120 -- the path is on the node
        machine.start("dbus-daemon", "--config-file=dbus.conf", "--nofork")
        wait_for("the system bus", Path(f"/proc/{machine.pid}/root{_SOCKET}").exists)
        log = machine.log(Path(sys.executable).name)
        log.write_text("")
        machine.start(sys.executable, "-I", logind.__file__, str(self.seconds))
        wait_for(logind.NAME, lambda: machine.pid_of(logind.NAME), retry_on=(NodeError,))
        times = {"shutdownGracePeriod": self.seconds, "shutdownGracePeriodCriticalPods": self.critical_seconds}
        config = json.loads((machine.folder / "kubelet.json").read_text())
        config |= {name: f"{seconds}s" for name, seconds in times.items()}
        (machine.folder / "kubelet-shutdown.json").write_text(json.dumps(config))
        worker.restart_kubelet("kubelet-shutdown.json")
        wait_for("the kubelet to delay shutdowns", lambda: "holds a lock" in log.read_text())

    def shut_down(self, worker: Worker) -> None:
        """Let the kubelet of a prepared worker stop its pods, and then turn the worker off."""
        pid = worker.machine.pid_of(logind.NAME)
        os.kill(pid, signal.SIGUSR1)
        wait_for("the kubelet to stop its pods", lambda: not Path(f"/proc/{pid}").exists(), seconds=self.seconds + 30)
        worker.power_off()
