"""Query the members of a Redis group, and wait until they replicate."""

import contextlib
import time
from collections.abc import Callable, Sequence

from testbed.services.clients import BULK_TIMEOUT_SECONDS, FAILURES, REDIS_PASSWORD, Redis, redis
from testbed.services.workload import LEADER, POLL_SECONDS, WAIT_SECONDS, Pod, Workload, until

READY_COMMAND = (
    'redis-cli ping | grep -q PONG && redis-cli info replication | grep -Eq "^(role:master|master_link_status:up)"'
)
PROGRAM, COST, SYNCHRONOUS = "redis-server", 1, False
OPTIONS = [f"--ready-command={READY_COMMAND}"]
USER_TOML = f'requirepass = "{REDIS_PASSWORD}"\nmasterauth = "{REDIS_PASSWORD}"\n'
STABLE_SECONDS = 3

_BATCH = 20_000
_FILL = "for i = tonumber(ARGV[1]), tonumber(ARGV[2]) do redis.call('HSET', KEYS[1], 'field:' .. i, 'value:' .. i) end"


def info(address: str, *sections: str) -> dict[str, str]:
    lines = redis(address, "INFO", *sections).splitlines()
    return dict(line.split(":", 1) for line in lines if ":" in line)


def prepare(workload: Workload) -> None:
    """Replace a generated password with the one that the clients know."""
    for manifest in workload.manifests:
        if manifest["kind"] == "Secret":
            manifest["stringData"] = {"password": REDIS_PASSWORD, "user.toml": USER_TOML}


def server_id(address: str) -> str:
    return info(address, "server")["run_id"]


def is_master(address: str) -> bool:
    with contextlib.suppress(*FAILURES):
        return info(address, "replication")["role"] == "master"
    return False


def replicates(pods: Sequence[Pod]) -> bool:
    """Return whether the labeled leader is the only master, and all other members have caught up with it."""
    leaders = [pod.address for pod in pods if pod.labeled(LEADER)]
    if len(leaders) != 1 or not all(pod.ready for pod in pods):
        return False
    try:
        members = {pod.address: info(pod.address) for pod in pods}
    except FAILURES:
        return False
    master = members.pop(leaders[0])
    links = {(member.get("master_host"), member.get("master_link_status")) for member in members.values()}
    return (master["role"], master["loading"]) == ("master", "0") and links <= {(leaders[0], "up")}


def settle(works: Callable[[], bool], seconds: float = WAIT_SECONDS, poll: float = POLL_SECONDS) -> float:
    """Wait until replication has worked for STABLE_SECONDS, and return the Unix time at which it began to work."""
    since: float | None = None

    def stable() -> float | None:
        nonlocal since
        since = (since or time.time()) if works() else None
        return since if since and time.time() - since >= STABLE_SECONDS else None

    return until("one master with connected replicas", stable, seconds, poll)


def write_entries(address: str, key: str, entries: int) -> None:
    with contextlib.closing(Redis(address, BULK_TIMEOUT_SECONDS)) as leader:
        for first in range(0, entries, _BATCH):
            leader("EVAL", _FILL, 1, key, first, min(first + _BATCH, entries) - 1)


def count_entries(address: str, key: str) -> int:
    return int(redis(address, "HLEN", key, timeout=BULK_TIMEOUT_SECONDS))


def add(address: str, key: str, number: int) -> None:
    redis(address, "SADD", key, number)


def numbers(address: str, key: str) -> set[int]:
    return set(map(int, redis(address, "SMEMBERS", key, timeout=BULK_TIMEOUT_SECONDS)))
