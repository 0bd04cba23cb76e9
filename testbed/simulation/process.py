"""Run the model of one Supervisor in real time, behind its HTTP gateway and its gossip port."""

from __future__ import annotations

import asyncio
import json
from base64 import b64decode
from collections.abc import Callable
from http import HTTPStatus
from uuid import uuid4

from testbed.simulation.network import LoopNetwork
from testbed.simulation.ports import Port, read_frames
from testbed.supervisor.running.service import Package
from testbed.supervisor.running.supervisor import START_SECONDS, Supervisor
from testbed.supervisor.startup import Request, Running, response_status
from testbed.supervisor.startup.gateway import State

GATEWAY_PORT, GOSSIP_PORT = 9631, 9638
KILLED_EXIT_CODE = 137


class Process:
    """Runs on the loop's thread, from its construction until `ended` has its exit code.

    `command` is the parsed command line. `read_peers` and `read_config` return the mounted files. If `blocked` is set,
    connections to the gateway time out.
    """

    def __init__(
        self,
        network: LoopNetwork,
        address: str,
        command: Running,
        *,
        hostname: str,
        read_peers: Callable[[], str],
        read_config: Callable[[], str],
        blocked: bool,
        package: Package,
        log: Callable[[str], None],
    ) -> None:
        self.ended: asyncio.Future[int] = asyncio.get_running_loop().create_future()
        self.address = address
        self._command = command
        flags = command.flags
        self.supervisor = Supervisor(
            network.clock,
            network,
            network.random,
            identity=uuid4().hex,
            address=address,
            hostname=hostname,
            file=read_peers if flags["peer-watch-file"] else None,
            peers=[host for host, _ in flags["peer"]] or None,
            key=b64decode(flags["ring-key"].split("\n")[3]) if flags["ring-key"] else None,
            group=f"{command.package}.{command.group}",
            leads=flags["topology"] == "leader",
            binds=dict(bind.partition("@")[0].split(":") for bind in flags["bind"]),
            waits_for_binds=flags["binding-mode"] == "strict",
            read_config=read_config,
            package=package,
            exited=self._end,
            log=log,
        )
        gateway = Port(network.loop, address, GATEWAY_PORT, self._gateway)
        gossip = Port(network.loop, address, GOSSIP_PORT, self._gossip)
        self._ports = [gateway, gossip]
        if blocked:  # A NetworkPolicy applies before the process listens.
            gateway.open()
            gateway.drop_packets()
        network.listening[address] = self.supervisor
        network.clock.after(START_SECONDS, self._open_ports, [gossip] if blocked else self._ports)

    @property
    def state(self) -> State:
        """The service's health according to the gateway."""
        if not self.supervisor.listening:
            return "starting"
        return "ok" if self.supervisor.healthy else "unknown"

    def kill(self) -> None:
        """End the process as SIGKILL does. This does nothing if it has ended already."""
        self.supervisor.kill()
        self._end(KILLED_EXIT_CODE)

    def terminate(self) -> None:
        """End the process as SIGTERM does, so that it departs from its ring."""
        self.supervisor.terminate()
        self._end(0)

    def lose_power(self) -> list[Port]:
        """End the process as the death of its node does. Return its ports, which drop packets until they are closed."""
        ports, self._ports = [] if self.ended.done() else self._ports, []
        for port in ports:
            port.drop_packets()
        self.kill()
        return ports

    def _open_ports(self, ports: list[Port]) -> None:
        if not self.ended.done():
            for port in ports:
                port.open()

    def _end(self, exit_code: int) -> None:
        if not self.ended.done():
            self.ended.set_result(exit_code)
            for port in self._ports:
                port.close()

    async def _gossip(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        async for frame in read_frames(reader, writer):
            self.supervisor.receive(frame)

    async def _gateway(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """Respond to one HTTP request."""
        head = (await reader.readuntil(b"\r\n\r\n")).decode("latin-1").split("\r\n")
        method, path, _ = head[0].split(" ")
        headers = {name.title(): value for name, _, value in (line.partition(": ") for line in head[1:])}
        status = response_status(self._command, Request(path, GATEWAY_PORT, method=method, headers=headers), self.state)
        if status is None:  # The gateway does not listen yet.
            return
        content = {"status": "OK" if self.state == "ok" else "UNKNOWN", "stdout": "", "stderr": ""}
        if path in ("/butterfly", "/census", "/services"):
            content = getattr(self.supervisor, path[1:])()
        body = json.dumps(content if status not in (401, 404) else "").encode()
        writer.write(
            f"HTTP/1.1 {status} {HTTPStatus(status).phrase}\r\nContent-Type: application/json\r\n"
            f"Content-Length: {len(body)}\r\nConnection: close\r\n\r\n".encode()
        )
        writer.write(body)
        await writer.drain()
