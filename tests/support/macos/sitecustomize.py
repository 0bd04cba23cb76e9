"""Hide from Python what macOS lacks. Each process that has this folder in PYTHONPATH imports this module at its start.

This is a simulation on Linux, and was not compared with a Mac. It changes neither the kernel's behavior nor other
programs, such as the shell.
"""

import contextlib
import errno
import importlib
import os
import select
import socket
import sys
import sysconfig
import time
from typing import Any

_MISSING_PREFIXES = {
    os: (
        "sched_set",
        "sched_getaffinity",
        "sched_param",
        "SCHED_BATCH",
        "memfd_",
        "pidfd_",
        "eventfd",
        "pipe2",
        "waitid",
    ),
    select: ("epoll", "POLLRDHUP"),
    socket: ("TCP_KEEPIDLE", "TCP_USER_TIMEOUT", "TCP_INFO", "SO_BINDTODEVICE", "MSG_ERRQUEUE", "IP_RECVERR"),
    time: ("pthread_getcpuclockid", "CLOCK_BOOTTIME"),
}


def _refuse_linux_features(event: str, arguments: tuple[Any, ...]) -> None:
    if event in ("open", "os.listdir", "os.scandir") and f"{arguments[0]!s}/".startswith(("/proc/", "/sys/")):
        raise FileNotFoundError(errno.ENOENT, os.strerror(errno.ENOENT), arguments[0])
    if event in ("socket.bind", "socket.connect"):
        host = str(arguments[1][0])
        if host.startswith("127.") and host != "127.0.0.1":
            raise OSError(errno.EADDRNOTAVAIL, os.strerror(errno.EADDRNOTAVAIL))


def _simulate() -> None:
    # These would look for parts that only a Python for macOS has. Hypothesis imports trio if it is installed.
    sysconfig.get_config_vars()
    for name in ("ctypes.util", "urllib.request", "trio"):
        with contextlib.suppress(ModuleNotFoundError):
            importlib.import_module(name)
    socket.TCP_KEEPALIVE = socket.TCP_KEEPIDLE
    for module, prefixes in _MISSING_PREFIXES.items():
        for name in [name for name in vars(module) if name.startswith(prefixes)]:
            delattr(module, name)
    if hasattr(os, "process_cpu_count"):  # Without sched_getaffinity, Lib/os.py makes the same assignment.
        os.process_cpu_count = os.cpu_count
    importlib.reload(importlib.import_module("selectors"))
    sys.platform = "darwin"
    sys.addaudithook(_refuse_linux_features)


if sys.platform == "linux":
    _simulate()
