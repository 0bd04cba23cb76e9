"""Test a primary that has kept running behind a partition, and leads again after the others have had another leader."""

import signal
import time
from collections.abc import Iterator

import pytest

from tests.packages.hooks.postgresql.group import SENDER, assert_rows, elect, insert, populate_leader_first
from tests.packages.hooks.postgresql.member import Member
from tests.support.nightly import nightly

WAITS = "may have commits that its leader"
LOOK_SECONDS = 20
"""A primary without a follower has compared the histories of the others after this time."""


@pytest.fixture
def five(empty_members: list[Member]) -> Iterator[list[Member]]:
    first = empty_members[0]
    more = [
        Member(f"127.0.0.{n}", first.port, first.folder.with_name(str(n)), first.path, first.password_file)
        for n in (5, 6)
    ]
    try:
        populate_leader_first([*empty_members, *more])
        yield [*empty_members, *more]
    finally:
        for member in more:
            member.remove()


def commit_without(leader: Member, successor: Member, *followers: Member) -> None:
    """Stop a leader's processes until the others have elected, and have taken a commit."""
    leader.send(signal.SIGSTOP, leader.folder)
    elect(successor, *followers)
    insert(successor, "second")
    assert_rows([successor, *followers], "first second")
    leader.send(signal.SIGCONT, leader.folder)


@pytest.mark.usefixtures("empty_members")
@pytest.mark.parametrize("group", ["postgresql", nightly("five")])
def test_returning_primary_takes_over_the_commits_of_its_successor(group: str, request: pytest.FixtureRequest) -> None:
    a, *others = members = request.getfixturevalue(group)
    commit_without(a, *others)
    elect(a, *others)
    insert(a, "third")
    assert a.sql("SELECT count(*) FROM rows") == "3"
    assert_rows(members, "first second third")
    assert not any(member.kept_copies for member in members)


def test_later_history_is_kept_until_the_absent_member_is_back(postgresql: list[Member]) -> None:
    a, b, c = postgresql
    commit_without(a, b, c)
    b.stop()
    for member in (a, c):
        member.tell(a, [a, c])
    c.wait_for_health(2, WAITS)
    b.tell(a, postgresql)
    b.start()
    elect(a, b, c)
    assert_rows(postgresql, "first second")


@pytest.mark.parametrize("way_out", ["force", "new volume"])
def test_advice_ends_the_wait_for_an_absent_member(postgresql: list[Member], way_out: str) -> None:
    a, b, c = postgresql
    commit_without(a, b, c)
    b.stop()
    for member in (a, c):
        member.tell(a, [a, c])
    c.wait_for_health(2, WAITS)
    if way_out == "force":
        elect(c, a)
        assert_rows([a, c], "first second")
        return
    c.stop()
    (c.data / "pgdata").rename(c.data / "deleted")
    c.start()
    elect(a, c)
    insert(a, "third")
    b.tell(a, postgresql)
    b.start()
    elect(a, b, c)
    assert_rows(postgresql, "first third")
    assert len(b.kept_copies) == 1


def test_promotion_that_nobody_followed_erases_no_later_commit(postgresql: list[Member]) -> None:
    a, b, c = postgresql
    for member in (a, b):
        member.send(signal.SIGSTOP, member.folder)
    c.tell(b, [b, c])
    accepted = c.folder / "static/postgresql.conf.leader"
    c.wait("the result", lambda: accepted.read_text() == b.address)
    c.process.send_signal(signal.SIGSTOP)  # It is a witness, and never streams from b.
    b.tell(b, [b, c])
    b.send(signal.SIGCONT, b.folder)
    b.wait_for_result("SELECT pg_is_in_recovery()", "f")
    b.send(signal.SIGSTOP, b.folder)
    for member in (a, c):
        member.tell(a, [a, c])
        member.send(signal.SIGCONT, member.folder)
    c.wait_for_result(SENDER, a.address)
    insert(a, "second")
    c.stop()
    for member in (a, b):
        member.tell(a, [a, b])
    b.send(signal.SIGCONT, b.folder)
    b.wait_for_health(2, WAITS)
    c.start()
    elect(a, b, c)
    assert_rows(postgresql, "first second")
    assert "restarts as a standby" not in a.log


def test_returning_primary_keeps_its_history_if_a_member_was_no_witness(five: list[Member]) -> None:
    """That member may have confirmed its commits."""
    a, b, c, d, e = five
    e.stop()
    a.send(signal.SIGSTOP, a.folder)
    elect(b, c, d)
    e.tell(b, [b, c, d, e])
    e.start()
    elect(b, c, d, e)
    a.send(signal.SIGCONT, a.folder)
    elect(a, b, c, d, e)
    insert(a, "second")
    assert_rows(five, "first second")
    assert b.kept_copies


def test_primary_keeps_the_commits_that_an_absent_follower_has_confirmed(five: list[Member]) -> None:
    a, d, b, c, e = five
    elect(b, c, e)
    elect(a, d)
    insert(a, "second")
    a.wait("the smaller size", lambda: (a.data / "group-size").read_text().strip() == "3")
    d.stop()
    for member in (a, b, c, e):
        member.tell(a, [a, b, c, e])
    b.wait_for_health(2, WAITS)
    time.sleep(LOOK_SECONDS)
    d.tell(a, five)
    d.start()
    elect(*five)
    assert_rows(five, "first second")
