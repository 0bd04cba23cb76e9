"""Tell a closed port from a firewall that rejects the connection with ICMP, as kube-router does for a NetworkPolicy.

`connect` fails with ECONNREFUSED in both cases. With IP_RECVERR, Linux also puts the ICMP message into the error queue
of the socket (ip(7)). A firewall that sends a TCP reset still looks like a closed port, and so does any rejection
before Linux 5.8, which added that for TCP (`tcp_v4_err` in net/ipv4/tcp_ipv4.c). So no refusal proves that a process
has ended. See `rings/observation/container_state.py` for the other evidence.
"""

import errno
import socket
import struct
import sys


def refuses(host: str, port: int, timeout: float) -> bool:
    """Return whether a port responds with a TCP reset. A service that listens sees no connection.

    Some services crash if a client sends nothing. Without TCP_QUICKACK, Linux delays the last step of the handshake
    by 200 ms (`tcp_rcv_synsent_state_process` in net/ipv4/tcp_input.c). With SO_LINGER, a reset takes its place.
    """
    connection = socket.socket()
    if sys.platform == "linux":
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_QUICKACK, 0)
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    try:
        _connect(connection, host, port, timeout).close()
    except OSError as error:
        return isinstance(error, ConnectionRefusedError)
    return False


def open_connection(host: str, port: int, timeout: float) -> socket.socket:
    """Connect to an IPv4 address. Raise ConnectionRefusedError for a TCP reset, and otherwise another OSError."""
    return _connect(socket.socket(), host, port, timeout)


def _connect(connection: socket.socket, host: str, port: int, timeout: float) -> socket.socket:
    try:
        connection.settimeout(timeout)
        if sys.platform == "linux":
            connection.setsockopt(socket.IPPROTO_IP, socket.IP_RECVERR, 1)
        connection.connect((host, port))
    except OSError as error:
        with connection:
            if isinstance(error, ConnectionRefusedError) and _has_icmp_error(connection):
                raise OSError(errno.EHOSTUNREACH, "the network has rejected the connection") from None
        raise
    return connection


def _has_icmp_error(connection: socket.socket) -> bool:
    if sys.platform != "linux":
        return False
    connection.settimeout(0)
    try:
        connection.recvmsg(0, 0, socket.MSG_ERRQUEUE)
    except OSError:
        return False
    return True
