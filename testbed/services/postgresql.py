"""Query the members of a PostgreSQL group."""

import contextlib
import os
import socket
import threading
from collections.abc import Iterator, Sequence
from typing import Any

import psycopg

from testbed.services.clients import BULK_TIMEOUT_SECONDS, FAILURES, TIMEOUT_SECONDS, ResponseError
from testbed.services.packages import POSTGRESQL_PORT
from testbed.services.workload import LEADER, Pod, Workload

PROGRAM, COST, SYNCHRONOUS = "postgres", 4, True
OPTIONS = ["--restricted"]
USER, PASSWORD = "admin", "a test's: pass\\word"


def connection_string(address: str, timeout: float = 10) -> str:
    """Return the options for libpq. A kept connection to a dead node fails after ten seconds."""
    login = {"host": address, "port": POSTGRESQL_PORT, "user": USER, "password": PASSWORD, "dbname": "postgres"}
    limits = {"keepalives_idle": 2, "keepalives_interval": 2, "tcp_user_timeout": 10_000}
    return psycopg.conninfo.make_conninfo(
        gssencmode="disable", connect_timeout=int(min(timeout, 10)), **login, **limits
    )


@contextlib.contextmanager
def session(address: str, timeout: float) -> Iterator[psycopg.Connection[Any]]:
    """Open a connection, and cut it after a time. Canceling a commit that waits would make it look acknowledged."""
    try:
        connection = psycopg.connect(connection_string(address, timeout), autocommit=True)
        with contextlib.closing(connection), socket.socket(fileno=os.dup(connection.fileno())) as duplicate:

            def cut() -> None:
                with contextlib.suppress(OSError):
                    duplicate.shutdown(socket.SHUT_RDWR)

            timer = threading.Timer(timeout, cut)
            timer.start()
            try:
                yield connection
            finally:
                timer.cancel()
                timer.join()
    except psycopg.Error as error:
        raise ResponseError(str(error)) from error


def sql(address: str, statement: str, timeout: float = TIMEOUT_SECONDS) -> list[str]:
    """Run a statement over a new connection, and return the first column as text. It returns only after the commit."""
    with session(address, timeout) as connection:
        result = connection.execute(statement).pgresult
        assert result is not None
        return [(result.get_value(row, 0) or b"").decode() for row in range(result.ntuples)]


def prepare(workload: Workload) -> None:
    """Enforce Pod Security, and set the password."""
    workload.kubectl("label", "namespace", workload.namespace, "pod-security.kubernetes.io/enforce=restricted")
    set_password(workload)


def set_password(workload: Workload) -> None:
    """Replace the password with one that the clients know, and that needs escaping."""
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
