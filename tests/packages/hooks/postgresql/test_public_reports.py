"""Try what users have reported on GitHub, in patroni/patroni and cloudnative-pg/cloudnative-pg."""

import os
import signal

import psycopg
import pytest

from tests.packages.hooks.postgresql.group import (
    assert_rows,
    discard_log,
    diverge,
    elect,
    insert,
    populate_leader_first,
)
from tests.packages.hooks.postgresql.member import Member


def test_switchover_ends_although_archiver_and_subscriber_block_the_shutdown(empty_members: list[Member]) -> None:
    """See Patroni's reports 1905 and 3522."""
    a, b, c = empty_members
    a.configure(archive_mode="on", archive_command="sleep 600", wal_level="logical", wal_sender_timeout=0)
    populate_leader_first(empty_members)
    a.run("CREATE PUBLICATION shop FOR ALL TABLES", "SELECT pg_create_logical_replication_slot('shop', 'pgoutput')")
    start = b"START_REPLICATION SLOT shop LOGICAL 0/0 (proto_version '1', publication_names 'shop')"
    assert a.session(replication="database").pgconn.exec_(start).status == psycopg.pq.ExecStatus.COPY_BOTH
    insert(a, "second")
    elect(b, a, c)
    assert_rows(empty_members, "first second")


def test_former_leader_returns_although_a_rewind_lacks_log(postgresql: list[Member]) -> None:
    """See Patroni's report 962."""
    a, b, c = postgresql
    diverge(a, b, c)
    elect(b, c)
    insert(b, "second")
    discard_log(b)
    a.tell(b, postgresql)
    a.start()
    elect(b, a, c)
    assert_rows(postgresql, "first second")
    assert not a.kept_copies


def test_leader_accepts_writes_after_a_backend_or_the_postmaster_is_killed(single: Member) -> None:
    """See Patroni's reports 2841 and 62. In the second, a backend outlives the postmaster."""
    os.kill(single.session().info.backend_pid, signal.SIGKILL)
    single.wait("the crash recovery", lambda: "reinitializing" in single.log)
    elect(single)
    single.session().pgconn.send_query(b"DO $$ BEGIN LOOP END LOOP; END $$")
    single.crash(signal.SIGKILL)
    single.start()
    elect(single)
    insert(single, "second")


def test_asynchronous_switchover_loses_no_commit(empty_members: list[Member]) -> None:
    """See Patroni's report 520."""
    a, b = members = empty_members[:2]
    for member in members:
        member.settings["synchronous"] = False
    populate_leader_first(members)
    b.stop()
    insert(a, "second")
    for member in members:
        member.tell(b, members)
    b.start()
    elect(b, a)
    assert_rows(members, "first second")


def test_follower_joins_a_leader_without_free_connections_after_a_new_password(empty_members: list[Member]) -> None:
    """See CloudNativePG's reports 6761 and 3142."""
    a, b = members = empty_members[:2]
    a.configure(max_connections=10)
    populate_leader_first(members)
    b.stop()
    session = a.session()
    with pytest.raises(psycopg.OperationalError, match="too many clients"):
        _ = [a.session() for _ in range(10)]
    a.password_file.write_text("another")
    b.start()
    for member in members:
        member.wait_for_health(0)
    session.execute("INSERT INTO rows VALUES ('second')")
    assert_rows([b], "first second")


def test_stuck_follower_is_not_ready_and_its_volume_alone_restores_the_group(postgresql: list[Member]) -> None:
    """See CloudNativePG's reports 11134 and 8224."""
    a, b, c = postgresql
    c.stop()
    b.settings["max_lag_bytes"] = 10_000
    b.configure()
    b.run("SELECT pg_wal_replay_pause()")
    insert(a, "second", "CREATE TABLE large AS SELECT generate_series(1, 10000); ")
    b.wait_for_health(2, "bytes of log to replay")
    a.power_off()
    elect(b)
    assert_rows([b], "first second")
