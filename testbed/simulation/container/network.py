"""Carry the messages of the model, which are method calls, between pods over TCP.

The messages are pickled and not authenticated, so this is only for the closed network of `testbed.node.cluster`.
"""

import contextlib
import pickle
import socket
import threading
from collections.abc import Callable
from operator import attrgetter, methodcaller
from typing import Any, cast

from testbed.kubelet.loop import Loop
from testbed.simulation.container.clock import ThreadClock, UnreachableError
from testbed.simulation.network import LoopNetwork
from testbed.supervisor.running.gossip import PING_BY_OTHERS_SECONDS, PING_SECONDS
from testbed.supervisor.running.supervisor import Supervisor

PORT = 9639
_REFERENCE = b"reference"
"""The response for a result that stays where it is: a method, or a member that the other one has reached."""

Step = Callable[[Any], Any]


class PodNetwork(LoopNetwork):
    """The network of the one Supervisor that runs in this pod."""

    clock: ThreadClock

    def __init__(self, loop: Loop, address: str) -> None:
        super().__init__(loop)
        self.clock = ThreadClock(loop.loop)
        self._address = address

    def reach(self, sender: str, address: str) -> Supervisor | None:
        if address == self._address:
            return super().reach(sender, address)
        other = Remote(self.clock, address, ())
        with contextlib.suppress(UnreachableError):
            return cast("Supervisor", other) if other.running else None
        return None

    def serve(self) -> None:
        """Respond to the other members until the process ends."""
        with socket.create_server((self._address, PORT)) as listener:
            while True:
                threading.Thread(target=self._respond, args=(listener.accept()[0],), daemon=True).start()

    def _respond(self, connection: socket.socket) -> None:
        with connection, connection.makefile("rb") as request, contextlib.suppress(OSError, EOFError, UnreachableError):
            steps: tuple[Step, ...] = pickle.load(request)
            with self.clock.exclusive():
                result: Any = self.listening[self._address]
                for step in steps:
                    if result is None:
                        raise UnreachableError  # This member no longer reaches the one to which it relays.
                    result = step(result)
                stays = callable(result) or isinstance(result, Supervisor)
                response = _REFERENCE if stays else pickle.dumps(result)
            connection.sendall(response)


class Remote:
    """Stands for the Supervisor of another pod, or for what `steps` lead to from there. Raises UnreachableError."""

    service = None
    """The services of the model do not connect to each other, because Redis replicates by itself."""

    def __init__(self, clock: ThreadClock, address: str, steps: tuple[Step, ...]) -> None:
        vars(self).update(_clock=clock, _address=address, _steps=steps)

    def __getattr__(self, name: str) -> Any:
        return self._send(attrgetter(name))

    def __setattr__(self, name: str, value: Any) -> None:
        self._send(methodcaller("__setattr__", name, value))

    def __call__(self, *arguments: Any, **keywords: Any) -> Any:
        return self._send(methodcaller("__call__", *arguments, **keywords))

    def _send(self, step: Step) -> Any:
        steps = (*self._steps, step)
        request = pickle.dumps(steps)
        # A call can make the other member ping a third one.
        timeout = PING_BY_OTHERS_SECONDS if self._steps else PING_SECONDS
        try:
            with self._clock.waiting(), socket.create_connection((self._address, PORT), timeout) as connection:
                connection.sendall(request)
                response = b"".join(iter(lambda: connection.recv(1 << 16), b""))
            return Remote(self._clock, self._address, steps) if response == _REFERENCE else pickle.loads(response)
        except (OSError, EOFError) as error:
            raise UnreachableError from error
