"""Provide the network and the addresses of simulated pods. Linux lets any user bind all of 127.0.0.0/8."""

import random
import socket
from itertools import count
from random import Random

from testbed.kubelet.loop import Loop, WallClock
from testbed.supervisor.running.network import Network


class LoopNetwork(Network):
    """The model's network in real time. Use it on the loop's thread."""

    def __init__(self, loop: Loop) -> None:
        super().__init__()
        self.loop, self.clock, self.random = loop, WallClock(loop.loop), Random()


_LAST_ADDRESS = "255.254"


class LoopbackAddresses:
    """Allocates addresses from a block 127.N.0.0/16 that no other process on this machine uses.

    They are allocated in sequence, as a CNI plug-in does, so that none is reused soon.
    """

    def __init__(self) -> None:
        self._claim, self.block = _claim_block()
        self._next = count(1)

    def take(self) -> str:
        """Return an address that has never been used."""
        number = next(self._next)
        return f"{self.block}.{number // 250}.{number % 250 + 1}"

    def close(self) -> None:
        self._claim.close()


def _claim_block() -> tuple[socket.socket, str]:
    """Claim a free block by binding a port of its last address. Return the socket and the block's prefix."""
    for number in random.sample(range(1, 255), 254):
        claim = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        try:
            claim.bind((f"127.{number}.{_LAST_ADDRESS}", 9638))
        except OSError:
            claim.close()
        else:
            return claim, f"127.{number}"
    raise AssertionError("every block of loopback addresses is in use: some test runs have not ended")
