"""Today's hooks for PostgreSQL run on the volumes that earlier hooks have written.

A data directory opens only with its own major version of PostgreSQL, so the frozen hooks create it in each run.
"""

import shutil

from tests.packages.hooks.postgresql.conftest import empty_members, new_databases, postgresql
from tests.packages.hooks.postgresql.group import assert_rows, elect, insert, populate
from tests.packages.hooks.postgresql.member import PLAN
from tests.stored import SAMPLES, load

__all__ = ["empty_members", "new_databases", "postgresql"]


def test_rollout_from_the_released_hooks_and_back(empty_members):
    released = SAMPLES / "postgresql/2baf9306"
    a, b, c = empty_members
    for member in empty_members:
        member.plan = released
    populate(empty_members)
    # Each kind of hooks hands over to each kind.
    steps = [(PLAN, c, c), (PLAN, b, a), (PLAN, a, b), (released, c, a), (released, b, c), (released, a, b)]
    for number, (plan, replaced, leader) in enumerate(steps):
        replaced.stop()
        for name in ("var", "static"):
            shutil.rmtree(replaced.folder / name)
        replaced.plan = plan
        replaced.configure()
        replaced.start()
        replaced.wait_for_health(0)
        elect(leader, *(member for member in empty_members if member is not leader))
        insert(leader, str(number))
    b.run("DROP ROLE pg_habitat")
    assert_rows(empty_members, "0 1 2 3 4 5 first")
    assert not any(member.kept_copies for member in empty_members)


def test_files_beside_the_data_stay_in_force(postgresql):
    a, b, c = postgresql
    a.stop()
    stored = load("postgresql/1761ef06.json")
    for name, text in stored.items():
        (a.data / name).write_text(text)
    a.configure(wrok_mem="1MB")
    a.start()
    elect(a, b, c)
    assert a.sql("SHOW work_mem") == "7MB"
    insert(a, "second")
    assert_rows(postgresql, "first second")
    assert [(a.data / name).read_text() for name in ("group-size", "hooks-write-test")] == ["3\n", "\0" * 512]
