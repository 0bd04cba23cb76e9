"""A port of a simulated node that is off drops packets, and refuses nothing."""

import socket
import sys

import pytest

from testbed.kubelet.loop import Loop
from testbed.simulation.network import LoopbackAddresses
from testbed.simulation.ports import Port


async def greet_and_wait(reader, writer) -> None:
    writer.write(b"!")
    await reader.read()


@pytest.mark.skipif(sys.platform != "linux", reason="IP_MINTTL needs Linux")
def test_port_that_drops_packets_lets_new_and_open_connections_time_out() -> None:
    addresses = LoopbackAddresses()
    endpoint = addresses.take(), 9638
    with Loop() as loop:
        port = Port(loop, *endpoint, greet_and_wait)
        loop.call(port.open)
        with socket.create_connection(endpoint, timeout=60) as idle:
            assert idle.recv(1) == b"!"
            loop.call(port.drop_packets)
            idle.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
            for option in (socket.TCP_KEEPIDLE, socket.TCP_KEEPINTVL, socket.TCP_KEEPCNT):
                idle.setsockopt(socket.IPPROTO_TCP, option, 1)
            with pytest.raises(TimeoutError):
                socket.create_connection(endpoint, timeout=0.2)
            with pytest.raises(TimeoutError, match="Connection timed out"):  # This is the kernel's error.
                idle.recv(1)
        loop.call(port.close)
    addresses.close()
