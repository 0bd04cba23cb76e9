"""Test that the hooks delete only their own copies, and never take what they cannot read for absent."""

import shutil
from pathlib import Path

from tests.packages.hooks.postgresql.group import assert_rows, elect, insert, populate
from tests.packages.hooks.postgresql.member import Member


def add_folder(folder: Path) -> Path:
    """Create a folder that the hooks are permitted to delete, and return a file in it."""
    folder.mkdir(parents=True)
    folder.chmod(0o777)
    (folder / "notes").write_text("the only copy")
    return folder / "notes"


def test_member_waits_for_data_that_it_cannot_open(single: Member) -> None:
    pgdata = single.data / "pgdata"
    single.stop()
    for folder in (pgdata, single.data):
        mode = folder.stat().st_mode
        folder.chmod(0)  # The hooks cannot enter it, as if root had restored it.
        try:
            single.start()
            single.wait_for_health(2, f"{pgdata} is not a data folder")
            single.stop()
        finally:
            folder.chmod(mode)
        (single.folder / "static/status").unlink()

    # A backup is unpacked one level too deep, and then one level too high.
    backup = pgdata.rename(single.data / "backup")
    single.shell(f"mkdir {pgdata} && mv {backup} {pgdata}")
    single.start()
    single.wait_for_health(2, f"{pgdata} is not a data folder")
    single.stop()
    (single.folder / "static/status").unlink()
    single.shell(f"mv {pgdata}/backup/* {single.data} && rm -r {pgdata}")
    single.start()
    single.wait_for_health(2, f"{pgdata} is not a data folder")

    single.shell(f"cd {single.data} && mkdir .backup && mv base global pg_* PG_* post* .backup && mv .backup pgdata")
    elect(single)
    assert_rows([single], "first")
    assert single.log.count("Creating a database") == 1


def test_folders_of_the_user_and_of_earlier_hooks_stay(empty_members: list[Member]) -> None:
    a, b = members = empty_members[:2]
    files = [add_folder(member.data / name) for member in members for name in ("pgdata.new", "pgdata.old")]
    for member in members:
        (member.data / "pgdata").mkdir()  # The public plan leaves an empty one.
    populate(members)
    b.stop()
    (b.data / "rewinding").touch()  # The first hooks wrote an empty marker.
    b.start()
    elect(a, b)
    assert all(file.exists() for file in files)
    assert not b.kept_copies
    for name in ("pgdata.new", "pgdata.old"):
        b.wait_for_health(1, f"{b.data / name} is not in use")


def test_interrupted_replacement_is_undone(single: Member) -> None:
    for old, new in (("hooks-scratch/old", "hooks-scratch/new"), ("pgdata.old", "pgdata.new")):
        single.stop()
        single.shell(f"cd {single.data} && mkdir -p {new} && mv pgdata {old}")
        single.start()
        assert_rows([single], "first")
        assert not (single.data / "hooks-scratch").exists()


def test_data_that_appears_during_a_base_backup_is_kept(single: Member, empty_members: list[Member]) -> None:
    follower = empty_members[1]
    (programs := follower.folder / "bin").mkdir(parents=True)
    restore = f"mkdir {follower.data}/pgdata && echo restored > {follower.data}/pgdata/notes"
    real = shutil.which("pg_basebackup", path=follower.path)
    (programs / "pg_basebackup").write_text(f'#!/bin/sh\n{restore}\nexec {real} "$@"\n')
    (programs / "pg_basebackup").chmod(0o755)
    follower.path = f"{programs}:{follower.path}"
    follower.tell(single, [single, follower])
    follower.start()
    elect(single, follower)
    assert [(folder / "notes").read_text() for folder in follower.kept_copies] == ["restored\n"]


def test_member_states_no_position_from_a_part_of_its_log(empty_members: list[Member]) -> None:
    a, b = members = empty_members[:2]
    populate(members)
    insert(a, "second", "SELECT FROM pg_switch_wal(); ")
    segment = a.sql("SELECT pg_walfile_name(pg_current_wal_lsn())")
    b.power_off()
    a.power_off()
    observation = b.folder / "static/stand-in/observation"
    for name in (segment, "00000002.history"):
        file = b.data / "pgdata/pg_wal" / name
        file.chmod(0)
        observation.unlink(missing_ok=True)
        b.start()
        b.wait("its stand-in", observation.exists)
        assert observation.read_text().split()[1] == "unreadable"
        b.stop()
        file.chmod(0o600)
