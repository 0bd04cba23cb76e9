"""Stand in for systemd-logind on a node, so that its kubelet can delay a shutdown: `logind.py SECONDS`.

SIGUSR1 begins the shutdown. This process exits when the kubelet has released its lock, or after SECONDS. It offers only
what the kubelet uses (kubernetes/kubernetes, pkg/kubelet/nodeshutdown/systemd/inhibit_linux.go).
"""

import contextlib
import os
import select
import signal
import sys
from pathlib import Path

from jeepney import DBusAddress, HeaderFields, Message, new_method_return, new_signal
from jeepney.bus_messages import message_bus
from jeepney.io.blocking import open_dbus_connection

NAME = "logind"
"""The name of the process. It has that name once it answers on the bus."""

_SERVICE = "org.freedesktop.login1"
_MANAGER = DBusAddress("/org/freedesktop/login1", _SERVICE, f"{_SERVICE}.Manager")
_POLL_SECONDS = 0.1


def main() -> None:
    seconds = int(sys.argv[1])
    signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGUSR1})
    locks: list[int] = []
    with open_dbus_connection("SYSTEM", enable_fds=True) as bus:

        def answer(call: Message) -> None:
            method = call.header.fields.get(HeaderFields.member)
            if method == "Get":  # This is the property InhibitDelayMaxUSec.
                bus.send(new_method_return(call, "v", (("t", seconds * 1_000_000),)))
            elif method == "Inhibit":  # The lock is held for as long as the caller keeps this pipe open.
                ours, theirs = os.pipe()
                bus.send(new_method_return(call, "h", (theirs,)))
                os.close(theirs)
                locks.append(ours)
                print("the kubelet holds a lock", flush=True)

        bus.send_and_get_reply(message_bus.RequestName(_SERVICE))
        Path("/proc/self/comm").write_text(NAME)
        while signal.SIGUSR1 not in signal.sigpending():
            with contextlib.suppress(TimeoutError):
                answer(bus.receive(timeout=_POLL_SECONDS))
        bus.send(new_signal(_MANAGER, "PrepareForShutdown", "b", (True,)))
        select.select(locks[-1:], [], [], seconds)


if __name__ == "__main__":
    main()
