"""Upgrade an installation of 0.11.0 that has no policy. Each workload must serve again, or `doctor` has listed it."""

import contextlib
import json
import re
import time
from collections import defaultdict
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor, as_completed

import yaml

from testbed.controlplane.client import WaitError
from testbed.samples.harts import BUSYBOX
from testbed.services import consumers, upgrade, web
from testbed.services.defaults import plain
from testbed.services.evidence import GATEWAY_PORT
from testbed.services.exporter import derived_image
from testbed.services.group import Group, Setup
from testbed.services.packages import HTTP_PORT, POSTGRESQL, REDIS, WEB
from testbed.services.product import tree_of
from testbed.services.results import Result
from testbed.services.scenario import Batch, Run, Scenario
from testbed.services.workload import Workload, until

NAME, RELEASE = "defaults/upgrade", "0.11.0"
PER_SECOND, SERVE_SECONDS = 5, 90
_WORKER = "worker"
_WITHOUT_SHELL = f"""\
RUN sed -i '1s,.*,#!/hab/pkgs/{BUSYBOX}/bin/sh,' /hab/pkgs/{WEB["healthy"]}/hooks/run && rm /bin/sh
ENTRYPOINT ["/bin/hab", "sup", "run", "acme/web"]
CMD []
"""
_LINE = re.compile(r'habitat\.sh/[\w-]+: "?\w+"?|command: \[[^]]+\]')


def _workloads(run: Run) -> Iterator[Workload]:
    def make(name: str, release: str = "healthy", replicas: int = 1) -> Workload:
        workload = plain(run, WEB[release], name, replicas, tree_of(RELEASE))
        workload.annotations["habitat.sh/ring"] = name
        workload.manifests[1]["spec"]["ports"][0]["targetPort"] = HTTP_PORT
        return workload

    yield make("web", replicas=2)
    yield make(_WORKER, "hangs")
    yield (workload := make("undeclared-port"))
    del workload.container["ports"]
    yield (workload := make("other-port"))
    workload.container["ports"][0]["containerPort"] = HTTP_PORT + 1
    yield (workload := make("own-probe"))
    workload.container["readinessProbe"] = {"httpGet": {"port": GATEWAY_PORT, "path": "/services/web/default/health"}}
    yield (workload := make("no-key", replicas=2))
    workload.annotations["habitat.sh/ring-key"] = "none"
    image = derived_image(run.product, run.product.image(WEB["healthy"]), _WITHOUT_SHELL)
    yield (workload := make("no-shell"))
    workload.container["image"] = image
    workload.annotations["habitat.sh/ready-port"] = "none"
    yield (workload := make("own-command"))
    workload.container.update(image=image, command=["/bin/hab", "sup", "run", "acme/web"])
    workload.annotations["habitat.sh/entrypoint"] = "custom"


def _listed(run: Run) -> dict[str, str]:
    """Return what `doctor` says about the upgrade, by workload."""
    listed: dict[str, str] = defaultdict(str)
    for finding in json.loads(run.product.attempt("doctor", "-n", run.namespace, "-o", "json").stdout)["findings"]:
        if finding["code"] in ("NextPodDiffers", "RefusedAfterUpgrade"):
            listed[finding["object"].lower()] += f"{finding['message']}\n"
    return listed


def _serves_again(workload: Workload, old: str = "") -> bool:
    def serves() -> bool:
        is_replaced = workload.rolled_out() and all(pod.uid != old for pod in workload.pods())
        return is_replaced and (workload.name == _WORKER or consumers.serves(workload.address()))

    with contextlib.suppress(WaitError):
        return until("a response", serves, SERVE_SECONDS, 1)
    return False


def _replace_pods(workload: Workload, listed: str) -> Result:
    """Delete each pod. If the workload then fails, add the lines that `doctor` has printed."""
    result = Result(f"{NAME}/{workload.name}", note="serves again")
    for pod in workload.pods():
        workload.product.cluster.administer("DELETE", pod.path)
        if _serves_again(workload, pod.uid):
            continue
        lines = yaml.safe_load("\n".join(_LINE.findall(listed))) or {}
        result.note = f"needs the lines of doctor: {', '.join(lines)}"
        if "command" in lines:
            workload.container["command"] = [word.replace("ORIGIN", "acme") for word in lines.pop("command")]
        workload.annotations.update(lines)
        workload.apply()
        result.require(lines, "it does not serve, and doctor has not listed it")
        result.require(_serves_again(workload), f"it does not serve with the lines of doctor\n{listed}")
        break
    return result


def _replace_members(group: Group) -> Result:
    result = Result(f"{NAME}/{group.workload.name}")
    with group.writes(PER_SECOND) as result.traffic:
        for pod in group.pods():
            group.delete_pod(pod)
            group.settle()
    group.judge_recovery(result, is_planned=True)
    return result


def _scenario(run: Run) -> None:
    tree = tree_of(RELEASE)
    run.member.together(lambda: run.product.install(tree))
    workloads = list(_workloads(run))
    for workload in workloads:
        workload.apply()
    resources = {"requests": {"cpu": "100m"}}
    setups = (Setup(REDIS, resources=resources), Setup(POSTGRESQL, volumes=True, resources=resources))
    groups = [Group.create(run, setup, tree) for setup in setups]
    # PostgreSQL has set this label, which the other pods would not pass.
    run.product.cluster.kubectl("label", "namespace", run.namespace, "pod-security.kubernetes.io/enforce-")
    for workload in workloads:
        workload.wait_for_rollout()

    def containers() -> set[tuple[str, int, bool]]:
        everything = (*workloads, *(group.workload for group in groups))
        return {(pod.uid, pod.restarts, pod.ready) for workload in everything for pod in workload.pods()}

    listed, before, result = _listed(run), containers(), Result(f"{NAME}/helm-upgrade")
    run.member.together(lambda: None)
    with web.requests(workloads[0], PER_SECOND) as result.traffic, contextlib.ExitStack() as clients:
        for group in groups:
            group.fill()
            clients.enter_context(group.writes(PER_SECOND))
        run.member.together(run.product.install)
        time.sleep(upgrade.OBSERVE_SECONDS)
    for group in groups:
        group.settle()  # PostgreSQL's long reader can delay a follower's replay, which makes the follower not Ready.
    result.require(containers() == before, "a pod restarted, was replaced, or is not Ready")
    result.require_no_failed_request()
    run.record(result)
    with ThreadPoolExecutor(4) as pool:
        tasks = [pool.submit(_replace_members, group) for group in groups]
        tasks += [pool.submit(_replace_pods, workload, listed[workload.reference]) for workload in workloads]
        for task in as_completed(tasks):
            run.record(task.result())


SCENARIOS = [Scenario(NAME, [NAME], _scenario, batch=Batch(NAME, upgrade.restored))]
