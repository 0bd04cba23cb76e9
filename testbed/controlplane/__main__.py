"""Start a control plane, and keep it running until Ctrl-C. This is `make controlplane`."""

import argparse
import signal
import sys
import time
from typing import TYPE_CHECKING

from testbed.controlplane.cache import ProgramError
from testbed.controlplane.cluster import ClusterError, ControlPlane
from testbed.controlplane.programs import ensure_binaries

if TYPE_CHECKING:
    from types import FrameType

CHECK_SECONDS = 1


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m testbed.controlplane", description=__doc__)
    parser.add_argument("--nodes", type=int, default=2, help="simulated nodes (default: 2)")
    parser.add_argument(
        "--install-only", action="store_true", help="install what is missing, print the paths, and exit"
    )
    parser.add_argument("apiserver_flags", nargs="*", metavar="-- FLAG", help="additional flags of kube-apiserver")
    arguments = parser.parse_args()
    signal.signal(signal.SIGTERM, _interrupt)
    try:
        if arguments.install_only:
            for name, path in ensure_binaries().items():
                print(f"{name:24} {path}")
            return 0
        return _run(arguments.nodes, arguments.apiserver_flags)
    except (ProgramError, ClusterError) as error:
        print(f"error: {error}", file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        return 130


def _run(nodes: int, apiserver_flags: list[str]) -> int:
    started = time.monotonic()
    with ControlPlane(nodes=nodes, apiserver_flags=apiserver_flags) as cluster:
        print(f"# Kubernetes at {cluster.url}, up after {time.monotonic() - started:.1f} s; Ctrl-C ends it")
        for process in cluster.processes.values():
            print(f"#   {process.name:24} pid {process.pid:<8} {process.log}")
        print(f"export PATH={cluster.access.kubectl.parent}:$PATH")
        print(f"export KUBECONFIG={cluster.kubeconfig}", flush=True)
        try:
            while True:
                time.sleep(CHECK_SECONDS)
                for process in cluster.processes.values():
                    process.check()
        except KeyboardInterrupt:
            return 0


def _interrupt(signal_number: int, frame: FrameType | None) -> None:
    raise KeyboardInterrupt


if __name__ == "__main__":
    sys.exit(main())
