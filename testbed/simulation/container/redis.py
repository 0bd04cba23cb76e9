"""Run Redis in the role that the model gives its service, as a package with a `reconfigure` hook does."""

import subprocess
import time
from pathlib import Path

from testbed.simulation.container.clock import ThreadClock
from testbed.supervisor.running.supervisor import Supervisor

PORT = "6379"
PID_FILE = Path("/hab/svc/redis/PID")
POLL_SECONDS = 0.1
# Redis keeps no snapshot, so the data survives only by replication.
COMMAND = ("redis-server", "--protected-mode", "no", "--save", "", "--repl-diskless-sync-delay", "0")
NO_LEADER = ("no", "one")


def run(supervisor: Supervisor, clock: ThreadClock) -> None:
    """Start Redis when the model starts its service, and then pass each new leader on to it."""
    redis, applied = None, None
    while redis is None or redis.poll() is None:
        time.sleep(POLL_SECONDS)
        with clock.exclusive():
            source = _replication_source(supervisor)
        if source is None or source == applied:
            continue
        if redis is None:
            redis, applied = subprocess.Popen([*COMMAND, "--replicaof", *source]), source
            PID_FILE.parent.mkdir(parents=True, exist_ok=True)
            PID_FILE.write_text(f"{redis.pid}\n")
        elif subprocess.run(["redis-cli", "-e", "replicaof", *source]).returncode == 0:
            applied = source
    raise RuntimeError(f"Redis has exited with code {redis.returncode}")


def _replication_source(supervisor: Supervisor) -> tuple[str, str] | None:
    """Return the arguments of REPLICAOF, or None while the service does not run or does not know its leader."""
    service = supervisor.service
    if not service.runs:
        return None
    if service.leader in (None, supervisor.identity):
        return NO_LEADER
    leader = supervisor.members.get(service.leader or "")
    return (leader.address, PORT) if leader else None
