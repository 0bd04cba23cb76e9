"""Run simulated nodes in this process until it is killed."""

import argparse
import time
import traceback
from pathlib import Path

from testbed.kubelet.api import KubeletClient
from testbed.kubelet.nodes import Nodes

_CHECK_SECONDS = 1.0


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m testbed.kubelet", description=__doc__)
    parser.add_argument("url", help="URL of the API server")
    for name, content in (
        ("ca", "its CA"),
        ("certificate", "a client certificate"),
        ("key", "the key of that certificate"),
    ):
        parser.add_argument(name, type=Path, help=f"PEM file with {content}")
    parser.add_argument("--nodes", type=int, default=2)
    arguments = parser.parse_args()
    client = KubeletClient(arguments.url, ca=arguments.ca, certificate=arguments.certificate, key=arguments.key)
    with Nodes(client, arguments.nodes) as nodes:
        while True:
            time.sleep(_CHECK_SECONDS)
            try:
                nodes.call(bool)
            except Exception:  # noqa: BLE001 - one pod has failed, and the others keep running
                traceback.print_exc()


if __name__ == "__main__":
    main()
