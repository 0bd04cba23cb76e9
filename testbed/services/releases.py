"""Follow the manual through a preview, a promotion, an abort, and a canary, and see which version answers."""

import contextlib
import functools
import shlex
import time
from collections import Counter
from collections.abc import Callable

from testbed.installation.manifests import parse
from testbed.manual import page
from testbed.services.clients import client, http_get
from testbed.services.consumers import PER_SECOND, SETTLE_SECONDS, consumer, serves, start
from testbed.services.packages import GREETER, HTTP_PORT, PROXIES
from testbed.services.results import Result
from testbed.services.scenario import Run, Scenario
from testbed.services.workload import Workload, until

PAGE = "releases.md"
BINDS = {"service": "backend:service/web", "first": "backend:greeter.default"}
BLUE, GREEN = "blue", "green"


def version(run: Run, color: str) -> Workload:
    """Return the manual's Deployment, with a restricted pod that responds with its color."""
    workload = Workload(run.product, run.namespace, list(parse(page.files(PAGE)["blue.yaml"].replace(BLUE, color))))
    workload.spec["template"]["spec"] = run.new(GREETER, "--restricted").spec["template"]["spec"]
    workload.annotations["habitat.sh/service"] = "greeter"
    workload.container["resources"] = {"requests": {"cpu": "200m"}}
    return workload


class Consumers:
    """A proxy for each kind of bind to the provider."""

    def __init__(self, run: Run) -> None:
        proxies = [consumer(run, PROXIES["first"], name, bind, "--replicas=1") for name, bind in BINDS.items()]
        start(*proxies)
        self.run, self.addresses = run, {proxy.name: proxy.address() for proxy in proxies}
        until("the proxies to respond", lambda: all(map(serves, self.addresses.values())), 60)

    def measure(self, step: str, operation: Callable[[], object], *colors: str, last: str = "") -> None:
        """Require that only these colors answer during a step, and that all consumers end up with `last`."""
        answers: dict[str, list[str]] = {name: [] for name in BINDS}

        def request(name: str, _number: int) -> None:
            answers[name].append(http_get(self.addresses[name], HTTP_PORT).decode())

        with contextlib.ExitStack() as clients:
            traffic = {
                name: clients.enter_context(client(functools.partial(request, name), PER_SECOND)) for name in BINDS
            }
            began = time.monotonic()
            until("the first responses", lambda: all(answers.values()), 60)
            operation()
            if last:
                until(f"responses of {last}", lambda: all(seen[-1] == last for seen in answers.values()), 90)
            seconds = time.monotonic() - began
            time.sleep(SETTLE_SECONDS)
        for name, seen in answers.items():
            result = Result(f"{self.run.scenario.name}/{step}/{name}", seconds, traffic[name])
            result.note = ", ".join(f"{count} {color}" for color, count in Counter(seen).items())
            result.require(set(seen) <= set(colors), "a request reached a version that does not serve")
            if name == "service":  # The other proxy restarts when its `first` moves.
                result.require_no_failed_request()
                result.require(last or set(seen) >= set(colors), "a version that serves got no request")
            self.run.record(result)


def deployments(run: Run) -> None:
    run.product.cluster.kubectl("label", "namespace", run.namespace, "pod-security.kubernetes.io/enforce=restricted")
    blue, green = version(run, BLUE).start(), version(run, GREEN)

    def follow(*endings: str) -> None:
        for ending in endings:
            (command,) = (command for command in page.inline(PAGE) if command.endswith(ending))
            blue.kubectl(*shlex.split(command)[1:])

    def preview() -> None:
        green.start()
        follow("--name web-preview")

    def replace_blue() -> None:
        for pod in blue.pods():
            blue.kubectl("delete", "pod", pod.name)
            blue.wait_for_rollout()

    follow("--name web")
    consumers = Consumers(run)
    consumers.measure("preview", preview, BLUE)
    consumers.measure("replace-blue", replace_blue, BLUE)
    consumers.measure("promote", lambda: follow("color=green"), BLUE, GREEN, last=GREEN)
    consumers.measure("abort", lambda: follow("color=blue"), BLUE, GREEN, last=BLUE)
    consumers.measure("canary", lambda: follow("--replicas 1", "app=web"), BLUE, GREEN)
    consumers.measure("finish", lambda: blue.kubectl("delete", blue.reference), BLUE, GREEN, last=GREEN)


SCENARIOS = [Scenario("binds/blue-green", ["binds/blue-green"], deployments)]
