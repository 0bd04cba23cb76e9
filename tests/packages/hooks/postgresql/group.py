"""Announce elections to members, and write and check their rows."""

import contextlib
import re
import signal
import subprocess

from tests.packages.hooks.postgresql.member import Member

ROWS = "SELECT string_agg(name, ' ' ORDER BY name) FROM rows"
STREAMING = "SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming' AND application_name = 'member'"
SENDER = "SELECT sender_host FROM pg_stat_wal_receiver"
UNCONFIRMED = "SET synchronous_commit = local; "


def elect(leader: Member, *followers: Member) -> None:
    """Tell these members the result of an election, and wait until they replicate and are healthy."""
    members = [leader, *followers]
    for member in members:
        member.tell(leader, members)
    leader.wait_for_result("SELECT pg_is_in_recovery()", "f")
    for member in followers:
        member.wait_for_result(SENDER, leader.address)
    leader.wait_for_result(STREAMING, str(len(followers)))
    for member in members:
        member.wait("health", lambda member=member: member.health().returncode < 2)


def insert(member: Member, name: str, before: str = "") -> None:
    assert member.sql(f"{before}INSERT INTO rows VALUES ('{name}')") == ""


def assert_no_commit(former_leader: Member) -> None:
    """Assert that a write waits, or fails because the hook has seen the new history and restarts the server."""
    with contextlib.suppress(subprocess.TimeoutExpired):
        output = former_leader.sql("INSERT INTO rows VALUES ('never acknowledged')", timeout=2)
        assert re.search("read-only transaction|connection to server (was lost|.* failed)", output), output


def assert_rows(members: list[Member], rows: str) -> None:
    for member in members:
        member.wait_for_result(ROWS, rows)


def base_backups(member: Member) -> int:
    return member.log.count("Taking a base backup")


def populate(members: list[Member]) -> None:
    """Start empty members, and let them replicate a table with one row. The first one leads."""
    for member in members:
        member.tell(members[0], members)
        member.start()
    elect(*members)
    _create_table(members)


def populate_leader_first(members: list[Member]) -> None:
    """Do the same with less CPU time: the followers' hooks, which would poll the leader, pause until it is ready."""
    leader, *followers = members
    with contextlib.ExitStack() as paused:
        for member in members:
            member.tell(leader, members)
            member.start()
        for member in followers:
            member.wait("its stand-in", member.listens)
            member.process.send_signal(signal.SIGSTOP)
            paused.callback(member.process.send_signal, signal.SIGCONT)
        leader.wait_for_result("SELECT pg_is_in_recovery()", "f")
    # A new follower is not healthy until the leader has sent something, which takes an idle one seconds.
    leader.wait_for_result(STREAMING, str(len(followers)))
    _create_table(members)
    elect(*members)


def _create_table(members: list[Member]) -> None:
    insert(members[0], "first", "CREATE TABLE rows (name text); ")
    assert_rows(members, "first")


def discard_log(member: Member) -> None:
    """Make a primary remove the log that it has written so far."""
    settings, keeps_log = member.settings, "SELECT setting <> '0' FROM pg_settings WHERE name ~ '^wal_keep_'"
    member.settings = settings | {"wal_keep_megabytes": "0"}
    member.configure()
    member.wait_for_result(keeps_log, "f")
    for _ in range(3):
        member.run(f"{UNCONFIRMED}SELECT txid_current(), pg_switch_wal(); CHECKPOINT")
    # Otherwise, the checkpoint of one base backup could remove the log that follows another.
    member.settings = settings
    member.configure()
    member.wait_for_result(keeps_log, "t")


def diverge(leader: Member, *followers: Member) -> None:
    """Crash a leader after a commit that no follower has. The followers restart."""
    for member in followers:
        member.stop()
    insert(leader, "never confirmed", UNCONFIRMED)
    leader.crash()
    for member in followers:
        member.start()
