"""Use a PostgreSQL group as an application does: pgbench, a long reader, schema changes, and long transactions."""

import contextlib
import re
import signal
import subprocess
import threading
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field

from testbed.services import postgresql
from testbed.services.clients import BULK_TIMEOUT_SECONDS, FAILURES, MAX_DURATION_SECONDS
from testbed.services.packages import POSTGRESQL_FOLDER
from testbed.services.workload import FOLLOWER, Workload, until

CONNECTIONS, PER_SECOND = 2, 10
SAVEPOINTS, TRANSACTION_SECONDS, READER_SECONDS = 100, 10, 60

_SCHEMA = """CREATE TABLE report (); CREATE TABLE migrations (); CREATE TABLE steps ()"""
_BALANCED = "SELECT (SELECT sum(abalance) FROM pgbench_accounts) = (SELECT sum(delta) FROM pgbench_history)"


@dataclass
class _Application:
    """Each client runs until its connection fails, and is then called again."""

    workload: Workload
    address: str
    rows: dict[str, int] = field(default_factory=dict)
    """The number of acknowledged rows in each table. Only one client writes to a table."""
    active: set[str] = field(default_factory=set)
    stop: threading.Event = field(default_factory=threading.Event)

    def sql(self, statement: str) -> str:
        return "".join(postgresql.sql(self.address, statement, BULK_TIMEOUT_SECONDS))

    def pgbench(self, *options: str) -> list[str]:
        return [str(POSTGRESQL_FOLDER / "bin/pgbench"), *options, postgresql.connection_string(self.address)]

    def count_rows(self) -> dict[str, int]:
        return {
            name: int(self.sql(f"SELECT count(*) FROM {name}")) for name in ("pgbench_history", "migrations", "steps")
        }

    def transfer(self) -> None:
        command = self.pgbench("-n", f"--client={CONNECTIONS}", f"--rate={PER_SECOND}", f"-T{MAX_DURATION_SECONDS}")
        with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True) as process:
            while process.poll() is None and not self.stop.wait(0.5):
                self.active.add("transfer")
            process.send_signal(signal.SIGALRM)  # This is the timer of -T, so pgbench prints its results.
            try:
                output = process.communicate(timeout=BULK_TIMEOUT_SECONDS)[0]
            finally:
                process.kill()
        if processed := re.search(r"actually processed: (\d+)", output):
            self.rows["pgbench_history"] += int(processed[1])

    def read(self) -> None:
        """Hold a lock on a follower, so that the next schema change blocks its replay."""
        for pod in [pod for pod in self.workload.pods() if pod.labeled(FOLLOWER)][:1]:
            with postgresql.session(pod.address, 2 * READER_SECONDS) as session:
                session.execute("BEGIN ISOLATION LEVEL REPEATABLE READ; TABLE report")
                self.active.add("read")
                for _ in range(READER_SECONDS):
                    if self.stop.wait(1):
                        break
                    session.execute("TABLE report")

    def migrate(self) -> None:
        if "read" in self.active:
            change = "ALTER TABLE report ADD total int; ALTER TABLE report DROP total"
            self.sql(f"SET lock_timeout = '1s'; {change}; INSERT INTO migrations DEFAULT VALUES")
            self.rows["migrations"] += 1
            self.active.add("migrate")
            self.stop.wait(5)

    def import_batch(self) -> None:
        """Keep many savepoints open during a checkpoint. A standby cannot open from that checkpoint."""
        with postgresql.session(self.address, BULK_TIMEOUT_SECONDS) as session:
            session.execute("BEGIN;" + "SAVEPOINT step; INSERT INTO steps DEFAULT VALUES;" * SAVEPOINTS + "CHECKPOINT")
            self.active.add("import_batch")
            self.stop.wait(TRANSACTION_SECONDS)
            session.execute("COMMIT")
            self.rows["steps"] += SAVEPOINTS
            session.execute("CHECKPOINT")

    def repeat(self, client: Callable[[], None]) -> None:
        while not self.stop.is_set():
            with contextlib.suppress(*FAILURES):
                client()
            self.stop.wait(1)


@contextlib.contextmanager
def application(workload: Workload) -> Iterator[None]:
    """Run all clients during the block, at whose end the group must serve. Fail if it lacks one of their commits."""
    shop = _Application(workload, workload.address("-leader"))
    if shop.sql("SELECT to_regclass('report') IS NULL") == "t":
        subprocess.run(shop.pgbench("--initialize", "--init-steps=dtGp"), check=True, capture_output=True)
        shop.sql(_SCHEMA)
    shop.rows = shop.count_rows()
    transfers, clients = shop.rows["pgbench_history"], (shop.transfer, shop.read, shop.migrate, shop.import_batch)
    # An interrupt does not unwind a scenario, so other threads would keep the program from ending.
    threads = [threading.Thread(target=shop.repeat, args=(client,), daemon=True) for client in clients]
    for thread in threads:
        thread.start()
    try:
        until("all clients of the application", lambda: len(shop.active) == len(clients), 60)
        yield
        assert all(thread.is_alive() for thread in threads), "a client of the application has crashed"
    finally:
        shop.stop.set()
        for thread in threads:
            thread.join()
    found = shop.count_rows()
    assert shop.rows["pgbench_history"] > transfers, "pgbench committed nothing, so the test proves nothing"
    assert all(found[name] >= rows for name, rows in shop.rows.items()), f"lost commits: {found} of {shop.rows}"
    assert shop.sql(_BALANCED) == "t", "the balances of pgbench do not match its history"
