"""Connect the nodes to a switch, which is a bridge on the control plane's node. Nothing leads out of this network.

Nodes are numbered, and the control plane has the number 0. Every cluster uses the same addresses.
"""

import contextlib
import ctypes
import os
from collections.abc import Iterator
from pathlib import Path

from testbed.controlplane.processes import THREAD_NETWORK
from testbed.node.machine import Machine, NodeError, run

CONTROL_PLANE_ADDRESS = "10.90.0.1"
POD_ADDRESSES = "10.244.0.0/16"
MAX_WORKERS = 200
INTERFACE = "eth0"
# Nothing has this address. Without a default route, a connection to a Service fails before kube-proxy's rules see it.
_GATEWAY = "10.90.0.254"


def address(number: int) -> str:
    return f"10.90.0.{10 + number}" if number else CONTROL_PLANE_ADDRESS


def pod_addresses(number: int) -> str:
    return f"10.244.{number}.0/24"


def create_switch(control_plane: Machine, workers: int) -> None:
    _ip(control_plane, f"link add {INTERFACE} address {_hardware_address(0)} type bridge")
    _configure(control_plane, 0, workers)


def plug_in(control_plane: Machine, worker: Machine, number: int, workers: int) -> None:
    """Give a worker that has just been powered on its interface, its cable, and its routes."""
    peer = f"peer name {INTERFACE} address {_hardware_address(number)} netns {worker.pid}"
    _ip(control_plane, f"link add {_port(number)} type veth {peer}")
    _configure(worker, number, workers)
    reconnect(control_plane, number)


def unplug(control_plane: Machine, number: int) -> None:
    """Remove a worker's cable, if it has one."""
    with contextlib.suppress(NodeError):
        _ip(control_plane, f"link delete {_port(number)}")


def cut(control_plane: Machine, number: int) -> None:
    """Drop all packets from and to a worker. Its interface stays up, so it does not notice."""
    _ip(control_plane, f"link set {_port(number)} nomaster")


def reconnect(control_plane: Machine, number: int) -> None:
    _ip(control_plane, f"link set {_port(number)} master {INTERFACE} up")


@contextlib.contextmanager
def entered(machine: Machine) -> Iterator[None]:
    """Move this thread to a machine's network. The threads and processes that it starts inherit the network."""
    libc = ctypes.CDLL(None, use_errno=True)

    def enter(descriptor: int) -> None:
        if libc.setns(descriptor, 0):
            raise NodeError(f"cannot change the network namespace: {os.strerror(ctypes.get_errno())}")

    with THREAD_NETWORK.open() as original, Path(f"/proc/{machine.pid}/ns/net").open() as target:
        enter(target.fileno())
        try:
            yield
        finally:
            enter(original.fileno())


def _configure(machine: Machine, number: int, workers: int) -> None:
    commands = [
        "link set lo up",
        f"address add {address(number)}/24 dev {INTERFACE}",
        f"link set {INTERFACE} up",
        f"route add default via {_GATEWAY}",
    ]
    for other in sorted(set(range(workers + 1)) - {number}):
        # With ARP, a dead node would be reported as unreachable. In a cloud, its packets are dropped silently.
        commands.append(f"neighbor add {address(other)} lladdr {_hardware_address(other)} dev {INTERFACE}")
        commands.append(f"route add {pod_addresses(other)} via {address(other)}")
    _ip(machine, *commands)
    with entered(machine):
        Path("/proc/sys/net/ipv4/ip_forward").write_text("1")
        # Services need the filter between the pods of a worker, but the switch must pass packets unchanged.
        bridge_filter = Path("/proc/sys/net/bridge/bridge-nf-call-iptables")
        if not bridge_filter.exists():
            raise NodeError("Services need the kernel module br_netfilter: modprobe br_netfilter")
        bridge_filter.write_text("1" if number else "0")


def _ip(machine: Machine, *commands: str) -> None:
    run("nsenter", f"--target={machine.pid}", "--net", "ip", "-batch", "-", stdin="\n".join(commands))


def _hardware_address(number: int) -> str:
    return f"02:00:0a:5a:00:{number:02x}"


def _port(number: int) -> str:
    return f"port{number}"
