"""Define what the shared scenarios need from a database. The modules `replication` and `postgresql` provide it."""

import contextlib
from collections.abc import Sequence
from typing import Protocol

from testbed.services import postgresql, replication
from testbed.services.application import application
from testbed.services.clients import FAILURES, Traffic
from testbed.services.packages import POSTGRESQL
from testbed.services.workload import Pod, Workload


class Database(Protocol):
    """A key names either entries that are written at once, or the numbers that a client adds one at a time."""

    PROGRAM: str
    OPTIONS: list[str]
    """The options that `new` needs beside the topology."""
    COST: int
    """The factor by which `operations` reduces its entries and requests, which take more CPU time than in Redis."""
    SYNCHRONOUS: bool
    """Whether acknowledged writes must survive a crash of the leader."""

    def prepare(self, workload: Workload) -> None: ...
    def is_master(self, address: str) -> bool: ...
    def replicates(self, pods: Sequence[Pod]) -> bool: ...
    def server_id(self, address: str) -> str: ...
    def write_entries(self, address: str, key: str, entries: int) -> None: ...
    def count_entries(self, address: str, key: str) -> int: ...
    def add(self, address: str, key: str, number: int) -> None: ...
    def numbers(self, address: str, key: str) -> set[int]: ...


def database_of(package: str) -> Database:
    return postgresql if package == POSTGRESQL else replication


def other_clients(database: Database, workload: Workload) -> contextlib.AbstractContextManager[None]:
    """Return a context in which an application uses the group, if there is one for this database and a follower."""
    has_application = database is postgresql and workload.spec["replicas"] > 1
    return application(workload) if has_application else contextlib.nullcontext()


def has_entries(database: Database, pod: Pod, key: str, entries: int) -> bool:
    with contextlib.suppress(*FAILURES):
        return bool(pod.address and database.count_entries(pod.address, key) == entries)
    return False


def lost_writes(database: Database, address: str, key: str, traffic: Traffic) -> list[float]:
    """Return when the writes that a server lacks were acknowledged. The client may still run."""
    acknowledged = traffic.succeeded.copy()
    return sorted(acknowledged[number] for number in acknowledged.keys() - database.numbers(address, key))
