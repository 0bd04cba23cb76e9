"""Test an installation that is limited to some namespaces, or to the core."""

import contextlib
import dataclasses
import json
import re
import time
from collections.abc import Callable, Iterator

from testbed.installation.chart import HelmError, helm
from testbed.installation.manifests import DEPLOY
from testbed.installation.rights import ACCOUNT, NAMESPACE, SERVE_ACCOUNT, user_name
from testbed.services.consumers import consumer, observe, require_undisturbed, start
from testbed.services.databases import lost_writes
from testbed.services.evidence import query_gateway
from testbed.services.group import Group, Setup
from testbed.services.installation.readme import readme_deployment
from testbed.services.packages import HTTP_PORT, PROXIES, REDIS
from testbed.services.results import Result
from testbed.services.scenario import LABELS, Run, Scenario
from testbed.services.workload import REPLICAS, Workload, until

CORE = f"--values={DEPLOY / 'examples' / 'values' / 'core.yaml'}"

_RESOURCES = ("pods", "services", "configmaps", "secrets", "persistentvolumeclaims", "events", "events.events.k8s.io")
_RESOURCES += ("deployments.apps", "statefulsets.apps", "daemonsets.apps")
_OBSERVE_SECONDS = 20


def watching(*namespaces: str) -> str:
    return f"--set=watchNamespaces={{{','.join(namespaces)}}}"


@contextlib.contextmanager
def reinstalled(run: Run) -> Iterator[None]:
    """Return to the default installation at the end."""
    try:
        yield
    finally:
        run.product.install()


def _in_new_namespace(run: Run) -> Run:
    return dataclasses.replace(run, namespace=run.cleanup.enter_context(run.product.cluster.namespace(labels=LABELS)))


def _forms_ring(web: Workload) -> bool:
    censuses = (json.loads(query_gateway(pod, "/census"))["census_groups"]["web.default"] for pod in web.pods())
    return all(sum(member["alive"] for member in census["population"].values()) == REPLICAS for census in censuses)


def _require_reported(run: Run, result: Result, *commands: tuple[str, ...]) -> None:
    for command in commands:
        shown = run.product.attempt(*command)
        is_named = f"amespace {run.namespace} is not in watchNamespaces" in " ".join(shown.stdout.split())
        result.require(shown.returncode == 1 and is_named, f"{command[0]} is silent\n{shown.stdout}{shown.stderr}")


def _outside(run: Run, name: str) -> Result:
    """Check a labeled namespace that is not listed."""
    result, cluster = Result(name), run.product.cluster
    for account in (ACCOUNT, SERVE_ACCOUNT):
        listed = cluster.kubectl(
            "auth", "can-i", "--list", "-n", run.namespace, f"--as={user_name(NAMESPACE, account)}"
        )
        allowed = {line.split()[0] for line in listed.splitlines()} & set(_RESOURCES)
        result.require(not allowed, f"{account} has access to {sorted(allowed)}")
    web = readme_deployment(run)
    web.spec["replicas"] = 1
    web.apply()
    (pod,) = until("a pod", web.pods)
    result.require("habitat.sh/injected" not in pod.raw["metadata"]["annotations"], "a pod was injected")
    here = ("-n", run.namespace)
    _require_reported(run, result, ("check",), ("doctor",), ("status", *here), ("explain", web.reference, *here))
    web.kubectl("delete", web.reference)
    return result


def _limited(run: Run, name: str) -> None:
    second, third = _in_new_namespace(run), _in_new_namespace(run)
    with reinstalled(run):
        ring = f"shared.{second.namespace}"
        run.product.install(None, watching(run.namespace, second.namespace), f"--set=rings.shared={{{ring}}}")
        run.record(_outside(third, f"{name}/outside"))
        web = readme_deployment(run)
        near = consumer(run, PROXIES["first"], "near", "backend:service/web")
        far = consumer(second, PROXIES["first"], "far", f"backend:service/web.{run.namespace}:{HTTP_PORT}")
        guest = consumer(run, PROXIES["first"], "guest", f"backend:service/web:{HTTP_PORT}")
        guest.annotations["habitat.sh/ring"] = ring
        start(web, near, far, guest)
        until("the ring to form", lambda: _forms_ring(web), 60)
        clients = {f"{name}/rollout": web, f"{name}/bind": near, f"{name}/bind-across": far}
        clients[f"{name}/shared-ring"] = guest
        for result in observe(web.restart, clients).values():
            run.record(require_undisturbed(result))

        second.options = dataclasses.replace(run.options, annotations={"habitat.sh/ring": ring})
        group = Group.create(second, Setup(REDIS))
        run.record(_fail_over(group, f"{name}/failover"))
        # A deleted namespace takes its Roles with it. Controllers that start afterward must serve the others.
        run.product.cluster.kubectl("delete", "namespace", run.namespace)
        run.product.cluster.kubectl("delete", "pods", "-l", "app.kubernetes.io/component=controller", "-n", NAMESPACE)
        run.product.wait_until_running()
        run.record(_fail_over(group, f"{name}/namespace-deleted"))


def _fail_over(group: Group, name: str) -> Result:
    group.fill()
    old = group.workload.leader()
    group.delete_pod(old)
    group.judge_recovery(result := Result(name))
    result.require(group.workload.leader().uid != old.uid, "the leader has not changed")
    return result


def _core(run: Run, name: str) -> None:
    with reinstalled(run):
        run.product.install(None, CORE)
        web = readme_deployment(run).start()
        until("the ring to form", lambda: _forms_ring(web), 60)
        (result,) = observe(web.restart, {name: web}).values()
        until("the new pods to form the ring", lambda: _forms_ring(web), 60)
        for command in (("check",), ("doctor", "-n", run.namespace), ("status", "-n", run.namespace)):
            shown = run.product.attempt(*command)
            result.require(shown.returncode == 0, f"{command[0]} reports an error\n{shown.stdout}")
        leaders = run.new(REDIS, "--topology=leader")
        manifests = "\n".join(map(json.dumps, leaders.manifests))
        applied = run.product.cluster.run_kubectl(
            "apply", "--dry-run=server", "-n", run.namespace, "-f", "-", input=manifests
        )
        result.require("rings.gossip=none" in applied.stderr, f"a leader group gets no warning\n{applied.stderr}")
        run.record(require_undisturbed(result))


def _measure_change(group: Group, name: str, change: Callable[[], None]) -> Result:
    def containers() -> set[tuple[str, int]]:
        return {(pod.uid, pod.restarts) for pod in group.pods()}

    result, before, leader = Result(name), containers(), group.workload.leader()
    with group.writes(10) as result.traffic:
        change()
        time.sleep(_OBSERVE_SECONDS)
    lost = [
        moment for writes in group.clients.items() for moment in lost_writes(group.database, leader.address, *writes)
    ]
    result.lost = 0, len(lost)
    result.require(not lost, "acknowledged writes were lost")
    result.require_no_failed_request()
    result.require((containers(), group.workload.leader().uid) == (before, leader.uid), "a pod or the leader changed")
    return result


def _move(run: Run, name: str) -> None:
    product, left_out = run.product, _in_new_namespace(run)
    with reinstalled(run):
        product.install()
        group = Group.create(run, Setup(REDIS, requests_cpu=True))
        readme_deployment(left_out).start()
        result = _measure_change(group, f"{name}/to-list", lambda: product.install(None, watching(run.namespace)))
        _require_reported(left_out, result, ("check",), ("doctor",), ("status", "-n", left_out.namespace))
        run.record(result)
        run.record(_fail_over(group, f"{name}/failover-in-list"))
        run.record(_measure_change(group, f"{name}/back-to-all", product.install))


def _locked_out(run: Run, name: str) -> None:
    product, cluster, staging = run.product, run.product.cluster, _in_new_namespace(run)
    with reinstalled(run):
        group = Group.create(run, Setup(REDIS))
        revision = product.revision()
        with contextlib.suppress(HelmError):
            product.install(None, watching(run.namespace, "stagign"))
        result = _fail_over(group, f"{name}/typo")
        result.require(product.revision() == revision, "Helm has begun the upgrade")
        run.record(result)

        product.install(None, watching(run.namespace, staging.namespace))
        cluster.kubectl("delete", "namespace", staging.namespace)
        cluster.kubectl("create", "namespace", staging.namespace)
        cluster.kubectl("label", "namespace", staging.namespace, *map("=".join, LABELS.items()))
        web, result = readme_deployment(staging), Result(f"{name}/created-again")
        web.apply()
        until("a pod", web.pods)
        for command in (("status", "-n", staging.namespace), ("doctor",), ("check",)):
            shown = product.attempt(*command, "-o", "json")
            is_named = f"in namespace {staging.namespace}, the controller lacks" in shown.stdout
            result.require(shown.returncode == 1 and is_named, f"{command[0]} is silent\n{shown.stdout}")
            result.require("within seconds" not in shown.stdout, f"{command[0]} promises a repair\n{shown.stdout}")
        cure = re.findall("`helm ([^`]+)`", shown.stdout)[0].replace("deploy/", f"{product.tree}/deploy/")
        helm(*cure.split(), kubeconfig=cluster.kubeconfig)
        began = time.monotonic()
        web.wait_for_rollout()
        result.note = f"the pods were Ready {time.monotonic() - began:.0f} s after the cure"
        shown = product.attempt("check")
        result.require(shown.returncode == 0, f"check fails after its cure\n{shown.stdout}")
        run.record(result)


def exclusive(name: str, function: Callable[[Run, str], None]) -> Scenario:
    operation = f"installation/{name}"
    return Scenario(operation, [operation], lambda run: function(run, operation), exclusive=True)


SCENARIOS = [
    exclusive("limited", _limited),
    exclusive("core", _core),
    exclusive("move", _move),
    exclusive("locked-out", _locked_out),
]
