"""Back up and restore Redis and a plain volume, and change a Redis that has data. `orders` does so for PostgreSQL."""

import signal

from testbed.manual import backups
from testbed.manual.reader import Reader
from testbed.services import containers
from testbed.services.packages import PUBLIC_REDIS, WEB
from testbed.services.procedures.setting import procedure, restrict, start_redis
from testbed.services.scenario import Run
from testbed.services.workload import REPLICAS, Workload, until

_MOVE_PAGE = "move-data-to-a-volume.md"
_LARGE_KEYS = 100_000
_SNAPSHOTS_ONLY = '--config=appendonly = "no"'
_DATABASE, _SNAPSHOT = 20, "cache.rdb"


def _restore_with_appendonly(run: Run, reader: Reader) -> None:
    restrict(reader)
    start_redis(run, "--restricted")
    backups.restore_redis(reader, run.options.repeats(_LARGE_KEYS), nightly=False)


def _restore_without_appendonly(run: Run, reader: Reader) -> None:
    start_redis(run, _SNAPSHOTS_ONLY)
    backups.restore_redis(reader, 1000, nightly=True)


def _damage_snapshots(workload: Workload) -> None:
    """Keep Redis from starting in every pod. Then replace the pods, so that none of them has ever run it."""
    old = workload.pods()
    for pod in old:
        containers.kill(pod, "redis-server", signal.SIGSTOP)
    for pod in old:
        containers.path(pod, f"/hab/svc/redis/data/{_SNAPSHOT}").write_text("damaged")
        containers.kill(pod, "redis-server")
    workload.kubectl("delete", "pods", *(pod.name for pod in old))

    def have_settings() -> bool:
        pods = [pod for pod in workload.pods() if "running" in pod.container.get("state", {})]
        return sum(containers.has_file(pod, "/hab/svc/redis/config/redis.config") for pod in pods) == REPLICAS

    until("the next pods to render their configuration", have_settings, poll=1)
    assert not any(pod.ready for pod in workload.pods()), "Redis has started, so the test proves nothing"


def _restore_with_own_settings(run: Run, reader: Reader) -> None:
    workload = start_redis(run, _SNAPSHOTS_ONLY, "--config=databases = 32", f'--config=dbfilename = "{_SNAPSHOT}"')
    saved = backups.fill_redis(reader, "saved")
    assert backups.redis(reader, workload.leader().name, "-n", _DATABASE, "set", "key", "value") == "OK\n"
    reader.follow(backups.PAGE, "Back up Redis")
    backups.fill_redis(reader, "later")
    _damage_snapshots(workload)
    reader.follow(backups.PAGE, "Restore Redis", 1, 2)
    reader.follow(backups.PAGE, "Restore a volume", 2, 3, 4, 5, 6)
    assert reader.follow(backups.PAGE, "Restore Redis", 4).count(f"db{_DATABASE}:keys=1,") == REPLICAS
    backups.assert_redis_has(reader, saved)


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


def _move_to_volume(run: Run, reader: Reader) -> None:
    """Redis stands in for the manual's MariaDB. It saves the last value only if it stops in order."""
    line = f"habitat-webhook new {PUBLIC_REDIS} -n shop --image registry.example.com --accept-license"
    reader.run(f"{line} | kubectl apply -f -", "kubectl -n shop rollout status deployment/redis")
    reader.run(*(f"kubectl -n shop exec deployment/redis -- redis-cli {words}" for words in ("save", "set key value")))
    reader.words |= {"core/mariadb": "core/redis", "mariadb": "redis"}
    reader.save_files(backups.PAGE)
    reader.follow(_MOVE_PAGE, "Move one pod", 1, 2, 3, 4)
    reader.run('kubectl -n shop delete pod "$claim"')
    assert "the Deployment redis stays" in reader.run(f"{line} --storage 1Gi | kubectl apply -f -")
    reader.run("kubectl -n shop rollout status statefulset/redis")
    reader.follow(_MOVE_PAGE, "Move one pod", 6)
    assert reader.run("kubectl -n shop exec redis-0 -- redis-cli get key") == "value\n"


SCENARIOS = [
    procedure("redis/appendonly", _restore_with_appendonly),
    procedure("redis/snapshots", _restore_without_appendonly),
    procedure("redis/settings", _restore_with_own_settings),
    procedure("redis/changes", _change_redis),
    procedure("volume", _restore_volume),
    procedure("move-to-volume", _move_to_volume),
]
