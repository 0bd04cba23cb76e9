"""Serve a port in a thread, for processes whose main job is something else."""

import asyncio
import os
import socket
import threading
from concurrent.futures import Future

from webhook.common.runtime.http.config import PortConfig
from webhook.common.runtime.http.port import Port
from webhook.common.runtime.settings import SettingError, format_address, parse_address

_BACKLOG = 1024


class BackgroundServer:
    """Serves the address `listen` (host:port) in a thread.

    Raises SettingError, whose message names `flag`, if `listen` cannot be bound.
    """

    def __init__(self, listen: str, flag: str, config: PortConfig) -> None:
        host, port = parse_address(listen, flag)
        family = socket.AF_INET6 if ":" in host else socket.AF_INET
        try:
            listener = socket.create_server((host, port), family=family, backlog=_BACKLOG, dualstack_ipv6=host == "::")
        except OSError as error:
            raise SettingError(
                f"{flag} is {listen!r}, which cannot be used ({_describe_bind_error(error)}); set a free port, or "
                "port 0 to select one automatically"
            ) from None
        listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.address = format_address(listener.getsockname())  # If port 0 was requested, this has the actual port.
        self._stopped: Future[None] = Future()
        self._thread = threading.Thread(
            target=lambda: asyncio.run(self._serve(listener, config)), name=flag.strip("-"), daemon=True
        )

    async def _serve(self, listener: socket.socket, config: PortConfig) -> None:
        port = Port(listener, config)
        await asyncio.wrap_future(self._stopped)
        port.close()

    def start(self) -> None:
        self._thread.start()

    def stop(self) -> None:
        self._stopped.set_result(None)
        self._thread.join()


def _describe_bind_error(error: OSError) -> str:
    """Return why an address cannot be bound, without the address that `socket.create_server` appends."""
    return os.strerror(error.errno) if error.errno and error.errno > 0 else str(error.strerror or error)
