"""Back up and restore Redis and a plain volume, and change a Redis that has data. `orders` does so for PostgreSQL."""

from __future__ import annotations

from testbed.manual import backups
from testbed.manual.reader import Reader
from testbed.services.packages import WEB
from testbed.services.procedures.setting import procedure, restrict, start_redis
from testbed.services.scenario import Run

_LARGE_KEYS = 100_000
_SNAPSHOTS_ONLY = '--config=appendonly = "no"'


def _restore_with_appendonly(run: Run, reader: Reader) -> None:
    restrict(reader)
    start_redis(run, "--restricted")
    backups.restore_redis(reader, run.options.repeats(_LARGE_KEYS), nightly=False)


def _restore_without_appendonly(run: Run, reader: Reader) -> None:
    start_redis(run, _SNAPSHOTS_ONLY)
    backups.restore_redis(reader, 1000, nightly=True)


def _restore_volume(run: Run, reader: Reader) -> None:
    restrict(reader)
    run.new(WEB["healthy"], "--name=db", "--replicas=1", "--storage=1Gi", "--keep-var", "--restricted").start()
    backups.restore_volume(reader)


def _change_redis(run: Run, reader: Reader) -> None:
    workload = start_redis(run, _SNAPSHOTS_ONLY)
    digest = backups.fill_redis(reader, "first")
    assert reader.follow("image-from-a-package.md", "Keep the writes of Redis").count("aof_enabled:1") == 4
    backups.assert_redis_has(reader, digest)

    digest = backups.fill_redis(reader, "second")
    old_password = workload.kubectl("exec", "redis-0", "--", "sh", "-c", 'printf %s "$REDISCLI_AUTH"')
    assert "connected_slaves:2" in reader.follow("passwords.md", "Change the password of Redis")
    assert "invalid" in backups.redis(reader, "redis-0", "auth", old_password)
    backups.assert_redis_has(reader, digest)

    reader.words["redis-2"] = max({pod.name for pod in workload.pods()} - {workload.leader().name})
    reader.follow("runbook.md", "Replace the lost volume of a follower")
    backups.assert_redis_has(reader, digest)

    reader.follow("handovers.md", "Go down to one pod")
    backups.assert_redis_has(reader, digest)
    backups.fill_redis(reader, "alone")


SCENARIOS = [
    procedure("redis/appendonly", _restore_with_appendonly),
    procedure("redis/snapshots", _restore_without_appendonly),
    procedure("redis/changes", _change_redis),
    procedure("volume", _restore_volume),
]
