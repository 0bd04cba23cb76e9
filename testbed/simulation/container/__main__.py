"""Run as the entrypoint of the image, with the arguments and the environment of an exported image's /init.sh."""

import os
import signal
import socket
import sys
import threading
import time
import traceback
from pathlib import Path

from testbed.kubelet.loop import Loop
from testbed.simulation.container import redis
from testbed.simulation.container.network import PodNetwork
from testbed.simulation.process import Process
from testbed.supervisor.startup import Image, Running
from testbed.supervisor.startup.start import init_sh


def main() -> None:
    command = init_sh(sys.argv[1:], os.environ, Image(ident="core/redis"))
    if not isinstance(command, Running):
        sys.exit(f"The Supervisor does not start: {command.reason}")
    threading.excepthook = _crash
    address = str(command.flags["sys-ip-address"])
    with Loop() as loop:
        network = PodNetwork(loop, address)
        process = loop.call(_start, network, address, command)
        signal.signal(signal.SIGTERM, lambda *_: loop.loop.call_soon_threadsafe(network.clock.after, 0, _stop, process))
        threading.Thread(target=network.serve, daemon=True).start()
        threading.Thread(target=redis.run, args=(process, network.clock), daemon=True).start()
        while True:
            time.sleep(1)
            loop.call(lambda: None)  # This raises the errors of the loop.


def _start(network: PodNetwork, address: str, command: Running) -> Process:
    return Process(
        network,
        address,
        command,
        in_pod=True,
        hostname=socket.gethostname(),
        file=lambda: Path(command.flags["peer-watch-file"]).read_text(),
        exited=os._exit,
        log=print,
    )


def _stop(process: Process) -> None:
    process.terminate()
    os._exit(0)


def _crash(failure: threading.ExceptHookArgs) -> None:
    """End the container, so that a test does not go on with a part of the model missing."""
    traceback.print_exception(failure.exc_value)
    os._exit(1)


if __name__ == "__main__":
    main()
