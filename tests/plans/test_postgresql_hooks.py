"""Test the hooks for PostgreSQL with real servers, in orders of events that a cluster produces only by chance.

POSTGRESQL_BIN=FOLDER selects the programs of another version than Debian's.
"""

from __future__ import annotations

import contextlib
import os
import shutil
import socket
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.plans.postgresql_member import Member

ROWS = "SELECT string_agg(name, ' ' ORDER BY name) FROM rows"
STREAMING = "SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming' AND sync_state = 'quorum'"
SENDER = "SELECT sender_host FROM pg_stat_wal_receiver"
UNCONFIRMED = "SET synchronous_commit = local; "


@pytest.fixture
def postgresql() -> Iterator[list[Member]]:
    """Three members that replicate a table with one row. The first one leads."""
    programs = os.environ.get("POSTGRESQL_BIN") or max(Path("/usr/lib/postgresql").glob("*/bin"), default=None)
    busybox = shutil.which("busybox")
    assert programs, "apt-get install postgresql"
    assert busybox, "apt-get install busybox-static"
    with socket.create_server(("127.0.0.1", 0)) as probe:
        port = probe.getsockname()[1]
    # PostgreSQL does not run as root, and other users cannot enter tmp_path.
    with tempfile.TemporaryDirectory() as name, contextlib.ExitStack() as cleanup:
        folder = Path(name)
        folder.chmod(0o755)
        subprocess.run([busybox, "--install", "-s", folder], check=True)
        (password := folder / "password").write_text("it's: a\\b $x")
        members = [Member(f"127.0.0.{n}", port, folder / str(n), f"{programs}:{folder}", password) for n in (2, 3, 4)]
        for member in members:
            member.tell(members[0], members[:1])
            member.start()
            cleanup.callback(member.stop)
        members[0].wait("a database", members[0].position)
        elect(*members)
        insert(members[0], "first", "CREATE TABLE rows (name text); ")
        assert_rows(members, "first")
        yield members


def elect(leader: Member, *followers: Member) -> None:
    """Tell these members the result of an election, and wait until they replicate and are healthy."""
    members = [leader, *followers]
    for member in members:
        member.tell(leader, members)
    leader.wait("the promotion", lambda: leader.sql("SELECT pg_is_in_recovery()") == "f")
    for member in followers:
        member.wait("streaming", lambda member=member: member.sql(SENDER) == leader.address)
    leader.wait("the followers", lambda: leader.sql(STREAMING) == str(len(followers)))
    for member in members:
        member.wait("health", lambda member=member: member.health().returncode == 0)


def insert(member: Member, name: str, before: str = "") -> None:
    assert member.sql(f"{before}INSERT INTO rows VALUES ('{name}')") == ""


def assert_rows(members: list[Member], rows: str) -> None:
    for member in members:
        member.wait(f"the rows {rows}", lambda member=member: member.sql(ROWS) == rows)


def base_backups(member: Member) -> int:
    return member.log.count("Taking a base backup")


def test_switchovers_and_a_restart_need_no_base_backup(postgresql: list[Member]) -> None:
    a, b, c = postgresql
    before = a.position()
    elect(b, a, c)
    insert(b, "second")
    for member in postgresql:
        member.stop()
        (member.data / "pgdata").chmod(0o2770)  # as the kubelet does for fsGroup
    for member in postgresql:
        member.start()
    elect(b, a, c)
    assert_rows(postgresql, "first second")
    assert [base_backups(member) for member in postgresql] == [0, 1, 1]
    assert 0 < (before or 0) < (a.position() or 0)


def test_lagging_successor_fetches_the_last_commit_and_former_leader_is_rewound(postgresql: list[Member]) -> None:
    a, b, c = postgresql
    b.stop()
    insert(a, "second")
    c.stop()
    with pytest.raises(subprocess.TimeoutExpired):
        a.sql("INSERT INTO rows VALUES ('never acknowledged')", timeout=2)
    a.crash()
    for member in (b, c):
        member.start()
        member.wait("a position", member.position)
        assert (member.health().returncode, member.health().stdout.splitlines()[0]) == (2, "synchronous: true")
    assert (b.position() or 0) < (c.position() or 0)
    assert a.position() is None

    elect(b, c)
    insert(b, "third")
    a.tell(b, postgresql)
    a.start()
    elect(b, a, c)
    assert_rows(postgresql, "first second third")
    assert "Rewinding" in a.log
    assert base_backups(a) == 0


def test_brief_wrong_results_change_no_data(postgresql: list[Member]) -> None:
    a, b, c = postgresql
    b.tell(c, postgresql)
    c.tell(c, postgresql)
    b.wait("the new result", lambda: f"follows {c.address}" in b.log)
    c.wait("the new result", lambda: "This member leads" in c.log)
    insert(a, "second")
    elect(a, b, c)
    assert_rows(postgresql, "first second")
    assert "Promoting" not in c.log
    assert [base_backups(member) for member in postgresql] == [0, 1, 1]


def test_successor_waits_for_a_member_that_still_confirms_commits(postgresql: list[Member]) -> None:
    a, b, c = postgresql
    b.tell(b, [b, c])  # It takes the former leader for dead, but c has not heard of the election.
    b.wait("the new result", lambda: "This member leads" in b.log)
    for name in ("second", "third"):
        insert(a, name)
        b.wait("the row", lambda name=name: name in b.sql(ROWS))
    assert "Promoting" not in b.log
    elect(b, c)
    assert_rows([b, c], "first second third")


def test_timelines_with_the_same_number_are_told_apart(postgresql: list[Member]) -> None:
    a, b, c = postgresql
    a.stop()
    c.stop()
    elect(b)
    insert(b, "abandoned", UNCONFIRMED)
    b.crash()
    c.start()
    elect(c)
    insert(c, "confirmed", UNCONFIRMED)
    b.tell(c, [b, c])
    b.start()
    elect(c, b)
    assert_rows([b, c], "confirmed first")


def test_follower_takes_a_base_backup_if_it_cannot_continue(postgresql: list[Member]) -> None:
    a, b, c = postgresql
    b.stop()
    c.stop()
    (c.data / "rewinding").touch()
    a.settings["wal_keep_megabytes"] = "0"
    a.tell(a, postgresql)
    a.wait("the setting", lambda: a.sql("SELECT setting FROM pg_settings WHERE name ~ '^wal_keep_'") == "0")
    for name in ("second", "third"):
        insert(a, name, UNCONFIRMED)
        a.sql("SELECT pg_switch_wal(); CHECKPOINT")
    b.start()
    c.start()
    elect(a, b, c)
    assert_rows(postgresql, "first second third")
    assert [base_backups(member) for member in postgresql] == [0, 2, 2]


def test_empty_leader_copies_a_member_and_never_erases_another_database(postgresql: list[Member]) -> None:
    a, b, c = postgresql
    a.stop()
    shutil.rmtree(a.data / "pgdata")
    a.start()
    elect(a, b, c)
    assert_rows(postgresql, "first")

    for member in postgresql:
        member.stop()
    shutil.rmtree(a.data / "pgdata")
    a.tell(a, [a])
    a.start()
    elect(a)
    b.start()
    elect(a, b)
    assert "does not exist" in b.sql(ROWS)
    assert len(list(b.data.glob("pgdata.[0-9]*/PG_VERSION"))) == 1


def test_changed_password_takes_effect_and_members_use_it(postgresql: list[Member]) -> None:
    a, b, c = postgresql
    a.password_file.write_text("another")
    assert_rows(postgresql, "first")
    elect(c, a, b)
    insert(c, "second")
