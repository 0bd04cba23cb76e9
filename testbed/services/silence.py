"""Check in every scenario that an outage is not silent: if its clients have failed for 90 s, `status` exits with 1."""

import contextlib
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from subprocess import CompletedProcess, TimeoutExpired

from testbed.services.clients import STARTED, Traffic
from testbed.services.results import Result

OUTAGE_SECONDS = 90
_REPEAT_SECONDS, _POLL_SECONDS = 30, 1

Status = Callable[[], CompletedProcess[str]]


def failing_since(clients: Sequence[Traffic]) -> float | None:
    """Return when a running client last succeeded, or None if none runs.

    The clients count together, because one that writes directly to a follower is meant to fail.
    """
    running = [traffic for traffic in clients if not traffic.ended]
    if not running:
        return None
    successes = (moment for traffic in running for moment in traffic.succeeded.copy().values())
    return max(successes, default=min(traffic.began for traffic in running))


def judge(name: str, clients: Sequence[Traffic], status: Status) -> Result | None:
    """Run `status` if the clients have failed for long enough. Return None unless the outage outlasts the command."""
    since = failing_since(clients)
    if since is None or (seconds := time.time() - since) < OUTAGE_SECONDS:
        return None
    shown = status()
    if failing_since(clients) != since:
        return None
    result = Result(f"{name}/status", seconds, note="time: the age of the outage that status reported")
    miss = f"status exited with {shown.returncode} during an outage\n{shown.stdout}{shown.stderr}"
    result.require(shown.returncode == 1, miss)
    return result


@contextlib.contextmanager
def checked(name: str, status: Status, record: Callable[[Result], None]) -> Iterator[None]:
    """Watch the clients that this thread starts during the block, and record a result for each run of `status`."""
    clients: list[Traffic] = []
    stop = threading.Event()

    def watch() -> None:
        result = None
        while not stop.wait(_REPEAT_SECONDS if result else _POLL_SECONDS):
            try:
                result = judge(name, clients, status)
            except TimeoutExpired as error:
                result = Result(f"{name}/status").abort(error)
            if result:
                record(result)

    token = STARTED.set(clients)
    watcher = threading.Thread(target=watch, daemon=True)
    watcher.start()
    try:
        yield
    finally:
        stop.set()
        watcher.join()
        STARTED.reset(token)
