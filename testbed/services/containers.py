"""Reach into a pod's container: its processes, files, and network. The node must run on this machine."""

import contextlib
import ctypes
import os
import signal
import subprocess
from collections.abc import Iterator, Sequence
from pathlib import Path

from testbed.services.workload import Pod

_TABLE = "inet test-services"
_OWN_NETWORK = Path("/proc/thread-self/ns/net")


def kill(pod: Pod, program: str | None = None, number: signal.Signals = signal.SIGKILL) -> list[int]:
    """Signal the processes of a program in the Supervisor's container, or all of them, and return their ids."""
    killed = []
    for pid in processes(pod, program):
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, number)
            killed.append(pid)
    assert killed, f"{program or 'the container'} does not run in {pod.name}"
    return killed


def processes(pod: Pod, program: str | None = None) -> Iterator[int]:
    """Yield the ids of the processes of a program in the Supervisor's container, or of all of them."""
    for pid in _processes(pod):
        with contextlib.suppress(ProcessLookupError, FileNotFoundError):
            if program in (None, Path(f"/proc/{pid}/comm").read_text().strip()):
                yield pid


def path(pod: Pod, absolute: str) -> Path:
    """Return the path through which this machine reaches a file of the container."""
    return Path(f"/proc/{_processes(pod)[0]}/root{absolute}")


def has_file(pod: Pod, absolute: str) -> bool:
    """Return whether the container runs, and has a file."""
    with contextlib.suppress(AssertionError, OSError):
        return path(pod, absolute).exists()
    return False


@contextlib.contextmanager
def inside(pod: Pod) -> Iterator[None]:
    """Move this thread to the pod's network namespace. The threads that it starts meanwhile stay there."""
    libc = ctypes.CDLL(None, use_errno=True)

    def enter(descriptor: int) -> None:
        if libc.setns(descriptor, 0):
            raise OSError(ctypes.get_errno(), "cannot change the network namespace")

    with _OWN_NETWORK.open() as original, _network(pod).open() as target:
        enter(target.fileno())
        try:
            yield
        finally:
            enter(original.fileno())


def cut_off(pod: Pod, others: Sequence[Pod], port: int = 0) -> contextlib.AbstractContextManager[None]:
    """Drop the packets between a pod and other pods, or one port of theirs."""
    source, target = (f"tcp sport {port}", f"tcp dport {port}") if port else ("", "")
    addresses = ", ".join(other.address for other in others)
    return firewall(pod, f"ip saddr {{ {addresses} }} {source} drop", f"ip daddr {{ {addresses} }} {target} drop")


@contextlib.contextmanager
def firewall(pod: Pod, incoming: str, outgoing: str = "accept") -> Iterator[None]:
    """Apply rules of nftables during the block. They exist only in the pod."""
    rules = f"""table {_TABLE} {{
        chain input {{ type filter hook input priority 0; {incoming}; }}
        chain output {{ type filter hook output priority 0; {outgoing}; }}
    }}"""
    # The open file keeps the namespace reachable if the container restarts.
    with _network(pod).open() as handle:
        nft = ["nsenter", f"--net=/proc/{os.getpid()}/fd/{handle.fileno()}", "nft", "--file=-"]
        subprocess.run(nft, input=rules, text=True, check=True)
        try:
            yield
        finally:
            subprocess.run(nft, input=f"delete table {_TABLE}", text=True, check=True)


def _network(pod: Pod) -> Path:
    assert not pod.raw["spec"].get("hostNetwork"), f"{pod.name} uses the node's network"
    return Path(f"/proc/{_processes(pod)[0]}/ns/net")


def _processes(pod: Pod) -> list[int]:
    """Return the processes whose cgroup is named after the container, oldest first."""
    container = pod.container["containerID"].rpartition("/")[2]
    assert container, f"{pod.name} has no container"
    started_at = {}
    for file in Path("/proc").glob("[0-9]*/cgroup"):
        with contextlib.suppress(OSError):
            if container in file.read_text():
                # Process ids wrap around. The start time is field 22, and the name before it may have spaces (proc(5)).
                fields = file.with_name("stat").read_text().rpartition(")")[2].split()
                started_at[int(file.parent.name)] = int(fields[19])
    assert started_at, f"the container of {pod.name} does not run on this machine"
    return sorted(started_at, key=started_at.__getitem__)
