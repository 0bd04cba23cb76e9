"""Run a release's line of `new` again with this tree, after the user has added a setting and a password."""

import functools
import json

from testbed.installation.manifests import parse
from testbed.releases import LAST_RELEASE
from testbed.services import postgresql, replication
from testbed.services.clients import redis
from testbed.services.databases import database_of
from testbed.services.group import Group
from testbed.services.packages import POSTGRESQL, PUBLIC_REDIS
from testbed.services.product import tree_of
from testbed.services.results import Result
from testbed.services.scenario import Run, Scenario
from testbed.services.workload import Pod, Workload, host_volumes, until

WITHOUT_SECRET, WITHOUT_APPENDONLY = "5e1d6617", "2baf9306"
"""The workloads of these commits store their passwords, or their data, in another way than today's."""
RELEASES = (WITHOUT_SECRET, WITHOUT_APPENDONLY, LAST_RELEASE)
_OWN_VALUE = "300"
_PER_SECOND = 2


def _annotate(workload: Workload, name: str, value: str) -> None:
    template = {"metadata": {"annotations": {f"habitat.sh/{name}": value}}}
    workload.kubectl("patch", workload.reference, "-p", json.dumps({"spec": {"template": template}}))


def _add_own_configuration(workload: Workload, package: str, release: str) -> None:
    """Do what docs/what-is-injected.md of that release says in "Change the configuration"."""

    def edit_secret(key: str, value: str) -> None:
        workload.kubectl("patch", f"secret/{workload.name}-passwords", "-p", json.dumps({"stringData": {key: value}}))

    if package == PUBLIC_REDIS:
        user_toml = f"{replication.USER_TOML}timeout = {_OWN_VALUE}\n"
    else:
        user_toml = f"max_connections = {_OWN_VALUE}\nsuperuser.password = {json.dumps(postgresql.PASSWORD)}\n"
    if release == WITHOUT_SECRET:
        workload.kubectl("create", "secret", "generic", "own", f"--from-literal=user.toml={user_toml}")
        _annotate(workload, "config-secret", "own")
    elif package == PUBLIC_REDIS:
        edit_secret("user.toml", user_toml)
    else:
        edit_secret("password", postgresql.PASSWORD)
        _annotate(workload, "config", f"settings.max_connections = {_OWN_VALUE}")


def _own_setting(package: str, address: str) -> str:
    if package == PUBLIC_REDIS:
        return str(redis(address, "CONFIG", "GET", "timeout")[1])
    return str(postgresql.sql(address, "SHOW max_connections")[0])


def _gateway_auth(workload: Workload) -> str:
    template = json.loads(workload.kubectl("get", workload.reference, "-o", "json"))["spec"]["template"]
    return str(template["metadata"]["annotations"].get("habitat.sh/gateway-auth", ""))


def _run_again(package: str, release: str, run: Run) -> None:
    # The package's own hooks cannot fail over, so that group has one pod.
    replicas = 1 if (package, release) == (POSTGRESQL, WITHOUT_SECRET) else 3
    line = ["new", package, f"--image={run.product.image(package)}", f"--namespace={run.namespace}", "--accept-license"]
    line += ["--topology=leader", "--storage=1Gi", f"--replicas={replicas}"]
    printed = run.product.run(*line, tree=tree_of(release))
    workload = Workload(run.product, run.namespace, list(parse(printed)))
    workload.apply()
    _add_own_configuration(workload, package, release)
    # Without volumes, the pods from before that change have not started yet.
    workload.kubectl("delete", "pods", "--all", "--wait=false")  # It might wait for a successor of the same name.
    run.cleanup.enter_context(host_volumes(workload, run.scratch, 0o777))
    group = Group(workload, (), replicas, database_of(package))
    group.settle()
    workload.wait_for_rollout()  # Otherwise, its end would look like a rollout that the second run has started.
    group.fill()

    result = Result(run.scenario.name)
    with group.writes(_PER_SECOND) as result.traffic:
        run.product.cluster.apply(run.product.run(*line))
        if workload.rolled_out():
            workload.restart()  # The next release of the package would replace the pods, too.
        workload.wait_for_rollout()
        group.judge_recovery(result, is_planned=release == LAST_RELEASE)
    values = {_own_setting(package, pod.address) for pod in group.pods()}
    result.require(values == {_OWN_VALUE}, f"the user's setting is now {sorted(values)}")
    if package == PUBLIC_REDIS and release == LAST_RELEASE:
        enabled = {replication.info(pod.address, "persistence")["aof_enabled"] for pod in group.pods()}
        result.require(enabled == {"1"}, "a member no longer has an append-only file")
        result.require(_gateway_auth(workload) == "managed", "the gateway is no longer closed")
    run.record(result)
    if package == PUBLIC_REDIS and release == WITHOUT_APPENDONLY:
        _turn_on_appendonly(run, group, line)


def _turn_on_appendonly(run: Run, group: Group, line: list[str]) -> None:
    """Follow "Turn on the append-only file" in docs/redis.md."""
    workload, result = group.workload, Result(f"{run.scenario.name}/appendonly")
    line = [*line, '--config=appendonly = "yes"']
    result.require(run.product.attempt(*line).returncode == 2, "`new` accepted the setting before the conversion")
    group.fill()
    with group.writes(_PER_SECOND) as result.traffic:
        for pod in group.pods():
            redis(pod.address, "CONFIG", "SET", "appendonly", "yes")
        until("the first rewrites", lambda: all(map(_has_append_only_file, group.pods())))
        _annotate(workload, "config", workload.annotations["habitat.sh/config"] + 'appendonly = "yes"\n')
        workload.wait_for_rollout()
        group.judge_recovery(result)
    result.require(all(map(_has_append_only_file, group.pods())), "a member has no append-only file")
    run.product.run(*line)
    run.record(result)


def _has_append_only_file(pod: Pod) -> bool:
    info = replication.info(pod.address, "persistence")
    return (info["aof_enabled"], info["aof_rewrite_in_progress"], info["aof_rewrite_scheduled"]) == ("1", "0", "0")


SCENARIOS = [
    Scenario(
        f"new-again/{release}/{name}", [f"new-again/{release}/{name}"], functools.partial(_run_again, package, release)
    )
    for release in RELEASES
    for name, package in (("redis", PUBLIC_REDIS), ("postgresql", POSTGRESQL))
]
