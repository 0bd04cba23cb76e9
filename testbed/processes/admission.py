"""Register a webhook with a real API server, and inspect the pods that it admits."""

import contextlib
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from testbed.controlplane.client import Cluster
from testbed.controlplane.manifests import annotated_pod
from testbed.installation.webhook_config import registration
from testbed.processes.server import WebhookServer

ENABLED = {"habitat.sh/injection": "enabled"}


@dataclass(frozen=True, slots=True)
class Installed:
    """A webhook that is registered in the cluster. It acts only in namespaces whose label `run` has its value."""

    cluster: Cluster
    server: WebhookServer
    run: str

    @contextlib.contextmanager
    def namespace(self, **labels: str) -> Iterator[str]:
        """Yield a namespace that the webhook's registration selects.

        Without arguments, injection is enabled in it. Otherwise the arguments are its labels, written with `_` for a
        dot and `__` for a slash.
        """
        chosen = ENABLED if not labels else {k.replace("__", "/").replace("_", "."): v for k, v in labels.items()}
        with self.cluster.namespace(labels={"run": self.run, **chosen}) as name:
            yield name


def dry_run(cluster: Cluster, namespace: str, pod: dict[str, Any]) -> dict[str, Any]:
    """Return the pod as the API server would store it."""
    stored: dict[str, Any]
    status, stored = cluster.request("POST", f"/api/v1/namespaces/{namespace}/pods?dryRun=All", pod)
    assert status == 201, stored
    return stored


def injected(pod: dict[str, Any]) -> bool:
    return "habitat.sh/injected" in pod["metadata"].get("annotations", {})


def wait_for_pods(cluster: Cluster, namespace: str, count: int) -> list[dict[str, Any]]:
    """Wait until a namespace has at least `count` pods, and return them."""

    def enough() -> list[dict[str, Any]] | None:
        items: list[dict[str, Any]] = cluster.get("pods", "-n", namespace)["items"]
        return items if len(items) >= count else None

    return cluster.wait(f"{count} pods in {namespace}", enough)


def wait_until_called(cluster: Cluster, namespace: str) -> None:
    """Wait until the API server calls the webhook. It notices a new configuration within about a second."""
    cluster.wait("the webhook to be called", lambda: injected(dry_run(cluster, namespace, annotated_pod())))


@contextlib.contextmanager
def served_namespace(cluster: Cluster, url: str, ca: Path) -> Iterator[str]:
    """Yield a new namespace, with the webhook at `url` registered only for its pods."""
    with (
        cluster.namespace(labels=ENABLED) as name,
        cluster.temporary(registration(url, ca.read_bytes(), name=name, namespaces=[name])),
    ):
        wait_until_called(cluster, name)
        yield name
