"""Save what is needed to investigate a missed criterion."""

import contextlib
import json
from datetime import UTC, datetime
from pathlib import Path

from testbed.installation.chart import NAMESPACE
from testbed.services import containers
from testbed.services.clients import FAILURES, http_get
from testbed.services.product import Product
from testbed.services.results import Result
from testbed.services.workload import Pod
from webhook.inject.annotations.spec import GATEWAY_TOKEN_VARIABLE

GATEWAY_PORT = 9631


def variable(pod: Pod, name: str) -> str:
    """Return a variable in the environment of a pod's Supervisor, or "" if it has none. Raises OSError."""
    if all(declared["name"] != name for declared in pod.raw["spec"]["containers"][0].get("env", ())):
        return ""
    try:
        entries = containers.path(pod, "/").with_name("environ").read_text().split("\0")
    except AssertionError, KeyError:
        raise ConnectionRefusedError(f"the container of {pod.name} does not run") from None
    return dict(entry.partition("=")[::2] for entry in entries).get(name, "")


def gateway_token(pod: Pod) -> str:
    return variable(pod, GATEWAY_TOKEN_VARIABLE)


def query_gateway(pod: Pod, path: str) -> bytes:
    """Return the response of a pod's gateway, whether it is open or closed."""
    return http_get(pod.address, GATEWAY_PORT, path, gateway_token(pod))


def save(product: Product, namespace: str, result: Result, folder: Path) -> None:
    """Write the client's failures, the Events, the pods with their logs and gossip, and the product's logs."""
    folder.mkdir(parents=True)
    cluster = product.cluster
    failed = sorted(result.traffic.failed) if result.traffic else []
    lines = [*result.misses, *(f"{datetime.fromtimestamp(time, UTC):%T.%f} {error}" for time, error in failed)]
    (folder / "result.txt").write_text("\n".join(lines) + "\n")
    for pod_namespace in (namespace, NAMESPACE):
        for pod in map(Pod, cluster.get("pods", "-n", pod_namespace)["items"]):
            (folder / f"{pod.name}.json").write_text(json.dumps(pod.raw, indent=2))
            log = f"{pod.path}/log?timestamps=true"
            (folder / f"{pod.name}.log").write_text(str(cluster.request("GET", log)[1]))
            if pod.restarts:
                (folder / f"{pod.name}.previous.log").write_text(str(cluster.request("GET", f"{log}&previous=true")[1]))
            for path in ("butterfly", "census", "services") if pod_namespace == namespace and pod.address else ():
                with contextlib.suppress(*FAILURES):
                    (folder / f"{pod.name}.{path}.json").write_bytes(query_gateway(pod, f"/{path}"))
    events = [
        f"{event.get('lastTimestamp') or event.get('eventTime')} {event['involvedObject'].get('name')} "
        f"{event.get('reason')}: {event.get('message')}\n"
        for event in cluster.get("events", "-n", namespace)["items"]
    ]
    (folder / "events.txt").write_text("".join(sorted(events)))
    save_status(product, namespace, folder / "status.txt")


def save_status(product: Product, namespace: str, file: Path) -> None:
    status = product.attempt("status", "-n", namespace)
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(f"{status.stdout}{status.stderr}\nexit status {status.returncode}\n")
