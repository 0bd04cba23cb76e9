"""Test what the owner of a PostgreSQL group does over time: new hooks, much data, a bind, and a move to our hooks."""

import json
import os
import subprocess
from collections.abc import Callable

import urllib3

from testbed.manual.page import commands, restore_command
from testbed.releases import LAST_RELEASE
from testbed.services import containers, postgresql
from testbed.services.clients import http_get
from testbed.services.evidence import GATEWAY_PORT
from testbed.services.group import POLL_SECONDS, Group, Setup
from testbed.services.packages import BINDING_WEB, HTTP_PORT, POSTGRESQL, POSTGRESQL_FOLDER, POSTGRESQL_PORT
from testbed.services.procedures.setting import reader_for
from testbed.services.product import tree_of
from testbed.services.results import Result
from testbed.services.scenario import Run, Scenario
from testbed.services.workload import WAIT_SECONDS, Pod, Workload, host_volumes, until

FIRST_VOLUMES = "2baf9306"
"""This commit has the first format of PostgreSQL's volumes."""
DATABASE_MEGABYTES, MISSED_MEGABYTES = 2048, 500
PER_SECOND = 2

_SETUP = Setup(POSTGRESQL, volumes=True)
_OPTIONS = ("--topology=leader", "--storage=1Gi", *postgresql.OPTIONS)
_SERVICE = "/hab/svc/postgresql15"


def _run_new_again(run: Run) -> None:
    line = [POSTGRESQL, f"--image={run.product.image(POSTGRESQL)}", f"--namespace={run.namespace}", "--accept-license"]
    run.product.cluster.apply(run.product.run("new", *line, *_OPTIONS))


def _roll_out(group: Group, name: str, change: Callable[[], object]) -> Result:
    result = Result(name)
    group.fill()
    with group.writes(PER_SECOND) as result.traffic:
        change()
        group.workload.wait_for_rollout()
        group.judge_recovery(result)
    return result


def _new_hooks(run: Run) -> None:
    group = Group.create(run, _SETUP, tree_of(FIRST_VOLUMES))

    def hooks() -> set[str]:
        return {containers.path(pod, f"{_SERVICE}/hooks/run").read_text() for pod in group.pods()}

    released = hooks()
    result = _roll_out(group, f"{run.scenario.name}/rollout", lambda: _run_new_again(run))
    result.require(hooks().isdisjoint(released), "a pod still has the old hooks")
    run.record(result)


def _large_rollout(run: Run) -> None:
    group = Group.create(run, _SETUP)
    workload, address = group.workload, group.workload.address("-leader")

    def sql(statement: str) -> list[str]:
        return postgresql.sql(address, statement, WAIT_SECONDS)

    def write(megabytes: int) -> None:
        sql(f"INSERT INTO large SELECT repeat('x', 8000) FROM generate_series(1, {megabytes * 2**20 // 8000})")

    def restart() -> None:
        """Let a follower miss log and two checkpoints. It can only catch up in its next pod."""
        leader = workload.leader()
        follower = max((pod for pod in group.pods() if pod.uid != leader.uid), key=lambda pod: pod.name)
        with containers.cut_off(follower, [leader], POSTGRESQL_PORT):
            write(MISSED_MEGABYTES)
            sql("CHECKPOINT; SELECT pg_switch_wal(); CHECKPOINT")
            workload.kubectl("rollout", "restart", workload.reference)
            group.delete_pod(follower)

    def folders() -> dict[str, int]:
        return {pod.name: containers.path(pod, f"{_SERVICE}/data/pgdata").stat().st_ino for pod in group.pods()}

    sql("CREATE TABLE large (filler text); ALTER TABLE large ALTER filler SET STORAGE PLAIN")
    write(DATABASE_MEGABYTES)
    sql("CHECKPOINT")
    group.settle()
    before = folders()
    result = _roll_out(group, run.scenario.name, restart)
    result.require(folders() == before, "a member took a base backup")
    run.record(result)


def _shared_memory(run: Run) -> None:
    """Run two parallel statements that need more than the 64 MB of a container's default /dev/shm."""
    group = Group.create(run, Setup(POSTGRESQL, volumes=True, replicas=1, config="synchronous = false"))
    result = Result(run.scenario.name)
    with postgresql.session(group.workload.address("-leader"), WAIT_SECONDS) as session:
        session.execute("CREATE UNLOGGED TABLE large AS SELECT generate_series(1, 6000000) AS id")
        session.execute("CREATE INDEX ON large (id); CREATE INDEX ON large (id); DELETE FROM large WHERE id <= 1000")
        session.execute(
            "SET maintenance_work_mem = '256MB'; SET work_mem = '64MB'; SET enable_mergejoin = off; SET jit = off"
        )
        session.execute("VACUUM ANALYZE large")
        joined = session.execute("SELECT count(*) FROM large JOIN large AS other USING (id)").fetchone()
    result.require(joined == (5_999_000,), f"the join returned {joined}")
    run.record(result)


def _bind(run: Run) -> None:
    """Follow "Bind to PostgreSQL" in docs/postgresql.md."""
    group = Group.create(run, _SETUP)
    template = {"metadata": {"annotations": {"habitat.sh/gateway-auth": "managed"}}}
    group.workload.kubectl("patch", group.workload.reference, "-p", json.dumps({"spec": {"template": template}}))
    secret = {"stringData": {"user.toml": f"[superuser]\npassword = {json.dumps(postgresql.PASSWORD)}\n"}}
    group.workload.kubectl("patch", f"secret/{group.workload.name}-passwords", "-p", json.dumps(secret))
    result = _roll_out(group, run.scenario.name, lambda: _run_new_again(run))
    run.product.builder.publish(BINDING_WEB, "pkg_exports=([port]=port)", f"port = {HTTP_PORT}\n", (HTTP_PORT,))
    shop = run.new(BINDING_WEB, "--replicas=1", "--restricted")
    shop.annotations.update({"habitat.sh/bind": "database:postgresql15.default", "habitat.sh/gateway-auth": "managed"})
    shop.annotations["habitat.sh/ring"] = "postgresql15"
    (pod,) = shop.start().pods()
    result.require(http_get(pod.address, HTTP_PORT).decode() == postgresql.PASSWORD, "the bind lacks the password")
    result.require(not any(map(_has_open_gateway, [pod, *group.pods()])), "a gateway shows the password")
    run.record(result)
    run.record(_change_exported_password(run))


def _change_exported_password(run: Run) -> Result:
    """Follow the manual with the password in both keys, and then replace the pods, which must log in to each other."""
    reader, result = reader_for(run), Result(f"{run.scenario.name}/password")
    procedure = "passwords.md", "Change the password of PostgreSQL"
    reader.follow(*procedure, 1)
    user_toml = f"superuser.password = '{reader.variables['password']}'"
    patch = json.dumps({"stringData": {"user.toml": user_toml}})
    run.product.cluster.kubectl("-n", run.namespace, "patch", "secret/postgresql15-passwords", "-p", patch)
    result.require(reader.follow(*procedure, 2, 3).split()[-1] == "2", "a follower does not replicate")
    rollout = "kubectl -n shop rollout {} statefulset/postgresql15"
    reader.run(rollout.format("restart"), rollout.format("status --timeout=5m"))
    return result


def _has_open_gateway(pod: Pod) -> bool:
    return urllib3.request("GET", f"http://{pod.address}:{GATEWAY_PORT}/census", timeout=10).status != 401


def _move(run: Run) -> None:
    """Follow "Move to our hooks" in docs/postgresql.md."""

    def start(workload: Workload, replicas: int) -> Group:
        run.cleanup.enter_context(host_volumes(workload, run.scratch, 0o777))
        workload.apply()
        group = Group(workload, (), replicas, postgresql)
        group.settle()
        return group

    def shell(group: Group, command: str) -> None:
        variables = {"PGHOST": group.workload.address("-leader"), "PGUSER": postgresql.USER}
        variables |= {"PGPASSWORD": postgresql.PASSWORD, "PATH": f"{POSTGRESQL_FOLDER}/bin:{os.defpath}"}
        folder = run.scratch / run.namespace
        subprocess.run(command, shell=True, check=True, env=variables, cwd=folder, stdout=subprocess.DEVNULL)

    password = f"--config=superuser.password = {json.dumps(postgresql.PASSWORD)}"
    earlier = run.new(POSTGRESQL, *_OPTIONS, "--package-hooks", "--replicas=1", password, tree=tree_of(LAST_RELEASE))
    old = start(earlier.mark_restored(), 1)
    old.fill()
    workload = run.new(POSTGRESQL, *_OPTIONS, "--name=moved", "--group=moved")
    postgresql.prepare(workload)
    new, result = start(workload, 3), Result(run.scenario.name)
    shell(old, "pg_dumpall > old.sql")
    shell(new, " && ".join(["backup=old.sql", *commands("postgresql.md")["Move to our hooks"], restore_command()]))
    old.workload.kubectl("delete", old.workload.reference)
    until("the old pod to end", lambda: not old.pods(), poll=POLL_SECONDS)
    new.keys = old.keys
    new.judge_recovery(result)
    run.record(result)


_RUNS = {
    "new-hooks": _new_hooks,
    "large-rollout": _large_rollout,
    "shared-memory": _shared_memory,
    "bind": _bind,
    "move": _move,
}
SCENARIOS = [Scenario(f"postgresql/{name}", [f"postgresql/{name}"], run) for name, run in _RUNS.items()]
