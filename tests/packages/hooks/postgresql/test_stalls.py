"""Test that a leader fails its health check for a volume that stores nothing, and never for a slow or idle one."""

import contextlib
import mmap
import os
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path

import pytest

from testbed.node import disks
from tests.packages.hooks.postgresql.group import assert_rows, elect, insert, populate_leader_first
from tests.packages.hooks.postgresql.member import Member
from tests.support.nightly import nightly

pytestmark = pytest.mark.skipif(
    os.getuid() != 0 or not Path("/dev/loop-control").exists(), reason="loop devices need root"
)
needs_throttling = pytest.mark.skipif(
    not Path("/sys/fs/cgroup/blkio").exists(), reason="with cgroup v2, only a pod's disk can be throttled"
)

MAP_LOCKED = 0x2000
"""See mmap(2). Python has no name for this flag."""
CONTROL_SECONDS = 35
"""A stall fails the health check well within this time."""
STALLED = "its volume stores nothing"
LARGE = "CREATE TABLE large AS SELECT repeat('x', 1000) FROM generate_series(1, 20000)"


def disk(member: Member) -> Path:
    """Return the file system that has the image of a member's volume. If it is frozen, the volume's device hangs."""
    return member.folder / "disk"


@pytest.fixture
def members(empty_members: list[Member]) -> Iterator[list[Member]]:
    """Members that have not started. Each has a volume of its own, which also keeps `var`."""
    with contextlib.ExitStack() as cleanup:
        for member in empty_members:
            for folder, image, size, options in (
                (disk(member), member.folder / "image", "600M", ()),
                (member.data, disk(member) / "image", "400M", disks.SHORT_EXTENTS),
            ):
                folder.mkdir(parents=True)
                cleanup.enter_context(disks.file_system(folder, image, size, options=options))
            (member.data / "var").mkdir()
            (member.folder / "var").symlink_to("data/var")
            cleanup.callback(member.stop)
            member.tell(empty_members[0], empty_members)
            member.configure(fsync="on")
        yield empty_members


def evict(file: Path) -> None:
    """Remove a file from the page cache."""
    with file.open() as content:
        os.posix_fadvise(content.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


@contextlib.contextmanager
def kept_in_cache(folder: Path) -> Iterator[None]:
    """Keep a folder's files in the page cache. A machine that is short of memory could evict them at any time."""
    with contextlib.ExitStack() as mappings:
        for file in (file for file in folder.iterdir() if file.stat().st_size):
            with file.open() as content:
                mappings.enter_context(mmap.mmap(content.fileno(), 0, mmap.MAP_SHARED | MAP_LOCKED, mmap.PROT_READ))
        yield


def send(member: Member, statement: str) -> None:
    member.session().pgconn.send_query(statement.encode())


def assert_stays_healthy(member: Member) -> None:
    end = time.monotonic() + CONTROL_SECONDS
    while time.monotonic() < end:
        check = member.health()
        assert check.returncode == 0, check.stdout
        time.sleep(1)


def test_leader_stays_healthy_with_an_open_transaction_and_without_followers(members: list[Member]) -> None:
    a, b, c = members
    populate_leader_first(members)
    a.session("BEGIN", "INSERT INTO rows VALUES ('open')")
    b.stop()
    c.stop()
    send(a, "INSERT INTO rows VALUES ('second')")
    a.wait_for_result("SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep'", "1")
    assert_stays_healthy(a)


@needs_throttling
@pytest.mark.parametrize("work", [nightly("reads"), nightly("checkpoint"), "commit"])
def test_leader_stays_healthy_while_its_slow_volume_flushes_no_log(members: list[Member], work: str) -> None:
    a = members[0]
    a.configure(shared_buffers="64MB", wal_buffers="32MB", bgwriter_lru_maxpages=0, autovacuum="off")
    populate_leader_first(members)
    if work != "commit":
        a.run(LARGE)
    if work == "reads":
        a.run("VACUUM FREEZE large", "CHECKPOINT")
        a.restart()
        elect(*members)
        evict(a.data / "pgdata" / a.sql("SELECT pg_relation_filepath('large')"))
    statement = {"reads": "SELECT count(*) FROM large", "checkpoint": "CHECKPOINT", "commit": LARGE}[work]
    with disks.throttled(a.data, a.postmaster, 256 * 1024):
        send(a, statement)
        assert_stays_healthy(a)
        assert a.sql(f"SELECT state FROM pg_stat_activity WHERE query = $${statement}$$") == "active"


@pytest.mark.parametrize("layer", ["file system", "device"])
def test_frozen_leader_is_replaced_and_follows_after_the_thaw(members: list[Member], layer: str) -> None:
    a, b, c = members
    populate_leader_first(members)
    client = a.session()
    subprocess.run(["sync", "-f", a.data], check=True)
    # A login that had to read its catalogs would hang, and the health check would report that instead.
    with kept_in_cache(a.data / "pgdata/global"), disks.frozen(a.data if layer == "file system" else disk(a)):
        evict(a.data / "pgdata/postgresql.auto.conf")  # The run hook reads it, and so hangs with the device.
        client.pgconn.send_query(b"INSERT INTO rows VALUES ('never acknowledged')")
        a.wait_for_health(2, STALLED)
        a.tell(b, members)
        a.wait_for_health(2, "PostgreSQL was killed")
        for member in (b, c):
            member.tell(b, members)
        b.wait_for_result("SELECT pg_is_in_recovery()", "f")
        insert(b, "second")
    elect(b, a, c)
    assert_rows(members, "first second")
    assert not a.kept_copies


def test_asynchronous_successor_does_not_wait_for_the_frozen_leader(members: list[Member]) -> None:
    a, b = members = members[:2]
    for member in members:
        member.settings["synchronous"] = False
    populate_leader_first(members)
    with disks.frozen(a.data):
        send(a, "CREATE TABLE unfinished ()")
        a.wait_for_health(2, STALLED)
        for member in members:
            member.tell(b, members)
        b.wait_for_result("SELECT pg_is_in_recovery()", "f")
        insert(b, "second")
    elect(b, a)
    assert_rows(members, "first second")


def test_frozen_leader_stays_ready_while_no_other_members_could_commit(members: list[Member]) -> None:
    a, b, c = members
    populate_leader_first(members)
    client = a.session()
    with disks.frozen(a.data), disks.frozen(b.data):
        with disks.frozen(c.data):
            client.pgconn.send_query(b"INSERT INTO rows VALUES ('second')")
            a.wait_for_health(1, STALLED)
        a.wait("the answer of c", (a.folder / f"static/stall/works.{c.address}").exists)
        assert a.health().returncode == 1
    a.wait_for_health(0)
    assert_rows(members, "first second")
    for member in (b, c):
        member.wait_for_result("SELECT count(*) FROM pg_replication_slots", "0")
