"""Test that members start, follow, and are promoted although their servers answer no SQL."""

import contextlib
import http.client
import shutil

import pytest

from tests.packages.hooks.postgresql.group import (
    assert_rows,
    base_backups,
    elect,
    insert,
    populate_leader_first,
)
from tests.packages.hooks.postgresql.member import Member

LIMITS = {"max_connections": 100, "max_worker_processes": 8, "max_wal_senders": 32, "max_locks_per_transaction": 64}
LIMITS["max_prepared_transactions"] = 0


def overflow_snapshot(leader: Member, *followers: Member) -> None:
    """Write a checkpoint from which a standby cannot build a snapshot."""
    leader.session("BEGIN", *["SAVEPOINT step; INSERT INTO rows VALUES ('open')"] * 100)
    leader.run("CHECKPOINT")
    insert(leader, "second")
    assert_rows(list(followers), "first second")
    for member in followers:
        member.run("CHECKPOINT")


def test_single_member_returns_from_a_crash_with_many_savepoints(single: Member) -> None:
    overflow_snapshot(single)
    single.crash()
    single.start()
    elect(single)
    assert_rows([single], "first second")


@pytest.mark.parametrize("winner", [0, 1], ids=["former leader", "lagging follower"])
def test_group_returns_from_a_power_failure_with_many_savepoints(postgresql: list[Member], winner: int) -> None:
    a, b, c = postgresql
    overflow_snapshot(a, b, c)
    b.power_off()
    insert(a, "third", "SELECT FROM pg_switch_wal(); ")
    leader = postgresql[winner]
    for member in postgresql:
        member.power_off()
    for member in postgresql:
        member.tell(leader, postgresql)
        member.start()
    elect(leader, *(member for member in postgresql if member is not leader))
    assert_rows(postgresql, "first second third")
    assert [base_backups(member) for member in postgresql] == [0, 1, 1]


def test_refused_login_hides_no_commit_and_the_stand_in_protects_the_log(postgresql: list[Member]) -> None:
    a, b, c = postgresql
    b.stop()
    insert(a, "second")
    a.stop()
    c.wait("its last position", lambda: c.health().returncode == 2 and c.position())
    position = c.position()
    c.stop()
    a.password_file.write_text("changed while the group was down")
    c.start()

    def status(path: str) -> int | None:
        connection = http.client.HTTPConnection(c.address, c.port, timeout=5)
        with contextlib.suppress(OSError, http.client.HTTPException), contextlib.closing(connection):
            connection.request("GET", path)
            return connection.getresponse().status
        return None

    c.wait("the stand-in", lambda: status("/observation") == 200)
    c.wait("a refusal", lambda: status("/wal/00000002.history") == 401)
    c.wait("the same position from its files", lambda: c.position() == position)
    b.start()
    elect(b, c)
    assert_rows([b, c], "first second")


def test_follower_with_damaged_files_is_named_until_its_volume_is_replaced(postgresql: list[Member]) -> None:
    a, b, c = postgresql
    c.stop()
    (c.data / "pgdata/global/pg_control").write_text("damaged")
    c.start()
    a.stop()
    for member in (b, c):
        member.tell(b, [b, c])
    b.wait_for_health(2, f"{c.address} cannot read its files")
    c.wait_for_health(2, "delete this pod and its claim")
    c.stop()
    shutil.rmtree(c.data / "pgdata")
    c.start()
    elect(b, c)
    assert_rows([b, c], "first")


def test_limits_that_a_standby_compares_go_down_and_up(empty_members: list[Member]) -> None:
    a, b = members = empty_members[:2]
    low = {name: value // 2 for name, value in LIMITS.items()}
    high = {name: value + 10 for name, value in LIMITS.items()}

    def in_force(member: Member) -> dict[str, int]:
        return {name: int(member.sql(f"SHOW {name}")) for name in LIMITS}

    for member in members:
        member.configure(**low)
    populate_leader_first(members)
    assert in_force(a) == low
    for name, limits in (("raised", high), ("lowered", low)):
        # A rollout replaces the follower, which then leads a member with the old limits.
        for replaced, other in ((b, a), (a, b)):
            replaced.stop()
            replaced.configure(**limits)
            replaced.start()
            elect(replaced, other)
            assert in_force(replaced) == limits
        insert(a, name)
    assert_rows(members, "first lowered raised")


def test_restart_empties_an_unlogged_table_as_the_manual_says(single: Member) -> None:
    single.run("CREATE UNLOGGED TABLE cache AS SELECT 1")
    single.restart()
    elect(single)
    assert single.sql("SELECT count(*) FROM cache") == "0"


def test_health_check_names_the_tablespace_that_prevents_a_base_backup(
    single: Member, empty_members: list[Member]
) -> None:
    single.shell(f"mkdir {single.data}/space")
    single.run(f"CREATE TABLESPACE space LOCATION '{single.data}/space'")
    follower = empty_members[1]
    follower.tell(single, [single, follower])
    follower.start()
    follower.wait_for_health(2, f'"{single.data}/space" exists but is not empty')
