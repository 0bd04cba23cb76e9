"""A stub API server with canned responses, for testing commands without a cluster."""

from __future__ import annotations

import json
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any
from urllib.parse import parse_qsl, urlsplit

from click.testing import Result

from testbed.installation.tls import CertificateFiles
from testbed.processes.command_line import run
from testbed.servers.scripted import Request, scripted
from webhook.common.kube.paths import resource_of

_WATCH_SECONDS = 0.05
"""The duration of a watch. A client starts the next one at once, and would otherwise keep a core busy."""


class FakeApiServer(dict[str, Any]):
    """The canned responses, keyed by the end of the request path.

    A value is an object, a list of items, raw bytes, an error status, or a tuple of an error status and its message.
    Other collections are empty, and other objects do not exist. Selectors are ignored. Watches fail unless `watches` is
    set, in which case they repeat the listed objects. The kubeconfig's context has the namespace shop.
    """

    def __init__(self, kubeconfig: Path) -> None:
        super().__init__({"namespaces/shop": {"metadata": {"name": "shop"}}})
        self.kubeconfig, self.url = kubeconfig, ""
        self.watches = False
        self.requests: list[tuple[str, dict[str, str]]] = []
        self.patches: list[tuple[str, Any]] = []
        self.on_patch: Callable[[], None] = lambda: None

    def handle(self, request: Request) -> None:
        """Record a request, and send its canned response."""
        url = urlsplit(request.path)
        self.requests.append((url.path, dict(parse_qsl(url.query))))
        if request.command == "PATCH":
            self.patches.append((url.path, json.loads(request.body)))
            self.on_patch()
        default = [] if url.path.endswith(f"/{resource_of(url.path)}") else 404
        response = next((value for suffix, value in self.items() if url.path.endswith(f"/{suffix}")), default)
        if "watch=true" in url.query:
            response = _watch_events(response) if self.watches and isinstance(response, list) else 500
            if self.watches:
                time.sleep(_WATCH_SECONDS)
        match response:
            case int(code):
                request.send(code, {"kind": "Status", "code": code, "message": "sorry"})
            case tuple((code, message)):
                request.send(code, {"kind": "Status", "code": code, "message": message})
            case list():
                request.send(200, {"metadata": {"resourceVersion": "1"}, "items": response})
            case _:
                request.send(200, response)

    def run(self, *arguments: str, stdin: str | None = None) -> Result:
        """Run the command line against this server."""
        return run(*arguments, "--kubeconfig", self.kubeconfig, stdin=stdin)

    def json(self, *arguments: str) -> Any:
        """Run the command line with `-o json`, and return its parsed output."""
        return json.loads(self.run(*arguments, "-o", "json").stdout)


def _watch_events(objects: list[Any]) -> bytes:
    return "".join(json.dumps({"type": "MODIFIED", "object": item}) + "\n" for item in objects).encode()


def webhook_deployment(*args: str, replicas: int = 2, volume: Any = None, **container: Any) -> dict[str, Any]:
    """Return a Deployment of the webhook or controller in namespace hab. It mounts the ConfigMap `rules` at /etc."""
    container |= {"args": list(args), "volumeMounts": [{"name": "v", "mountPath": "/etc"}]}
    pod = {"containers": [container], "volumes": [{"name": "v", **(volume or {"configMap": {"name": "rules"}})}]}
    return {
        "metadata": {"name": "hab", "namespace": "hab", "labels": {"app.kubernetes.io/version": "0.2.0-dev"}},
        "spec": {"replicas": replicas, "template": {"spec": pod}},
        "status": {"readyReplicas": replicas},
    }


@contextmanager
def fake_api_server(directory: Path, tls: CertificateFiles | None = None) -> Iterator[FakeApiServer]:
    """Run a stub API server, and write its kubeconfig to the directory."""
    api = FakeApiServer(directory / "kubeconfig")
    with scripted(api.handle, tls) as server:
        server.kubeconfig(api.kubeconfig)
        api.url = server.url
        yield api
