"""Test that a pod with the default settings leaks nothing, and fails no request."""

import contextlib
import functools
import re
import shlex
import time
from collections.abc import Callable, Iterator
from pathlib import Path

from testbed import ROOT
from testbed.controlplane.client import WaitError
from testbed.installation.manifests import parse
from testbed.services import configuration, containers, upgrade, web
from testbed.services.clients import FAILURES, ResponseError, http_get
from testbed.services.evidence import GATEWAY_PORT, gateway_token
from testbed.services.exporter import exported_image
from testbed.services.gateway import routes
from testbed.services.packages import GREETER, WEB
from testbed.services.results import Result
from testbed.services.scenario import LABELS, Run, Scenario
from testbed.services.workload import Pod, Workload, host_volumes, until
from webhook.common.names.keys import INJECTED

REFRESH_SECONDS = 90
"""In this time, a kubelet updates the volume of a ConfigMap or a Secret."""

_EXAMPLES = ROOT / "deploy" / "examples"
_NEEDED = ("habitat.sh/service", "habitat.sh/license")


def plain(run: Run, ident: str, name: str, replicas: int = 1) -> Workload:
    """Return a Deployment with only the two annotations that it needs, and its Service."""
    printed = run.new(ident, f"--name={name}")
    container = {field: printed.container[field] for field in ("name", "image", "ports")}
    container["resources"] = {"requests": {"cpu": "50m"}}  # Otherwise, pods with a request can starve it.
    annotations = {key: printed.annotations[key] for key in _NEEDED}
    metadata = {"labels": printed.spec["selector"]["matchLabels"], "annotations": annotations}
    template = {"metadata": metadata, "spec": {"containers": [container]}}
    spec = {"replicas": replicas, "selector": printed.spec["selector"], "template": template}
    deployment = {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": name}, "spec": spec}
    services = [manifest for manifest in printed.manifests if manifest["kind"] == "Service"]
    return Workload(run.product, run.namespace, [deployment, *services])


def _listens(pod: Pod) -> bool:
    with contextlib.suppress(AssertionError, KeyError, *FAILURES), containers.inside(pod):
        return bool(http_get("127.0.0.1", GATEWAY_PORT, "/census", gateway_token(pod)))
    return False


def _require_closed(result: Result, stranger: Pod, pods: Callable[[], list[Pod]]) -> None:
    """Wait until each gateway responds inside its pod, and then query it from the stranger."""
    until("the gateways to listen", lambda: pods() and all(map(_listens, pods())), 60, 2)
    requests = [
        (pod, route, token) for pod in pods() for route in routes(pod) for token in {"", gateway_token(stranger)}
    ]
    with containers.inside(stranger):
        for pod, route, token in requests:
            try:
                http_get(pod.address, GATEWAY_PORT, route, token)
                outcome = "a response"
            except (ResponseError, ConnectionRefusedError) as error:
                outcome = "" if isinstance(error, ConnectionRefusedError) or str(error) == "status 401" else str(error)
            result.require(not outcome, f"{pod.name}{route} gave {outcome}")
    result.note = f"{len(requests)} requests"


@contextlib.contextmanager
def _example(run: Run, file: Path) -> Iterator[Callable[[], list[Pod]]]:
    """Run one pod of each workload, with a web server in place of its package. Yield a function that lists them."""
    cluster, image, manifests = run.product.cluster, run.product.image(WEB["healthy"]), list(parse(file.read_text()))
    if "namespace: habitat-demo" in file.read_text():
        manifests[:0] = parse((_EXAMPLES / "namespace.yaml").read_text())
    with contextlib.ExitStack() as cleanup:
        namespace, workloads = cleanup.enter_context(cluster.namespace(labels=LABELS)), []
        for manifest in manifests:
            if manifest["kind"] != "Namespace":
                manifest["metadata"].setdefault("namespace", namespace)
            if manifest["kind"] not in ("Deployment", "StatefulSet"):
                continue
            workloads.append(workload := Workload(run.product, manifest["metadata"]["namespace"], [manifest]))
            workload.spec["replicas"], spec = 1, workload.spec["template"]["spec"]
            workload.annotations.setdefault("habitat.sh/license", "accept-no-persist")
            if binds := workload.annotations.get("habitat.sh/bind"):  # The web server knows only this name.
                workload.annotations["habitat.sh/bind"] = "cache:" + binds.split(",")[0].partition(":")[2]
            spec["containers"].sort(key=lambda each: each["name"] != workload.annotations.get("habitat.sh/container"))
            for container in (*spec["containers"], *spec.get("initContainers", ())):
                if not container["image"].startswith("registry.example.com/"):
                    container |= {"command": ["/bin/sleep", "600"], "args": []}
                container["image"] = image
            spec["terminationGracePeriodSeconds"] = 1
            if "volumeClaimTemplates" in workload.spec:
                cleanup.enter_context(host_volumes(workload, run.scratch, 0o777))
        cleanup.enter_context(cluster.temporary(*manifests))

        def pods() -> list[Pod]:
            found = [pod for workload in workloads for pod in workload.pods()]
            assert all(INJECTED in pod.raw["metadata"]["annotations"] for pod in found), "a pod is not injected"
            return found if len(found) == len(workloads) else []

        yield pods


def _examples(run: Run) -> None:
    run.cleanup.enter_context(upgrade.restored(run.product))
    run.product.set_values("rings.shared={shared.habitat-infra}")
    (stranger,) = plain(run, WEB["healthy"], "stranger").start().pods()
    for file in sorted((*_EXAMPLES.glob("*.yaml"), *_EXAMPLES.glob("from-compose/*.yaml"))):
        if re.search(r"^kind: (Deployment|StatefulSet)$", file.read_text(), re.MULTILINE):
            result = Result(f"{run.scenario.name}/{file.stem}")
            try:
                with _example(run, file) as pods:
                    _require_closed(result, stranger, pods)
            except WaitError as error:
                result.abort(error)
            run.record(result)


def _outsider(run: Run, case: str) -> None:
    workload = plain(run, WEB["healthy"], "web")
    if case == "hardened":
        workload = run.new(WEB["healthy"], "--restricted", "--replicas=1")
        workload.container["securityContext"]["readOnlyRootFilesystem"] = True
    elif case == "exported":
        workload.container["image"] = exported_image(run.product, WEB["healthy"])
    else:
        workload.annotations["habitat.sh/discovery"] = "none"
    with web.requests(workload.start()), run.product.cluster.namespace(labels=LABELS) as namespace:
        stranger = plain(run, WEB["healthy"], "stranger")
        stranger.namespace, result = namespace, Result(run.scenario.name)
        _require_closed(result, stranger.start().pods()[0], workload.pods)
    run.record(result)


def _wrong_value(run: Run, case: str) -> None:
    """Leave a value that HAProxy refuses in the source, and then run the command that `status` prints."""
    greeter, result = plain(run, GREETER, "greeter", configuration.PODS), Result(run.scenario.name)
    greeter.annotations[f"habitat.sh/{configuration.ANNOTATIONS[case]}"] = case
    configuration.write(greeter, case, 'greeting = "first"')
    with web.requests(greeter.start(), configuration.PER_SECOND) as result.traffic:
        configuration.write(greeter, case, configuration.REFUSED)
        time.sleep(REFRESH_SECONDS)
        command = re.search(r"kubectl (.*rollout restart[^`\n]*)", run.status().stdout)
        assert command, "status prints no command for the rollout"
        run.product.cluster.kubectl(*shlex.split(command[1]))
        time.sleep(web.OBSERVE_SECONDS)
    result.require(not greeter.rolled_out(), "the rollout has completed, so the test proves nothing")
    result.require_no_failed_request()
    run.record(result)


def _never_listens(run: Run) -> None:
    workload, result = plain(run, WEB["healthy"], "web", 3), Result(run.scenario.name)
    with web.requests(workload.start()) as result.traffic:
        workload.release(run.product.image(WEB["hangs"]))
        time.sleep(2 * web.OBSERVE_SECONDS)
    result.require_no_failed_request()
    run.record(result)


_OPERATIONS: dict[str, tuple[Callable[..., None], tuple[str, ...]]] = {
    "defaults/outsider": (_outsider, ("hardened", "exported", "no-ring")),
    "defaults/wrong-value": (_wrong_value, ("configmap", "secret")),
}
SCENARIOS = [
    Scenario("defaults/examples", ["defaults/examples"], _examples, exclusive=True),
    Scenario("defaults/never-listens", ["defaults/never-listens"], _never_listens),
    *(
        Scenario(f"{name}/{case}", [f"{name}/{case}"], functools.partial(steps, case=case))
        for name, (steps, cases) in _OPERATIONS.items()
        for case in cases
    ),
]
