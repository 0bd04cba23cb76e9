"""A stand-in for the API server. Commands reach it over HTTP, and other tests in process, with the real client."""

import io
import re
import threading
import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any, NamedTuple
from urllib.parse import parse_qsl, unquote, urlsplit

import jsonpatch
import orjson
from click.testing import Result
from urllib3 import HTTPResponse

from testbed.installation.tls import CertificateFiles
from testbed.processes.command_line import run
from testbed.servers.scripted import scripted
from webhook.common.kube.access import Access, Credentials
from webhook.common.kube.client import ApiError, Client, Object
from webhook.common.kube.transport import Server

_PATH = re.compile(r"(?:/api/v1|/apis/[^/]+/[^/]+)?(?:/namespaces/([^/]+))?/([^/]+)/?(.*)")
_VERBS = {"GET": "get", "POST": "create", "PUT": "replace", "PATCH": "patch", "DELETE": "delete"}
_WATCH_SECONDS = 0.05
"""The duration of a watch. A client starts the next one at once, and would otherwise keep a core busy."""


class Call(NamedTuple):
    verb: str  # That of a dry run is "probe".
    resource: str
    key: str  # "namespace/name", of which either part may be empty.
    query: dict[str, str]
    body: Any


class FakeApiServer(dict[str, Any]):
    """Serves `objects`, which are keyed by resource, and then by "namespace/name". It has no admission or validation.

    Its own items are canned responses, which take precedence, and are keyed by the end of the request path. A value is
    an object, a list of items, raw bytes, an error status, or a tuple of an error status and its message. They ignore
    selectors, and no write changes them. Watches fail unless `watches` is set, and then repeat the listed objects.
    """

    def __init__(self, *, hangs: bool = False) -> None:
        self.objects: dict[str, dict[str, Object]] = defaultdict(dict)
        self.version, self.watches = 1, False
        self.kubeconfig, self.url = Path(), ""  # `fake_api_server` sets them.
        self.requests: list[tuple[str, dict[str, str]]] = []
        self.calls: list[str] = []  # Each request as a text, such as "create secrets shop/key".
        self.patches: list[tuple[str, Any]] = []  # The name and the body, unless `refusals` or `on_call` has failed it.
        self.created: list[Object] = []
        self.refusals: dict[str, ApiError] = {}  # A call that contains one of these texts fails with its error.
        self.on_call: Callable[[str], object] = lambda _call: None  # It can raise an error to fail the call.
        self.on_write: Callable[[Call], object] = lambda _call: None  # It runs between a write and its response.
        self.gate, self._lock = threading.Event(), threading.RLock()  # Calls hang until the gate is set.
        if not hangs:
            self.gate.set()

    def put(self, resource: str, key: str, content: Object) -> Object:
        """Store an object with the next resourceVersion, and return it."""
        with self._lock:
            self.version += 1
            metadata = {"uid": f"uid-{self.version}"} | content["metadata"] | {"resourceVersion": str(self.version)}
            stored = self.objects[resource][key] = content | {"metadata": metadata}
            return stored

    def respond(self, method: str, target: str, body: bytes | str | None) -> tuple[int, bytes]:
        """Record a request, and return the status and the body of its response."""
        path, call = urlsplit(target).path, _parse(method, target, body)
        self.requests.append((path, call.query))
        self.calls.append(text := f"{call.verb} {call.resource} {call.key}")
        assert self.gate.wait(120)
        try:
            self.on_call(text)
            if refusal := next((error for part, error in self.refusals.items() if part in text), None):
                raise refusal
            if call.verb == "patch":
                self.patches.append((call.key.partition("/")[2], call.body))
            with self._lock:
                canned = next((value for suffix, value in self.items() if path.endswith(f"/{suffix}")), None)
                content = self.serve(call) if canned is None else canned
            return 200, self._encode(call, content)
        except ApiError as error:
            if not error.status:  # The connection fails.
                raise
            details = {"kind": error.details_kind, "causes": [{"reason": cause} for cause in error.causes]}
            status = {"code": error.status, "reason": error.reason, "message": error.message, "details": details}
            return error.status, orjson.dumps({"kind": "Status"} | status)

    def serve(self, call: Call) -> Any:
        """Apply a call to `objects`, and return the object or the items of its response."""
        objects, name = self.objects[call.resource], call.key.partition("/")[2]
        if call.verb == "list":
            return [content for key, content in objects.items() if _selects(call, key, content)]
        if call.verb in ("create", "probe"):
            if call.key in objects:
                raise ApiError(409, "AlreadyExists", f'{call.resource} "{name}" already exists')
            return self._write(call, call.body) if call.verb == "create" and name else call.body  # Reviews have none.
        if (current := objects.get(call.key)) is None:
            raise ApiError(404, "NotFound", f'{call.resource} "{name}" not found', details_kind=call.resource)
        if call.verb == "get":
            return current
        changed = _patched(current, call.body) if call.verb == "patch" else call.body or {}
        expected = changed.get("preconditions", {}) if call.verb == "delete" else changed["metadata"]
        # Unlike the real server, this also refuses a replacement without a resourceVersion, which could undo a write.
        fields = {"uid", "resourceVersion"} & {*expected, "resourceVersion" if call.verb == "replace" else ""}
        if any(expected.get(field) != current["metadata"].get(field) for field in fields):
            raise ApiError(409, "Conflict", "the object has been modified")
        return objects.pop(call.key) if call.verb == "delete" else self._write(call, changed)

    def _write(self, call: Call, content: Object) -> Object:
        stored = self.put(call.resource, call.key, content)
        if call.verb == "create":
            self.created.append(stored)
        self.on_write(call)
        return stored

    def _encode(self, call: Call, content: Any) -> bytes:
        if "watch" in call.query:
            if not (self.watches and isinstance(content, list)):
                raise ApiError(500, "", "sorry")
            time.sleep(_WATCH_SECONDS)
            return b"".join(orjson.dumps({"type": "MODIFIED", "object": item}) + b"\n" for item in content)
        match content:
            case int(code):
                raise ApiError(code, "", "sorry")
            case tuple((code, message)):
                raise ApiError(code, "", message)
            case list():
                content = {"metadata": {"resourceVersion": str(self.version)}, "items": content}
        return content if isinstance(content, bytes) else orjson.dumps(content)

    def client(self) -> Client:
        """Return a real client whose connection pool calls this server instead of opening a socket."""

        def urlopen(method: str, url: str, body: bytes | str | None = None, **_: Any) -> HTTPResponse:
            status, content = self.respond(method, url, body)
            return HTTPResponse(io.BytesIO(content), status=status, preload_content=False)

        access = Access(Server("http://apiserver.invalid"), bytes, Credentials)
        access.connections.urlopen = urlopen  # type: ignore[method-assign, assignment]
        return Client(lambda _context: access, user_agent="test")

    def run(self, *arguments: str, stdin: str | None = None) -> Result:
        """Run the command line against this server, which must come from `fake_api_server`."""
        return run(*arguments, "--kubeconfig", self.kubeconfig, stdin=stdin)

    def json(self, *arguments: str) -> Any:
        """Run the command line with `-o json`, and return its parsed output."""
        return orjson.loads(self.run(*arguments, "-o", "json").stdout)


def _parse(method: str, target: str, body: bytes | str | None) -> Call:
    url, content = urlsplit(target), orjson.loads(body or "null")
    namespace, resource, name = _PATH.findall(unquote(url.path))[0]
    query, verb = dict(parse_qsl(url.query)), _VERBS[method]
    if verb == "create":
        verb, name = "probe" if "dryRun" in query else verb, content.get("metadata", {}).get("name", "")
    elif not name:
        verb, name = "list", query.get("fieldSelector", "").partition("metadata.name=")[2]
    return Call(verb, resource, f"{namespace}/{name}", query, content)


def _selects(call: Call, key: str, content: Object) -> bool:
    """Return whether a list has an object. The only selectors are metadata.name=NAME, LABEL, and LABEL=VALUE."""
    selector, (namespace, name) = call.query.get("labelSelector", ""), key.split("/")
    if not re.fullmatch(r"[\w./,=-]*", selector) or ("fieldSelector" in call.query and call.key.endswith("/")):
        raise NotImplementedError(call.query)
    labels = content["metadata"].get("labels", {})
    terms = {"", *labels, *map("=".join, labels.items())}
    return call.key in ("/", f"{namespace}/", f"/{name}", key) and terms.issuperset(selector.split(","))


def _patched(content: Any, patch: Any) -> Any:
    try:
        return jsonpatch.apply_patch(content, patch) if isinstance(patch, list) else _merged(content, patch)
    except jsonpatch.JsonPatchException as error:
        raise ApiError(422, "Invalid", "the server rejected our request due to an error in our request") from error


def _merged(content: Any, patch: Any) -> Any:
    if not isinstance(patch, dict):
        return patch
    merged = (content or {}) | {key: _merged((content or {}).get(key), value) for key, value in patch.items()}
    return {key: value for key, value in merged.items() if value is not None}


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
    """Serve a stand-in over HTTP, and write its kubeconfig to the directory. Its context has the namespace shop."""
    api = FakeApiServer()
    api["namespaces/shop"] = {"metadata": {"name": "shop"}}
    with scripted(lambda request: request.send(*api.respond(request.command, request.path, request.body)), tls) as http:
        api.kubeconfig, api.url = http.kubeconfig(directory / "kubeconfig"), http.url
        yield api
