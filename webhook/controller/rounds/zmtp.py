"""Send frames to the gossip port of a Supervisor, which is a ZeroMQ PULL socket (ZMTP 3.0, mechanism NULL)."""

import socket
import time

_GREETING = b"\xff" + bytes(8) + b"\x7f" + b"\x03\x00" + b"NULL".ljust(20, b"\0") + bytes(32)
_READY = b"\x05READY\x0bSocket-Type\x00\x00\x00\x04PUSH"
_COMMAND, _LONG = 4, 2
_MAX_SHORT_FRAME_BYTES = 255


def push(address: tuple[str, int], *frames: bytes, timeout: float) -> None:
    """Deliver frames in order, or raise OSError. A Supervisor never confirms that it has understood a frame.

    The timeout applies to the connection, and again to everything after it, because a pod could respond forever.
    """
    with connect(address, timeout=timeout) as connection:
        deadline = time.monotonic() + timeout
        connection.sendall(b"".join(_zmtp_frame(0, frame) for frame in frames))
        connection.shutdown(socket.SHUT_WR)
        while _receive(connection, 4096, deadline):  # The peer closes once it has read everything.
            pass


def connect(address: tuple[str, int], *, timeout: float) -> socket.socket:
    """Return a connection on which frames can be sent. Raise OSError if the peer does not accept frames."""
    connection = socket.create_connection(address, timeout=timeout)
    try:
        deadline = time.monotonic() + timeout
        connection.sendall(_GREETING + _zmtp_frame(_COMMAND, _READY))
        if not _read_exactly(connection, len(_GREETING), deadline).startswith(_GREETING[:1]):
            raise ConnectionError("the peer is not a ZeroMQ socket")
        _, size = _read_exactly(connection, 2, deadline)  # Its READY command has less than 256 bytes.
        _read_exactly(connection, size, deadline)
    except BaseException:
        connection.close()
        raise
    return connection


def _receive(connection: socket.socket, max_bytes: int, deadline: float) -> bytes:
    remaining = deadline - time.monotonic()
    if remaining <= 0:
        raise TimeoutError
    connection.settimeout(remaining)
    return connection.recv(max_bytes)


def _read_exactly(connection: socket.socket, size: int, deadline: float) -> bytes:
    received = b""
    while len(received) < size:
        if not (chunk := _receive(connection, size - len(received), deadline)):
            raise ConnectionError("the peer closed the connection during the ZeroMQ handshake")
        received += chunk
    return received


def _zmtp_frame(flags: int, body: bytes) -> bytes:
    if len(body) <= _MAX_SHORT_FRAME_BYTES:
        return bytes((flags, len(body))) + body
    return bytes((flags | _LONG,)) + len(body).to_bytes(8) + body
