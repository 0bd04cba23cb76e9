"""Run the model of one Supervisor in real time, behind its HTTP gateway and its gossip port."""

import asyncio
import contextlib
import json
from base64 import b64decode
from collections.abc import Iterable
from http import HTTPStatus
from typing import Any
from uuid import uuid4

from testbed.simulation.network import LoopNetwork
from testbed.simulation.ports import Port, read_frames
from testbed.supervisor.running.peersfile import with_port
from testbed.supervisor.running.supervisor import START_SECONDS, Supervisor
from testbed.supervisor.startup import Request, Running, response_status
from testbed.supervisor.startup.gateway import State

GATEWAY_PORT = 9631


class Process(Supervisor):
    """Runs on the loop's thread. `command` is the parsed command line, and `options` are those of `Supervisor`.

    If `blocked` is set, connections to the gateway time out. `in_pod` means that it has a network of its own, in which
    the gateway listens on all addresses. The service accepts connections on `service_ports`, and closes them.
    """

    def __init__(
        self,
        network: LoopNetwork,
        address: str,
        command: Running,
        *,
        blocked: bool = False,
        in_pod: bool = False,
        service_ports: Iterable[int] = (),
        **options: Any,
    ) -> None:
        self.command, flags = command, command.flags
        _, gossip_port = flags["listen-gossip"]
        super().__init__(
            network.clock,
            network,
            network.random,
            identity=uuid4().hex,
            address=with_port(address, gossip_port),
            peers=[host for host, _ in flags["peer"]] or None,
            key=b64decode(flags["ring-key"].split("\n")[3]) if flags["ring-key"] else None,
            group=f"{command.package}.{command.group}",
            leads=flags["topology"] == "leader",
            binds=dict(bind.partition("@")[0].split(":") for bind in flags["bind"]),
            waits_for_binds=flags["binding-mode"] == "strict",
            **options | ({} if flags["peer-watch-file"] else {"file": None}),
        )
        gateway = Port(network.loop, "" if in_pod else address, GATEWAY_PORT, self._serve_gateway)
        gossip = Port(network.loop, address, gossip_port, self._serve_gossip)
        self._ports = [gateway, gossip]
        if blocked:  # A NetworkPolicy applies before the process listens.
            gateway.open()
            gateway.drop_packets()
        self.on_ended.append(self._close_sockets)
        network.listening[self.address] = self
        network.clock.after(START_SECONDS, self._open_sockets, [gossip] if blocked else [gateway, gossip])
        if (delay := self.service.package.listens_after) is not None:
            for number in set(service_ports) - {GATEWAY_PORT, gossip_port}:
                self._ports.append(port := Port(network.loop, address, number, _hang_up))
                network.clock.after(START_SECONDS + delay, self._open_service_port, port)

    @property
    def state(self) -> State:
        """The service's health according to the gateway."""
        if not self.listening:
            return "starting"
        return "ok" if self.healthy else "unknown"

    def lose_power(self) -> list[Port]:
        """Return its ports, which drop packets from now on, and stay open when the process ends."""
        ports, self._ports = self._ports, []
        self.service.lose_power()
        for port in ports:
            port.drop_packets()
        return ports

    def _open_sockets(self, ports: list[Port]) -> None:
        for port in ports if self.running else ():
            port.open()

    def _open_service_port(self, port: Port) -> None:
        with contextlib.suppress(OSError):  # A program of the host may have this port on all addresses.
            self._open_sockets([port])

    def _close_sockets(self) -> None:
        for port in self._ports:
            port.close()

    async def _serve_gossip(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        async for frame in read_frames(reader, writer):
            self.receive(frame)

    async def _serve_gateway(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """Respond to one HTTP request."""
        head = (await reader.readuntil(b"\r\n\r\n")).decode("latin-1").split("\r\n")
        method, path, _ = head[0].split(" ")
        headers = {name.title(): value for name, _, value in (line.partition(": ") for line in head[1:])}
        status = response_status(self.command, Request(path, GATEWAY_PORT, method=method, headers=headers), self.state)
        if status is None:  # The gateway does not listen yet.
            return
        content = {"status": "OK" if self.state == "ok" else "UNKNOWN", "stdout": "", "stderr": ""} | self.health
        if path in ("/butterfly", "/census", "/services"):
            content = getattr(self, path[1:])()
        body = json.dumps(content if status not in (401, 404) else "").encode()
        writer.write(
            f"HTTP/1.1 {status} {HTTPStatus(status).phrase}\r\nContent-Type: application/json\r\n"
            f"Content-Length: {len(body)}\r\nConnection: close\r\n\r\n".encode()
        )
        writer.write(body)
        await writer.drain()


async def _hang_up(_reader: asyncio.StreamReader, _writer: asyncio.StreamWriter) -> None:
    """Serve nothing. The simulated client calls the model of the service directly."""
