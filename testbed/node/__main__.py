"""Run the tests of tests/node on real kubelets. This is `make test-node`.

A cluster that cannot be started is a failure, and so is a test that fails or hangs.
"""

import argparse
import signal
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

import pytest

from testbed import ROOT
from testbed.controlplane.cache import ProgramError, content_key
from testbed.controlplane.client import Cluster, KubectlError, WaitError
from testbed.node.cluster import NodeCluster
from testbed.node.machine import NodeError
from testbed.node.provision import local_cluster, named_cluster, unmet_requirement
from tools.image.base import ImageBuildError

TESTS = ROOT / "tests" / "node"
LOGS = ROOT / "build" / "node-logs"
ERRORS = (NodeError, ProgramError, ImageBuildError, KubectlError, WaitError, ValueError, subprocess.CalledProcessError)
MAX_TEST_SECONDS = 30 * 60
"""Each wait has its own timeout, but their sum has none."""


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m testbed.node", description=__doc__)
    place = parser.add_mutually_exclusive_group()
    place.add_argument("--kubeconfig", type=Path, help="an existing cluster to use instead of starting one")
    place.add_argument(
        "--name",
        default=f"test-node-{content_key([str(ROOT)])}",
        help="the cluster to start, or to use if it was left running (default: one for this checkout)",
    )
    parser.add_argument("pytest", nargs="*", metavar="-- OPTION", help="further options of pytest")
    arguments = parser.parse_args()
    if reason := unmet_requirement(arguments.kubeconfig):
        print(f"make test-node cannot run here: {reason}.", file=sys.stderr)
        return 1
    signal.signal(signal.SIGTERM, _interrupt)
    signal.signal(signal.SIGALRM, _time_out)
    try:
        with (
            tempfile.TemporaryDirectory(prefix="habitat-node-") as scratch,
            named_cluster(arguments.kubeconfig, Path(scratch))
            if arguments.kubeconfig
            else local_cluster(arguments.name, Path(scratch)) as cluster,
        ):
            return _run_tests(cluster, arguments.pytest)
    except ERRORS as error:
        print(f"error: {error}", file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        return 130


def _run_tests(cluster: Cluster, options: list[str]) -> int:
    ours = [f"--node-access={cluster.access.to_json()}", "-v", "-p", "no:cacheprovider"]
    if isinstance(cluster, NodeCluster):
        ours.append(f"--node-cluster={cluster.name}")
    signal.alarm(MAX_TEST_SECONDS)
    code = pytest.main([str(TESTS), *ours, *options])
    signal.alarm(0)
    if code != pytest.ExitCode.OK and isinstance(cluster, NodeCluster):
        cluster.save_logs(LOGS)
        print(f"The logs of the nodes are in {LOGS}")
    return code


def _interrupt(*_: Any) -> None:
    raise KeyboardInterrupt


def _time_out(*_: Any) -> None:
    raise KeyboardInterrupt(f"the tests did not finish in {MAX_TEST_SECONDS // 60} minutes")


if __name__ == "__main__":
    sys.exit(main())
