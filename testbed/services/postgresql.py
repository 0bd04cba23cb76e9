"""Query the members of a PostgreSQL group. The messages are those of the chapter "Frontend/Backend Protocol"."""

from __future__ import annotations

import base64
import contextlib
import functools
import hashlib
import hmac
import socket
import struct
import uuid
from collections.abc import Generator, Sequence

from testbed.services.clients import BULK_TIMEOUT_SECONDS, FAILURES, TIMEOUT_SECONDS, ResponseError
from testbed.services.packages import POSTGRESQL_PORT
from testbed.services.workload import LEADER, Pod, Workload

PROGRAM, COST, SYNCHRONOUS = "postgres", 4, True
OPTIONS = ["--restricted"]
USER, PASSWORD = "admin", "a test's: pass\\word"

_PROTOCOL_VERSION, _SASL, _SASL_CONTINUE = 3 << 16, 10, 11
_salted = functools.cache(hashlib.pbkdf2_hmac)


def sql(address: str, statement: str, timeout: float = TIMEOUT_SECONDS) -> list[str]:
    """Run a statement over a new connection, and return the first column. It returns only after the commit."""
    with socket.create_connection((address, POSTGRESQL_PORT), timeout) as server, server.makefile("rb") as stream:

        def send(kind: bytes, body: bytes) -> None:
            server.sendall(kind + struct.pack("!i", len(body) + 4) + body)

        send(b"", struct.pack("!i", _PROTOCOL_VERSION) + f"user\0{USER}\0database\0postgres\0\0".encode())
        rows, scram, sent = [], _scram(), False
        while len(header := stream.read(5)) == 5:
            kind, body = header[:1], stream.read(int.from_bytes(header[1:]) - 4)
            if kind == b"E":
                raise ResponseError(body.replace(b"\0", b" ").decode())
            if kind == b"R" and (step := int.from_bytes(body[:4])) in (_SASL, _SASL_CONTINUE):
                send(b"p", next(scram) if step == _SASL else scram.send(body[4:].decode()))
            elif kind == b"D":
                rows.append(body[6 : 6 + int.from_bytes(body[2:6], signed=True)].decode())
            elif kind == b"Z":
                send(*((b"X", b"") if sent else (b"Q", f"{statement}\0".encode())))
                if sent:
                    return rows
                sent = True
        raise ResponseError("the connection was closed")


def _scram() -> Generator[bytes, str]:
    """Yield the client's two messages of SCRAM-SHA-256 (RFC 5802). The server's challenge comes between them."""
    first = f"n=,r={uuid.uuid4().hex}"
    challenge = yield b"SCRAM-SHA-256\0" + struct.pack("!i", len(first) + 3) + f"n,,{first}".encode()
    fields = dict(field.split("=", 1) for field in challenge.split(","))
    salted = _salted("sha256", PASSWORD.encode(), base64.b64decode(fields["s"]), int(fields["i"]))
    key, final = hmac.digest(salted, b"Client Key", "sha256"), f"c=biws,r={fields['r']}"
    signature = hmac.digest(hashlib.sha256(key).digest(), f"{first},{challenge},{final}".encode(), "sha256")
    yield f"{final},p=".encode() + base64.b64encode(bytes(a ^ b for a, b in zip(key, signature, strict=True)))


def prepare(workload: Workload) -> None:
    """Enforce Pod Security, and replace the password with one that the clients know, and that needs escaping."""
    workload.kubectl("label", "namespace", workload.namespace, "pod-security.kubernetes.io/enforce=restricted")
    (secret,) = (manifest for manifest in workload.manifests if manifest["kind"] == "Secret")
    secret["stringData"]["password"] = PASSWORD


def is_master(address: str) -> bool:
    with contextlib.suppress(*FAILURES):
        return sql(address, "SELECT pg_is_in_recovery()") == ["f"]
    return False


def replicates(pods: Sequence[Pod]) -> bool:
    """Return whether all other members stream from the labeled leader, and can confirm its commits."""
    leaders = [pod.address for pod in pods if pod.labeled(LEADER)]
    if len(leaders) != 1 or not all(pod.ready for pod in pods):
        return False
    standbys = "SELECT host(client_addr) FROM pg_stat_replication WHERE state = 'streaming' AND sync_state = 'quorum'"
    with contextlib.suppress(*FAILURES):
        return is_master(leaders[0]) and {*leaders, *sql(leaders[0], standbys)} == {pod.address for pod in pods}
    return False


def server_id(address: str) -> str:
    return sql(address, "SELECT inet_server_addr()")[0]


def write_entries(address: str, key: str, entries: int) -> None:
    table = "CREATE TABLE IF NOT EXISTS entries (key text, number int)"
    rows = f"INSERT INTO entries SELECT '{key}', generate_series(1, {entries})"
    sql(address, f"{table}; DELETE FROM entries WHERE key = '{key}'; {rows}", BULK_TIMEOUT_SECONDS)


def count_entries(address: str, key: str) -> int:
    if sql(address, "SELECT to_regclass('entries') IS NULL") == ["t"]:
        return 0
    return int(sql(address, f"SELECT count(*) FROM entries WHERE key = '{key}'", BULK_TIMEOUT_SECONDS)[0])


def add(address: str, key: str, number: int) -> None:
    sql(address, f"INSERT INTO entries VALUES ('{key}', {number})")


def numbers(address: str, key: str) -> set[int]:
    return set(map(int, sql(address, f"SELECT number FROM entries WHERE key = '{key}'", BULK_TIMEOUT_SECONDS)))
