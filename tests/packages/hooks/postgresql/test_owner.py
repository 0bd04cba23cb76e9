"""Test that the hooks depend on nothing that the owner can change with SQL, a session, a dump, or a setting."""

import hashlib
import re

import psycopg
import pytest

from testbed import ROOT
from testbed.manual.page import commands, restore_command
from tests.packages.hooks.postgresql.group import (
    assert_rows,
    discard_log,
    elect,
    insert,
    populate,
    populate_leader_first,
)
from tests.packages.hooks.postgresql.member import Member

MANUAL = (ROOT / "docs/postgresql.md").read_text()


def test_changed_password_takes_effect_and_is_never_shown(empty_members: list[Member]) -> None:
    a, b = members = empty_members[:2]
    for member in members:
        member.configure(log_min_duration_statement=0, log_statement="all")
        member.configure(shared_preload_libraries="pg_stat_statements", **{"pg_stat_statements.track": "all"})
    populate_leader_first(members)
    a.run("CREATE EXTENSION pg_stat_statements")
    a.password_file.write_text("swordfish")
    assert_rows(members, "first")
    elect(b, a)
    insert(b, "second")
    for member in members:
        statements = member.sql("SELECT query FROM pg_stat_statements")
        assert "FROM rows" in statements
        assert "swordfish" not in statements + member.log


def test_group_with_a_slow_restore_command_fails_over(postgresql: list[Member]) -> None:
    a, b, c = postgresql
    for member in postgresql:
        member.configure(restore_command="sleep 0.6; false")
    for member in postgresql:
        member.wait_for_result("SHOW restore_command", "sleep 0.6; false")
    insert(a, "second")
    a.crash()
    elect(b, c)
    insert(b, "third")
    assert_rows([b, c], "first second third")


def test_password_with_line_breaks_works_and_one_that_cannot_is_refused(empty_members: list[Member]) -> None:
    a, b = members = empty_members[:2]
    populate_leader_first(members)
    password = "två\r\nlines\r"

    def is_accepted() -> bool:
        return "in force" in a.shell("psql -Xwd postgres -c \"SELECT 'in force'\" || true", PGPASSWORD=password)

    a.password_file.write_bytes(f"{password}\n".encode())
    a.wait("the new password", is_accepted)
    session = a.session(password=password)
    b.restart()
    b.wait_for_health(0)
    for refused, problem in ((b"caf\xe9", "is not UTF-8 text"), (b"md5" + b"0" * 32, "is a hash")):
        a.password_file.write_bytes(refused)
        for member in members:
            member.wait_for_health(1, problem)
    session.execute("SELECT pg_terminate_backend(pid) FROM pg_stat_replication")
    session.execute("SET statement_timeout = '150s'")
    session.execute("INSERT INTO rows VALUES ('second')")
    assert session.execute("SELECT count(*) FROM pg_stat_replication").fetchone() != (0,)
    a.run(password=password)


def test_single_member_takes_a_hash_as_its_password(single: Member) -> None:
    digest = hashlib.md5(b"plainadmin").hexdigest()
    single.password_file.write_text(f"md5{digest}")
    query = "psql -XAtwd postgres -c \"SELECT 'in force'\" || true"
    single.wait("the hash", lambda: "in force" in single.shell(query, PGPASSWORD="plain"))


def test_change_of_the_own_hba_file_takes_effect_or_is_named(single: Member) -> None:
    def write(method: str) -> None:
        lines = [f"host all shop all {method}", "hostssl all all all md5", "host all all all md5"]
        (new := rules.with_suffix(".new")).write_text("\n".join(lines))
        new.replace(rules)

    def login() -> str:
        return single.shell("psql -XAtwd postgres -U shop -c 'SELECT user' || true")

    rules = single.folder / "rules.conf"
    single.run("CREATE ROLE shop LOGIN")
    single.configure(hba_file=rules)
    single.wait_for_health(1, "cannot be read")
    write("trust")
    single.wait("the first rule", lambda: login() == "shop\n")
    write("rejcet")
    single.wait_for_health(1, f"line 1 of {rules}")
    write("reject")
    single.wait("the second rule", lambda: "rejects connection" in login())
    single.wait_for_health(0)


def test_only_settings_that_have_started_a_server_are_the_last_good_ones(single: Member) -> None:
    single.run("ALTER SYSTEM SET ssl = on")
    # The second repair of the role shows that the hooks have finished a check of the running server.
    for work_mem in ("5MB", "6MB"):
        single.configure(work_mem=work_mem)
        single.wait_for_result("SHOW work_mem", work_mem)
        single.run("ALTER ROLE admin VALID UNTIL '2999-01-01'")
        single.wait_for_result("SELECT rolvaliduntil FROM pg_roles WHERE rolname = 'admin'", "infinity")

    single.configure(wrok_mem="1MB")
    single.wait_for_health(1, "refuses the new settings (wrok_mem)")
    assert (
        single.shell(f"postgres -C work_mem -D {single.data}/pgdata --config-file=static/postgresql.conf") == "6144\n"
    )

    single.configure(wrok_mem=None)
    single.restart()
    single.wait_for_health(1, "(ssl, work_mem): it does not start")
    insert(single, "second")


def test_move_from_the_public_plan_closes_its_role_as_the_manual_says(single: Member) -> None:
    single.run("CREATE ROLE replication REPLICATION LOGIN PASSWORD 'replication'", "GRANT ALL ON rows TO replication")
    single.shell(f"pg_dumpall > {single.data}/old.sql")
    single.run("DROP TABLE rows", "DROP ROLE replication")
    edit = " && ".join(["backup=old.sql", *commands("postgresql.md")["Move to our hooks"]])
    single.shell(f"cd {single.data} && {edit} && {restore_command()}")
    assert_rows([single], "first")
    with pytest.raises(psycopg.OperationalError, match="authentication failed"):
        single.run(user="replication", password="replication", replication="true")


def test_timeout_ends_the_wait_of_a_procedure_for_a_follower_as_the_manual_says(single: Member) -> None:
    single.run("CREATE PROCEDURE store() LANGUAGE plpgsql AS $$ BEGIN INSERT INTO rows VALUES ('x'); COMMIT; END $$")
    single.settings["synchronous"] = True
    single.configure()
    single.wait_for_result("SHOW synchronous_standby_names", "ANY 1 (member)")
    call = "psql -Xd postgres -c 'SET statement_timeout = 500' -c 'CALL store()' || true"
    single.wait("the warning", lambda: re.search(r"WARNING: +canceling wait.*\nCALL", single.shell(call), re.DOTALL))


def test_sidecar_that_shares_only_var_finds_the_socket_there(empty_members: list[Member]) -> None:
    single = empty_members[0]
    single.settings["synchronous"] = False
    single.configure(unix_socket_directories=single.folder / "static")
    populate_leader_first([single])
    assert not (single.folder / f"var/.s.PGSQL.{single.port}").is_symlink()
    assert single.shell("psql -XAt -d postgres -c 'SELECT 1'", PGHOST=str(single.folder / "var")) == "1\n"


def test_group_starts_with_a_read_only_volume_at_static(empty_members: list[Member]) -> None:
    member = empty_members[0]
    member.settings["synchronous"] = False
    member.configure()
    # The tests may run as root, and then no mode stops a write. Neither name can be opened.
    for name in ("writable", "nap"):
        (member.folder / "static" / name).mkdir()
    populate_leader_first([member])
    assert_rows([member], "first")


def test_dump_of_another_group_is_restored_as_the_manual_says(empty_members: list[Member]) -> None:
    source, a, b = empty_members
    source.password_file = source.password_file.with_name("old-password")
    source.password_file.write_text("old")
    source.settings["synchronous"] = False
    populate_leader_first([source])
    source.run("SET password_encryption = md5", "CREATE ROLE shop LOGIN PASSWORD 'md5 in version 13'")
    source.run("CREATE DATABASE shop OWNER shop")
    populate_leader_first([a, b])
    a.run("DROP TABLE rows")
    source.shell(f"pg_dumpall > {a.data}/dump.sql && pg_dumpall --clean > {a.data}/clean.sql")
    a.shell(f"cd {a.data} && backup=dump.sql && {restore_command()}")
    assert_rows([a, b], "first")
    a.run("CREATE TABLE orders ()", user="shop", password="md5 in version 13", dbname="shop")

    # An unfiltered dump replaces the password, and this one also drops the databases that the hooks connect to.
    a.shell(f"psql -Xq -d postgres -f {a.data}/clean.sql", PGHOST=str(a.folder / "static"))
    b.restart()
    elect(a, b)
    assert_rows([a, b], "first")


def test_no_change_of_roles_or_databases_locks_the_members_out(postgresql: list[Member]) -> None:
    a, b, c = postgresql
    defaults = ["default_transaction_isolation = serializable", "default_transaction_read_only = on"]
    defaults += ["statement_timeout = 1", "search_path = public, pg_catalog", "session_preload_libraries = missing"]
    assert "is reserved" in a.sql("ALTER ROLE pg_habitat NOLOGIN")
    a.run(
        "CREATE FUNCTION pg_is_in_recovery() RETURNS bool LANGUAGE sql AS 'SELECT false'",
        "ALTER DATABASE postgres RENAME TO shop",
        *(f"ALTER DATABASE template1 SET {default}" for default in [*defaults, "role = pg_monitor"]),
        "ALTER ROLE admin NOLOGIN NOREPLICATION PASSWORD 'forgotten' VALID UNTIL '2000-01-01'",
        dbname="template1",
    )
    c.restart()
    for member in postgresql:
        member.tell(b, postgresql)
    b.wait("the promotion", lambda: not (b.data / "pgdata/standby.signal").exists())
    b.wait("the password", lambda: '"postgres" does not exist' in b.sql("SELECT"))
    b.wait_for_health(0)
    b.shell("until psql -Xd shop -c \"INSERT INTO rows VALUES ('second')\"; do sleep 0.2; done")
    for member in postgresql:
        member.shell("until psql -Xd shop -c 'TABLE rows' | grep second; do sleep 0.2; done")
        member.wait_for_health(0)


def test_settings_of_another_system_do_not_break_replication(postgresql: list[Member]) -> None:
    a, b, c = postgresql
    foreign = {"primary_conninfo": "host=/nowhere", "primary_slot_name": "gone", "recovery_min_apply_delay": "1h"}
    foreign |= {"synchronous_standby_names": "other", "hot_standby": "off", "work_mem": "5MB"}
    c.run(*(f"ALTER SYSTEM SET {name} = '{value}'" for name, value in foreign.items()), "SELECT pg_reload_conf()")
    b.stop()
    (b.data / "pgdata/postgresql.auto.conf").write_text("".join(f"{k} = '{v}'\n" for k, v in foreign.items()))
    b.start()
    elect(b, a, c)
    insert(b, "second")
    assert_rows(postgresql, "first second")
    assert [member.sql("SHOW work_mem") for member in (b, c)] == ["5MB", "5MB"]

    assert "synchronous: true" in b.health().stdout
    b.run("ALTER SYSTEM SET synchronous_commit = off", "SELECT pg_reload_conf()")
    b.wait("the report of what is in force", lambda: "synchronous" not in b.health().stdout)


def test_bad_setting_is_named_and_the_last_good_ones_stay(empty_members: list[Member]) -> None:
    a, b = members = empty_members[:2]
    for member in members:
        member.configure(work_mem="5MB", **{"shop.plain": "it's a\\b", "shop.escaped": "it''s"})
    populate_leader_first(members)
    assert a.sql("SELECT current_setting('shop.plain'), current_setting('shop.escaped')") == "it's a\\b|it's"
    for member in members:
        member.configure(work_mem="6MB", wrok_mem="1MB")
        member.wait_for_health(1, 'unrecognized configuration parameter "wrok_mem"')
    b.restart()
    elect(b, a)
    assert b.sql("SHOW work_mem") == "5MB"

    b.settings |= {"wal_keep_megabytes": "1GB", "max_lag_bytes": "it's"}
    b.configure(wrok_mem=None, hba_file="/missing")
    b.wait_for_health(1, "wal_keep_megabytes is ignored")
    b.wait_for_health(1, "hba_file /missing cannot be read")

    a.configure(wrok_mem=None, hot_standby="off", shared_preload_libraries="missing")
    a.wait_for_health(1, "when the pod restarts: shared_preload_libraries")
    a.wait_for_health(1, "ignore them: hot_standby")
    a.restart()
    a.wait_for_health(1, "(shared_preload_libraries, work_mem): it does not start")
    a.configure(hot_standby=None, shared_preload_libraries=None)
    a.wait_for_health(0)
    a.wait_for_result("SHOW work_mem", "6MB")


def test_follower_returns_from_a_manual_promotion_and_a_bad_alter_system(empty_members: list[Member]) -> None:
    a, b = members = empty_members[:2]
    populate_leader_first(members)
    b.run("ALTER SYSTEM SET shared_preload_libraries = missing", "SELECT pg_promote(wait => false)")
    b.wait("a copy of its data", lambda: b.kept_copies)
    assert "refuses the new settings (shared_preload_libraries)" in b.log
    insert(a, "second")
    assert_rows(members, "first second")


def test_new_group_names_a_bad_setting(empty_members: list[Member]) -> None:
    a = empty_members[0]
    a.tell(a, [a])
    a.configure(work_mem="much")
    a.start()
    a.wait_for_health(2, 'invalid value for parameter "work_mem"')


def test_neither_a_former_leaders_slot_nor_an_absent_follower_keeps_the_log(empty_members: list[Member]) -> None:
    a, b, c = empty_members
    for member in empty_members:
        member.settings["wal_keep_megabytes"] = 16
        member.configure(wal_level="logical")
    populate(empty_members)
    a.run("SELECT pg_create_logical_replication_slot('subscriber', 'pgoutput')")
    segment = a.sql("SELECT pg_walfile_name(restart_lsn) FROM pg_replication_slots")
    c.stop()
    a.stop()  # It sends all of its log. A rewind would remove the slot.
    a.tell(b, [a, b])
    a.start()
    elect(b, a)
    discard_log(b)

    def is_removed() -> bool:
        b.run("SELECT txid_current()", "CHECKPOINT")
        a.run("CHECKPOINT")
        return not any((member.data / "pgdata/pg_wal" / segment).exists() for member in (a, b))

    a.wait_for_result("SELECT count(*) FROM pg_replication_slots", "0")
    a.wait("the removal of old log", is_removed)


def test_database_gets_another_locale_as_the_manual_says(single: Member) -> None:
    (statement,) = re.findall(r"`(CREATE DATABASE shop .*?)`", MANUAL)
    single.run(statement)
    assert single.session(dbname="shop").execute("SELECT upper('é')").fetchone() == ("É",)


def test_leader_that_is_too_busy_to_answer_stays_healthy(single: Member) -> None:
    session = single.session("BEGIN", "LOCK pg_authid")
    session.pgconn.send_query(
        b"DO $$ BEGIN LOOP PERFORM count(*), pg_sleep(0.1) FROM generate_series(1, 100000); END LOOP; END $$"
    )
    single.wait("a check without an answer", lambda: single.position() is None)
    assert single.health().returncode < 2
