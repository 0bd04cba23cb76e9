"""Test the chart of `helm create`, with its own probes, and only our annotations, image and port as values."""

import json
import time

from testbed.installation.chart import helm
from testbed.installation.manifests import parse
from testbed.services.consumers import serves
from testbed.services.packages import HTTP_PORT, PROXIES, WEB
from testbed.services.results import Result
from testbed.services.scenario import Run, Scenario
from testbed.services.workload import Workload, until

NAME = "chart/waits-for-bind"
WAIT_SECONDS = 180
_PROXY = PROXIES["members"]


def _install(run: Run, release: str, annotations: dict[str, str]) -> Workload:
    chart = run.scratch / run.namespace / release
    chart.parent.mkdir(exist_ok=True)
    helm("create", str(chart))
    repository, _, tag = run.product.image(_PROXY).rpartition(":")
    ours = {
        "service": _PROXY.split("/")[1],
        "license": "accept-no-persist",
        "bind": "backend:web.default",
        "ring": "web",
    }
    values = {
        "image": {"repository": repository, "tag": tag},
        "service": {"port": HTTP_PORT},
        "podAnnotations": {f"habitat.sh/{name}": value for name, value in (ours | annotations).items()},
    }
    options = [f"--set-json={name}={json.dumps(value)}" for name, value in values.items()]
    namespace, kubeconfig = f"--namespace={run.namespace}", run.product.cluster.kubeconfig
    helm("install", release, str(chart), namespace, *options, kubeconfig=kubeconfig)
    manifests = parse(helm("get", "manifest", release, namespace, kubeconfig=kubeconfig))
    return Workload(run.product, run.namespace, list(manifests))


def waits_for_bind(run: Run) -> None:
    """Start the provider late. The control has `ready-port: none`, so the chart's liveness probe kills it."""
    web = run.new(WEB["healthy"], "--replicas=1")
    chart, control = _install(run, "front", {}), _install(run, "control", {"ready-port": "none", "group": "control"})
    until("the container to start", lambda: any("running" in pod.container.get("state", ()) for pod in chart.pods()))
    time.sleep(WAIT_SECONDS)
    [waiting], status = chart.pods(), run.status()
    restarts = sum(pod.restarts for pod in control.pods())
    web.apply()
    began, address = time.monotonic(), chart.address()
    until("a response from the chart's Service", lambda: serves(address))
    result = Result(
        NAME, time.monotonic() - began, note=f"from the provider's start; the control had {restarts} restarts"
    )
    result.require(not waiting.ready, "the pod was Ready without its bind")
    result.require([(pod.uid, pod.restarts) for pod in chart.pods()] == [(waiting.uid, 0)], "the pod was restarted")
    result.require(restarts, "the control was not restarted, so the test proves nothing")
    result.require("web.default" in status.stdout, "status does not name the bind")
    run.record(result)


SCENARIOS = [Scenario(NAME, [NAME], waits_for_bind)]
