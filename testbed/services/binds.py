"""Test binds to a Service: proxies in front of a web server, with a client for each, and a control without a proxy."""

import functools
from collections.abc import Callable, Mapping

from testbed.node.installation import NAMESPACE
from testbed.services import containers
from testbed.services.consumers import consumer, observe, provider, require_undisturbed, start
from testbed.services.packages import HTTP_PORT, PROXIES
from testbed.services.scenario import Run, Scenario
from testbed.services.workload import REPLICAS, Workload, until

ROLLOUTS = 5
SERVICE_PORT = 80
"""It differs from the port that the provider exports."""


class Application:
    """A provider, and a proxy for each package that binds to the provider's Service."""

    def __init__(self, run: Run, proxies: Mapping[str, str]) -> None:
        self.run, self.web = run, provider(run)
        (service,) = (manifest for manifest in self.web.manifests if manifest["kind"] == "Service")
        ports = [{"port": SERVICE_PORT, "targetPort": HTTP_PORT}]
        backend = {"metadata": {"name": "backend"}, "spec": {**service["spec"], "ports": ports}}
        self.web.manifests.append(service | backend)
        self.proxies = {form: consumer(run, ident, form, "backend:service/backend") for form, ident in proxies.items()}
        start(self.web, *self.proxies.values())

    def measure(self, name: str, operation: Callable[[], object]) -> None:
        workloads = {f"{name}/{form}": proxy for form, proxy in {**self.proxies, "control": self.web}.items()}
        for result in observe(operation, workloads).values():
            self.run.record(require_undisturbed(result))

    def scale(self) -> None:
        for replicas in (REPLICAS + 2, REPLICAS):
            self.web.scale(replicas)
            self.web.wait_for_rollout()

    def drain(self) -> None:
        """Evict all pods of the provider. Without a budget, they would end at once, and its own Service would fail."""
        self.web.kubectl("create", "poddisruptionbudget", "web", "--selector=app=web", "--max-unavailable=1")
        self.web.drain()
        self.web.wait_for_rollout()

    def restart_consumers(self) -> None:
        for proxy in self.proxies.values():
            proxy.restart()

    def kill_consumers(self) -> None:
        """Kill the container of one pod of each proxy, and wait until it is Ready again."""
        victims = [(proxy, proxy.pods()[0]) for proxy in self.proxies.values()]
        for _, pod in victims:
            containers.kill(pod)
        for proxy, pod in victims:
            until(f"{pod.name} to be Ready again", functools.partial(_has_restarted, proxy, pod.uid, pod.restarts), 90)

    def restart_with_controllers(self) -> None:
        product = self.run.product
        self.web.kubectl("rollout", "restart", self.web.reference)
        selector = "--selector=app.kubernetes.io/component=controller"
        product.cluster.kubectl("delete", "pods", selector, "--wait=false", "-n", NAMESPACE)
        self.web.wait_for_rollout()
        product.wait_until_running()


def _has_restarted(workload: Workload, uid: str, restarts: int) -> bool:
    return any(pod.uid == uid and pod.restarts > restarts and pod.ready for pod in workload.pods())


def operations(run: Run, proxies: Mapping[str, str] = PROXIES) -> None:
    """Run the selected operations that leave the installation alone."""
    application = Application(run, proxies)
    rollouts = run.options.repeats(ROLLOUTS)
    steps = [("rollout", application.web.restart)] * rollouts
    steps += [("scale", application.scale), ("drain", application.drain)]
    steps += [("consumer-rollout", application.restart_consumers), ("killed-consumer", application.web.restart)]
    for name, operation in steps:
        if run.options.selects(f"binds/service/{name}"):
            if name == "killed-consumer":
                application.kill_consumers()
            application.measure(f"binds/service/{name}", operation)


def controllers_restart(run: Run, proxies: Mapping[str, str] = PROXIES) -> None:
    """Roll out the provider while both controllers are replaced."""
    application = Application(run, proxies)
    application.measure("binds/service/controllers-restart", application.restart_with_controllers)


_OPERATIONS = ("rollout", "scale", "drain", "consumer-rollout", "killed-consumer")
SCENARIOS = [
    Scenario("binds/service", [f"binds/service/{name}" for name in _OPERATIONS], operations),
    Scenario("binds/controllers", ["binds/service/controllers-restart"], controllers_restart, exclusive=True),
]
