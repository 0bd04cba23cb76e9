"""Edit a bound Service so that the running consumers still work, but the next one would not."""

import time

from testbed.node.pods import Manifest
from testbed.services.consumers import consumer, provider, serves, start
from testbed.services.packages import HTTP_PORT, PROXIES, WEB
from testbed.services.results import Result, report
from testbed.services.scenario import Run, Scenario
from testbed.services.workload import Workload, until

FINDING_SECONDS = 30
CODE = "BindExportMissing"


def _application(run: Run) -> tuple[Workload, Workload, Manifest]:
    """Return a provider, a proxy, and the Service between them, which is among the provider's manifests."""
    web, proxy = provider(run, "--replicas=1"), consumer(run, PROXIES["first"], "proxy", "backend:service/api")
    ports = [{"name": "http", "port": HTTP_PORT}]
    spec = {"selector": web.spec["selector"]["matchLabels"], "ports": ports}
    service = {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "api"}, "spec": spec}
    web.manifests.append(service)
    return web, proxy, service


def _replace_metadata(workload: Workload, ident: str, name: str, text: str) -> None:
    """Mount a file over one of the package's own, as if its plan had declared that."""
    metadata = {"name": name.lower()}
    workload.manifests.append({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": {name: text}})
    workload.spec["template"]["spec"].setdefault("volumes", []).append({**metadata, "configMap": metadata})
    mount = {**metadata, "mountPath": f"/hab/pkgs/{ident}/{name}", "subPath": name}
    workload.container.setdefault("volumeMounts", []).append(mount)


def _report_and_cure(run: Run, web: Workload, proxy: Workload, cause: str, cure: dict[str, str]) -> None:
    """Apply the edited Service, wait for the finding, and then change the consumer's annotations."""
    web.apply()
    began = time.monotonic()
    until("the Event", lambda: cause in proxy.kubectl("get", "events", f"--field-selector=reason={CODE}"), 90, 1)
    event_seconds = time.monotonic() - began
    report(f"{run.scenario.name}: the Event came after {event_seconds:.0f} s")
    status = run.status()
    result = Result(run.scenario.name, time.monotonic() - began)
    result.require(CODE in status.stdout and cause in " ".join(status.stdout.split()), "status does not name the cause")
    result.require((result.seconds or 0) <= FINDING_SECONDS, f"no finding within {FINDING_SECONDS} s")
    result.require(all(serves(pod.address) for pod in proxy.pods()), "an old pod does not serve")
    proxy.annotations.update(cure)
    proxy.start()
    result.require(all(serves(pod.address) for pod in proxy.pods()), "a new pod does not serve")
    until("status to report nothing", lambda: run.status().returncode == 0, 90, 2)
    run.record(result)


def _second_port(run: Run) -> None:
    web, proxy, service = _application(run)
    web.annotations["habitat.sh/ring"] = "other"  # Only the Service then says which port it has.
    start(web, proxy)
    service["spec"]["ports"].append({"name": "metrics", "port": 9100})
    _report_and_cure(run, web, proxy, "which port", {"habitat.sh/bind": "backend:service/api:http"})


def _external_name(run: Run) -> None:
    web, proxy, service = _application(run)
    web.annotations["habitat.sh/config"] = 'password = "old"'
    _replace_metadata(web, WEB["healthy"], "EXPORTS", "port=port\npassword=password")
    _replace_metadata(proxy, PROXIES["first"], "BINDS", "backend=port password")
    start(web, proxy)
    external_name = f"{web.name}.{run.namespace}.svc.cluster.local"
    service["spec"] = {"type": "ExternalName", "externalName": external_name, "ports": service["spec"]["ports"]}
    _report_and_cure(run, web, proxy, "needs password", {"habitat.sh/config": 'bind_exports.backend.password = "new"'})


SCENARIOS = [
    Scenario(name, [name], run)
    for name, run in (("binds/edit/second-port", _second_port), ("binds/edit/external-name", _external_name))
]
