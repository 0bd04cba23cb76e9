"""Test that `first` of a bind to a service group follows the provider's pods."""

import functools
import json
import time
from collections.abc import Callable
from typing import Any

from testbed.services import nodes
from testbed.services.consumers import consumer, observe, provider, serves, start
from testbed.services.evidence import query_gateway
from testbed.services.nodes import FAILING, POWER_OFF
from testbed.services.packages import PROXIES
from testbed.services.results import Result
from testbed.services.scenario import Run, Scenario
from testbed.services.workload import Pod, Workload, until

ROLLOUTS = 10
REPLACED_POD_SECONDS, DEAD_NODE_SECONDS = 10, 20


def _proxy(run: Run) -> Workload:
    return consumer(run, PROXIES["first"], "proxy", "backend:web.default")


def _measure_rollouts(run: Run, name: str, web: Workload, proxy: Workload) -> None:
    """Judge the time without a response beyond that of the provider itself, which a single pod has."""
    for _ in range(run.options.repeats(ROLLOUTS)):
        through_bind, control = observe(web.restart, {name: proxy, f"{name}/control": web}).values()
        assert through_bind.traffic
        assert control.traffic
        gap = through_bind.traffic.longest_gap - control.traffic.longest_gap
        through_bind.require(gap <= REPLACED_POD_SECONDS, f"no response for more than {REPLACED_POD_SECONDS} s")
        through_bind.require(_recovers(proxy, REPLACED_POD_SECONDS), "a consumer did not serve again")
        run.record(through_bind)
        run.record(control)


def _all_serve(proxy: Workload) -> bool:
    return all(serves(pod.address) for pod in proxy.pods())


def _recovers(proxy: Workload, seconds: float) -> bool:
    deadline = time.monotonic() + seconds
    while not (has_recovered := _all_serve(proxy)) and time.monotonic() < deadline:
        time.sleep(0.25)
    return has_recovered


def _rollouts(run: Run, name: str) -> None:
    web, proxy = provider(run), _proxy(run)
    if name.endswith("statefulset"):
        (manifest,) = (manifest for manifest in web.manifests if manifest["kind"] == "Deployment")
        manifest["kind"], web.kind = "StatefulSet", "statefulset"
        web.spec.pop("strategy", None)
        web.spec["replicas"] = 1
    start(web, proxy)
    _measure_rollouts(run, name, web, proxy)


def _first_address(pod: Pod) -> str:
    population = json.loads(query_gateway(pod, "/census"))["census_groups"]["web.default"]["population"]
    return str(population[min(population)]["sys"]["ip"])


def _node_dies(run: Run, name: str) -> None:
    """Start the provider's only pod on the worker that fails, and add the others when it is `first`."""
    web, proxy = provider(run, "--replicas=1"), _proxy(run)
    web.spec["template"]["spec"]["schedulerName"] = "none"
    web.apply()
    nodes.bind(run.product, until("a pod", web.pods)[0], FAILING)
    start(web, proxy)
    (doomed,) = web.pods()
    web.scale(2)
    nodes.bind(run.product, until("a pod", lambda: [pod for pod in web.pods() if not pod.node])[0], nodes.SECOND)
    web.wait_for_rollout()
    assert {_first_address(pod) for pod in proxy.pods()} == {doomed.address}, "a new pod has taken `first`"
    POWER_OFF.prepare(run)
    with POWER_OFF.during(run) as began:
        has_recovered = _recovers(proxy, 3 * DEAD_NODE_SECONDS)
        result = Result(name, time.time() - began)
    result.require(has_recovered and (result.seconds or 0) <= DEAD_NODE_SECONDS, f"down for over {DEAD_NODE_SECONDS} s")
    run.record(result)


def _scenario(name: str, function: Callable[..., None], **options: Any) -> Scenario:
    operation = f"binds/first/{name}"
    return Scenario(operation, [operation], functools.partial(function, name=operation), **options)


SCENARIOS = [
    _scenario("deployment", _rollouts),
    _scenario("statefulset", _rollouts),
    _scenario("node-dies", _node_dies, batch=POWER_OFF.batch, grouped=True),
]
