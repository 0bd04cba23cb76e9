"""Back up and restore Redis and a plain volume, and change a Redis that has data. `orders` does so for PostgreSQL."""

import functools
import signal
from http import HTTPStatus

from testbed.manual import backups
from testbed.manual.reader import Reader
from testbed.services import containers
from testbed.services.packages import POSTGRESQL, PUBLIC_REDIS, WEB
from testbed.services.procedures.setting import procedure, restrict, start_redis
from testbed.services.product import tree_of
from testbed.services.scenario import Run
from testbed.services.workload import REPLICAS, Workload, until

_MOVE_PAGE = "data-volumes.md"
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
    assert reader.follow("redis.md", "Turn on the append-only file").count("aof_enabled:1") == 4
    backups.assert_redis_has(reader, digest)

    digest = backups.fill_redis(reader, "second")
    old_password = workload.kubectl("exec", "redis-0", "--", "sh", "-c", 'printf %s "$REDISCLI_AUTH"')
    assert "connected_slaves:2" in reader.follow("passwords.md", "Change the password of Redis")
    assert "invalid" in backups.redis(reader, "redis-0", "auth", old_password)
    backups.assert_redis_has(reader, digest)

    reader.words["redis-2"] = max({pod.name for pod in workload.pods()} - {workload.leader().name})
    reader.follow("runbook.md", "Replace the lost volume of a follower")
    backups.assert_redis_has(reader, digest)

    reader.follow("leaders.md", "Go down to one pod")
    backups.assert_redis_has(reader, digest)
    backups.fill_redis(reader, "alone")


def _move_to_volume(run: Run, reader: Reader) -> None:
    """Redis stands in for the manual's MariaDB. It saves the last value only if it stops in order.

    An eviction is tried after each step, and the old pod is deleted by force as soon as its files are copied.
    """
    line = f"habitat-webhook new {PUBLIC_REDIS} -n shop --image registry.example.com --accept-license"
    client = "kubectl -n shop exec {} -- sh -c 'redis-cli -a \"$REDISCLI_AUTH\" {} 2>/dev/null'"
    reader.run(f"{line} --storage none | kubectl apply -f -", "kubectl -n shop rollout status deployment/redis")
    reader.run(*(client.format("deployment/redis", words) for words in ("save", "set key value")))
    reader.run(f"! {line} --storage 1Gi", f"! {line} --config 'timeout = 1'")
    reader.words |= {"core/mariadb": PUBLIC_REDIS.rsplit("/", 2)[0], "mariadb": "redis"}
    reader.save_files(backups.PAGE)
    reader.follow(_MOVE_PAGE, "Move one pod", 1)
    name = reader.variables["pod"].removeprefix("pod/")
    eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}}
    for step in (2, 3, 4, 5):
        reader.follow(_MOVE_PAGE, "Move one pod", step)
        status, _ = run.product.cluster.request(
            "POST", f"/api/v1/namespaces/{run.namespace}/pods/{name}/eviction", eviction
        )
        assert status == HTTPStatus.TOO_MANY_REQUESTS, f"an eviction after step {step} got {status}"
    reader.run('kubectl -n shop delete "$pod"', "sleep 5")
    assert not reader.run("kubectl -n shop get pods -l app=redis -o name"), "an empty pod has replaced the old one"
    reader.follow(_MOVE_PAGE, "Move one pod", 6, 7)
    assert reader.run(client.format("redis-0", "get key")).split()[-1] == "value"


def _single_server(run: Run, reader: Reader, package: str, write: str, read: str) -> None:
    """Use the shortest line, delete its pod, and change its password."""
    name = package.split("/")[1]
    image, secret = run.product.image(package), f"kubectl -n shop get secret {name}-passwords -o jsonpath="
    line = f"habitat-webhook new {package} -n shop --image {image} --accept-license"
    wait = f"kubectl -n shop rollout status statefulset/{name}"

    client = functools.partial(_client, reader, name)
    reader.run(f"{line} | kubectl apply -f -", wait)
    old = reader.run(f"{secret}'{{.data.password}}' | base64 -d")
    until("the first write", lambda: client(write, old) in _WRITTEN, 60, 1)
    reader.run(f"! {line} --offline --assume-new | kubectl apply -f -", f"{line} | kubectl apply -f -")
    reader.run(f"kubectl -n shop delete pod {name}-0", wait)
    until("the data", lambda: client(read, old) == "kept", 60, 1)
    assert "kept" not in (client(read, ""), client(read, "admin"))
    reader.words["postgresql15"] = name
    reader.follow(
        "passwords.md", "Change the password of a single server", 1, *((2,) if package == POSTGRESQL else ()), 3, 4
    )
    new = reader.run(f"{secret}'{{.data.password}}' | base64 -d")
    until("a login with the new password", lambda: client(read, new) == "kept", 60, 1)
    assert client(read, old) != "kept"


_WITH_PUBLIC_PASSWORD = "af0a823d"
"""A single PostgreSQL from `new` of this commit has the package's password."""


def _public_password(run: Run, reader: Reader) -> None:
    """Keep a server that has the package's password, and then replace that password."""
    image = run.product.image(POSTGRESQL)
    options = [POSTGRESQL, f"--namespace={run.namespace}", f"--image={image}", "--accept-license"]
    run.product.cluster.apply(
        run.product.run("new", *options, "--storage=1Gi", "--offline", tree=tree_of(_WITH_PUBLIC_PASSWORD))
    )
    wait = "kubectl -n shop rollout status statefulset/postgresql15"
    _, write, read = _SINGLE_SERVERS["postgresql"]
    reader.run(wait)
    until("the first write", lambda: _client(reader, "postgresql15", write, "admin") in _WRITTEN, 60, 1)
    assert run.product.attempt("new", *options, "--offline").returncode == 2
    run.product.cluster.apply(run.product.run("new", *options))
    assert _client(reader, "postgresql15", read, "admin") == "kept"
    reader.words = {"core/postgresql15 -n shop --image registry.example.com": " ".join(options[:3])} | reader.words
    reader.follow("passwords.md", "Change the password of a single server", 1, 2)
    reader.follow("passwords.md", "Replace a public password")
    reader.run(wait)
    until("the new login", lambda: _client(reader, "postgresql15", read, reader.variables["password"]) == "kept", 60, 1)
    assert _client(reader, "postgresql15", read, "admin") != "kept"


def _client(reader: Reader, name: str, command: str, password: str) -> str:
    """Run a command in the server's pod, with a password in `$1`, and return the last word of its output."""
    return reader.run(f"kubectl -n shop exec {name}-0 -- sh -c '{command} 2>&1 || true' sh '{password}'").split()[-1]


_WRITTEN = ("SCHEMA", "OK")
_PSQL = 'PGPASSWORD="$1" psql -w -h postgresql15 -U admin -d postgres -Atc'
_REDIS_CLI = 'REDISCLI_AUTH="$1" redis-cli -h redis'
_SINGLE_SERVERS = {
    "postgresql": (
        POSTGRESQL,
        f'{_PSQL} "CREATE SCHEMA kept"',
        f'{_PSQL} "SET search_path = kept" -c "SELECT current_schema"',
    ),
    "redis": (PUBLIC_REDIS, f"{_REDIS_CLI} set key kept", f"{_REDIS_CLI} get key"),
}

SCENARIOS = [
    procedure("redis/appendonly", _restore_with_appendonly),
    procedure("redis/snapshots", _restore_without_appendonly),
    procedure("redis/settings", _restore_with_own_settings),
    procedure("redis/changes", _change_redis),
    procedure("volume", _restore_volume),
    procedure("move-to-volume", _move_to_volume),
    procedure("public-password", _public_password),
    *(
        procedure(f"single/{name}", functools.partial(_single_server, package=package, write=write, read=read))
        for name, (package, write, read) in _SINGLE_SERVERS.items()
    ),
]
