"""Change the key of a ring that has a Redis on claims, and try to join it with the old key and with the new one."""

import contextlib
import time
from collections.abc import Iterator

from testbed.manual import backups
from testbed.manual.reader import Reader
from testbed.node.pods import secret
from testbed.services.evidence import query_gateway, variable
from testbed.services.packages import WEB
from testbed.services.procedures.setting import procedure, start_redis
from testbed.services.scenario import Run
from testbed.services.workload import Pod, Workload, until

PAGE, STOP = "security.md", "Stop all pods of a ring"
_PROBE_SECONDS = 7
"""A Supervisor tries its peer twice in this time."""


def _start(run: Run) -> Workload:
    run.new(WEB["healthy"]).apply()
    return start_redis(run)


def _visitor(run: Run, name: str, key: str, peer: Pod) -> Workload:
    visitor = run.new(WEB["healthy"], f"--name={name}", f"--group={name}", "--replicas=1")
    visitor.manifests.append(secret(name, **{"ring-key": key}))
    visitor.annotations.update({"habitat.sh/peer": peer.address, "habitat.sh/ring-key": name})
    visitor.spec["minReadySeconds"] = 0
    return visitor.start()


@contextlib.contextmanager
def _changing_the_key(run: Run, reader: Reader, redis: Workload) -> Iterator[None]:
    """Require that the block keeps the data, and locks out a Supervisor with the old key."""
    digest, old_key = backups.fill_redis(reader, str(time.time())), variable(redis.leader(), "HAB_RING_KEY")
    yield
    backups.assert_redis_has(reader, digest)
    leader = redis.leader()
    _visitor(run, "old-key", old_key, leader)
    _visitor(run, "new-key", variable(leader, "HAB_RING_KEY"), leader)
    until("a Supervisor with the new key to join", lambda: b"web.new-key" in query_gateway(leader, "/census"), 60)
    time.sleep(_PROBE_SECONDS)
    assert b"web.old-key" not in query_gateway(leader, "/census"), "a Supervisor with the old key has joined"
    redis.kubectl("delete", "deployment,secret,service", "old-key", "new-key", "--cascade=foreground")


def _rotate(run: Run, reader: Reader) -> None:
    with _changing_the_key(run, reader, _start(run)):
        reader.follow(PAGE, STOP)
        reader.follow(PAGE, "Rotate a key")
    assert "habitat-ring-redis" not in reader.run("kubectl -n shop get services,secrets"), "the old ring exists"


def _use_own_keys(run: Run, reader: Reader) -> None:
    redis = _start(run)
    for _ in ("first key", "rotation"):
        with _changing_the_key(run, reader, redis):
            reader.follow(PAGE, "Use your own key", 1, 2)
            reader.follow(PAGE, STOP)
            reader.follow(PAGE, "Use your own key", 4, 5, 6)


def _replace_master_key(run: Run, reader: Reader) -> None:
    with _changing_the_key(run, reader, start_redis(run)):
        reader.follow("runbook.md", "Back up the master key")
        reader.follow(PAGE, STOP)
        reader.follow(PAGE, "Replace the master key")


def _add_key_and_move(run: Run, reader: Reader) -> None:
    reader.run("kubectl annotate namespace shop default.habitat.sh/ring-key=none")
    redis = _start(run)
    digest = backups.fill_redis(reader, "first")
    reader.follow(PAGE, STOP)
    reader.follow(PAGE, "Rings without a key")
    assert variable(redis.leader(), "HAB_RING_KEY"), "the ring has no key"
    reader.words['ring":"redis'] = 'ring":"fresh'
    for heading in ("Move a group to another ring", "Move to a fresh ring"):
        reader.follow("rings.md", heading)
    assert "deleted Service" in reader.follow("rings.md", "Remove an empty ring")
    backups.assert_redis_has(reader, digest)


SCENARIOS = [
    procedure("keys/rotation", _rotate),
    procedure("keys/own", _use_own_keys),
    procedure("keys/move", _add_key_and_move),
    procedure("keys/master", _replace_master_key, exclusive=True),
]
