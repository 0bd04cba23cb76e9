"""Reserve a TCP port on the loopback address for a server that cannot bind port 0."""

import socket

LOOPBACK = "127.0.0.1"


class ReservedPort:
    """A port that stays reserved until `release`, even while its server is stopped.

    The port is bound with SO_REUSEPORT but never listened on. The kernel then does not assign it as an ephemeral port,
    but a server of the same user can bind it if it also sets SO_REUSEPORT (socket(7); kube-apiserver's flag
    --permit-port-sharing). Only listening sockets get connections, so all of them reach that server.
    """

    def __init__(self) -> None:
        self._socket = socket.socket(socket.AF_INET, socket.SOCK_STREAM)
        self._socket.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT, 1)
        self._socket.bind((LOOPBACK, 0))
        self.number: int = self._socket.getsockname()[1]

    def release(self) -> None:
        self._socket.close()
