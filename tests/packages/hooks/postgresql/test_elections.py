"""Test orders of events that a cluster produces only by chance. Only proof may allow a promotion or a deletion."""

import shutil
import signal
import subprocess
from dataclasses import replace

import pytest

from tests.packages.hooks.postgresql.group import (
    ROWS,
    SENDER,
    UNCONFIRMED,
    assert_no_commit,
    assert_rows,
    base_backups,
    discard_log,
    diverge,
    elect,
    insert,
    populate,
)
from tests.packages.hooks.postgresql.member import Member
from webhook.rings.gossip.reported import parse_position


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


def test_absent_members_count_until_a_leader_is_promoted_without_them(postgresql: list[Member]) -> None:
    a, b, c = postgresql

    def wait_for_size(member, size):
        member.wait(f"a group of {size}", lambda: (member.data / "group-size").read_text() == f"{size}\n")

    for member in postgresql:
        member.tell(a, [*postgresql, replace(a, address="127.0.0.5"), replace(a, address="127.0.0.6")])
    for member in postgresql:
        wait_for_size(member, 5)
    a.stop()  # Only it and an absent member may have the last commit.
    for leader, follower in ((b, c), (c, b)):
        for member in (b, c):
            member.tell(leader, postgresql)
        follower.wait_for_result(SENDER, leader.address)
        follower.wait("its role", lambda follower=follower: "detached" not in follower.health().stdout)
        assert "Promoting" not in leader.log
        assert (follower.data / "group-size").read_text() == "5\n"

    elect(c, b)
    a.tell(c, postgresql)
    a.start()
    for member in (c, a):
        wait_for_size(member, 3)


def test_followers_report_a_frozen_leader_and_fence_it_while_the_ring_takes_it_for_alive(postgresql) -> None:
    a, b, c = postgresql

    def reported(member):
        return parse_position({"stdout": member.health().stdout})

    for member in postgresql:
        member.wait("its role", lambda member=member: (p := reported(member)) and p.fencing and not p.detached)
    a.send(signal.SIGSTOP, a.folder)
    for member in (b, c):
        member.wait("the end of its stream", lambda member=member: (p := reported(member)) and p.detached)
    b.tell(b, postgresql)
    b.wait_for_health(2, f"{c.address} has not left the former leader")
    assert reported(b).detached
    c.tell(b, postgresql)
    b.wait_for_result("SELECT pg_is_in_recovery()", "f")
    insert(b, "second")

    a.send(signal.SIGCONT, a.folder)
    assert_no_commit(a)
    elect(b, a, c)
    assert_rows(postgresql, "first second")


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
    for name in ("second", "third"):
        insert(a, name, UNCONFIRMED)
    discard_log(a)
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
    assert len(b.kept_copies) == 1


@pytest.mark.parametrize("obstacle", ["BEGIN; TABLE report", "SELECT pg_wal_replay_pause()"], ids=["reader", "pause"])
def test_former_leader_gets_no_confirmation_from_a_blocked_follower(postgresql: list[Member], obstacle: str) -> None:
    a, b, c = postgresql
    a.run("CREATE TABLE report ()")
    c.configure(max_standby_streaming_delay=-1)
    c.wait_for_result("SHOW max_standby_streaming_delay", "-1")
    c.wait_for_result("SELECT count(*) FROM report", "0")
    c.session(obstacle)
    a.run("ALTER TABLE report ADD total int")
    insert(a, "second")
    for member in (b, c):
        member.tell(b, [b, c])
    b.wait_for_result("SELECT pg_is_in_recovery()", "f")
    assert_no_commit(a)
    elect(b, a, c)
    assert_rows(postgresql, "first second")
    assert not a.kept_copies


def test_winner_that_is_behind_the_kept_log_copies_first(postgresql: list[Member]) -> None:
    a, b, c = postgresql
    b.stop()
    insert(a, "second")
    c.stop()
    discard_log(a)
    b.tell(b, [a, b])
    b.start()
    elect(b, a)
    assert_rows([a, b], "first second")


def test_leader_waits_for_a_silent_member_whose_commits_survive_a_forced_promotion(postgresql: list[Member]) -> None:
    a, b, c = postgresql
    b.stop()
    insert(a, "second")
    a.power_off()
    c.power_off()
    b.tell(b, [b, c])
    b.start()
    b.wait_for_health(2, f"{c.address} does not answer")
    assert "Promoting" not in b.log

    b.tell(b, [b], finished=False)  # The ring has declared the others dead.
    b.wait_for_health(2, "waits for the result of an election")
    assert "Promoting" not in b.log

    elect(b)  # The user has forced this member to lead.
    c.tell(b, [b, c])
    c.start()
    elect(b, c)
    assert_rows([b, c], "first")
    (kept,) = c.kept_copies
    c.wait_for_health(1, f"{kept} may have commits")

    c.stop()
    shutil.rmtree(c.data / "pgdata")
    kept.rename(c.data / "pgdata")
    c.tell(c, [c])
    c.start()
    assert_rows([c], "first second")


def test_empty_leader_creates_no_database_while_a_member_is_silent(empty_members: list[Member]) -> None:
    a, b, _ = empty_members
    a.tell(a, [a, b])
    a.start()
    a.wait_for_health(2, f"{b.address} does not answer")
    assert not (a.data / "pgdata").exists()


def test_former_leader_that_wins_again_adopts_the_newer_history(postgresql: list[Member]) -> None:
    a, b, c = postgresql
    diverge(a, b, c)
    elect(b, c)
    insert(b, "second")
    a.start()
    elect(a, b, c)
    assert_rows(postgresql, "first second")


def test_winner_with_a_forked_history_waits_until_another_member_leads(postgresql: list[Member]) -> None:
    a, b, c = postgresql
    for member in postgresql:
        member.stop()
    a.tell(a, [a])
    a.start()
    elect(a)
    a.crash()  # No other member has learned of this promotion.
    for member in (b, c):
        member.tell(b, [b, c])
        member.start()
    elect(b, c)
    insert(b, "second")

    for member in postgresql:
        member.tell(a, postgresql)
    a.start()
    for member in (b, c):
        a.wait_for_health(2, f"{member.address} has a different history")
    assert a.sql("SELECT pg_is_in_recovery()") == "t"
    elect(b, a, c)
    assert_rows(postgresql, "first second")


def test_winner_with_another_database_waits(empty_members: list[Member]) -> None:
    a, b = members = empty_members[:2]
    for member in members:
        member.settings["synchronous"] = False
        populate([member])
    a.stop()
    for member in members:
        member.tell(a, members)
    a.start()
    a.wait_for_health(2, f"{b.address} has a different history")
    assert not b.kept_copies


def test_hung_leader_fails_its_health_check_and_is_replaced(postgresql: list[Member]) -> None:
    a, b, c = postgresql
    a.send(signal.SIGSTOP, a.data)
    a.wait_for_health(2, "PostgreSQL hangs")
    elect(b, a, c)
    insert(b, "second")
    assert_rows(postgresql, "first second")
