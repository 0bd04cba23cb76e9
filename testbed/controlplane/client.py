"""Send requests to a cluster as its administrator, through kubectl or directly over HTTPS."""

import base64
import contextlib
import dataclasses
import functools
import http.client
import json
import os
import ssl
import subprocess
import time
import urllib.parse
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any

import orjson
import urllib3

from testbed.controlplane import paths
from testbed.controlplane.config import write_kubeconfig
from testbed.controlplane.documents import Document, parse
from testbed.controlplane.pki import Pair

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping

POLL_SECONDS = 0.1
REQUEST_SECONDS = 60
LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration"


class KubectlError(RuntimeError):
    """A kubectl command or an API request failed. The message contains its output."""


class WaitError(AssertionError):
    """A condition was not met in time."""


@dataclass(frozen=True, slots=True)
class Access:
    """Everything that a process needs to use a cluster as its administrator."""

    kubeconfig: Path
    url: str
    ca: Path
    kubectl: Path
    scratch: Path
    """An existing folder for kubectl's cache and for additional kubeconfigs."""
    client: Pair | None = None
    """The administrator's client certificate. Without one, the administrator's requests go through kubectl."""

    def to_json(self) -> str:
        files = {name: str(getattr(self, name)) for name in ("kubeconfig", "url", "ca", "kubectl", "scratch")}
        client = None if self.client is None else [str(self.client.certificate), str(self.client.key)]
        return json.dumps({**files, "client": client})

    @classmethod
    def from_json(cls, text: str) -> Access:
        content = json.loads(text)
        client = None if content["client"] is None else Pair(*map(Path, content["client"]))
        files = {name: Path(content[name]) for name in ("kubeconfig", "ca", "kubectl", "scratch")}
        return cls(url=content["url"], client=client, **files)


class Cluster:
    """A client for a running cluster."""

    def __init__(self, access: Access) -> None:
        self.access = access

    @property
    def kubeconfig(self) -> Path:
        return self.access.kubeconfig

    @property
    def url(self) -> str:
        """Return the API server's URL, such as `https://127.0.0.1:41235`."""
        return self.access.url

    @property
    def ca(self) -> Path:
        """Return the PEM file of the CA that signed the API server's certificate."""
        return self.access.ca

    @property
    def minor_version(self) -> int:
        """The minor version of Kubernetes, such as 34."""
        return int(self.administer("GET", "/version")["gitVersion"].split(".")[1])

    def run_kubectl(
        self,
        *arguments: str,
        input: str | None = None,  # noqa: A002 - as subprocess.run calls it
        as_: str | None = None,
        kubeconfig: Path | None = None,
    ) -> subprocess.CompletedProcess[str]:
        """Run kubectl, and return its exit code and output. The API server's warnings are in stderr.

        `as_` impersonates a user, such as `system:serviceaccount:shop:default`. `kubeconfig` replaces the
        administrator's.
        """
        command = [str(self.access.kubectl), f"--kubeconfig={kubeconfig or self.kubeconfig}"]
        if as_ is not None:
            command.append(f"--as={as_}")
        # Ignore the caches and the preferences (kuberc) of the user who runs the tests.
        environment = os.environ | {"KUBECACHEDIR": str(self.access.scratch / "kubectl-cache"), "KUBERC": "off"}
        return subprocess.run([*command, *arguments], input=input, capture_output=True, text=True, env=environment)

    def kubectl(
        self,
        *arguments: str,
        input: str | None = None,  # noqa: A002 - as subprocess.run calls it
        check: bool = True,
        as_: str | None = None,
        kubeconfig: Path | None = None,
    ) -> str:
        """Run kubectl, and return its standard output. Raises KubectlError.

        With `check=False`, return standard output and standard error, whatever the exit code.
        """
        completed = self.run_kubectl(*arguments, input=input, as_=as_, kubeconfig=kubeconfig)
        if not check:
            return completed.stdout + completed.stderr
        if completed.returncode != 0:
            raise KubectlError(
                f"kubectl {' '.join(arguments)} failed with exit code {completed.returncode}:\n"
                f"{completed.stdout}{completed.stderr}"
            )
        return completed.stdout

    def get(self, *arguments: str) -> Any:
        """Return what `kubectl get … -o json` prints, decoded. Raises KubectlError."""
        path = paths.path_of_get(arguments)
        if path is None or self.access.client is None:
            return json.loads(self.kubectl("get", *arguments, "-o", "json"))
        response = self.administer("GET", path)
        for item in response.get("items", [response]):
            item.update(apiVersion=response["apiVersion"], kind=response["kind"].removesuffix("List"))
            item["metadata"].pop("managedFields", None)
        return response

    def apply(self, manifests: str) -> None:
        """Apply YAML or JSON text as `kubectl apply` does. Raises KubectlError with the API server's message.

        Only objects that exist already need kubectl, for its three-way merge.
        """
        if self.access.client is None:
            self.kubectl("apply", "-f", "-", input=manifests)
            return
        documents = [item for document in parse(manifests) for item in document.get("items", [document])]
        if existing := [document for document in documents if not self._create(document)]:
            # Otherwise kubectl parses the API server's schema again for each object.
            self.kubectl("apply", "--openapi-patch=false", "-f", "-", input="\n".join(map(json.dumps, existing)))

    def _create(self, document: Document) -> bool:
        """Create an object as `kubectl apply` does; return False if it exists."""
        path, metadata = self.collection(document), document["metadata"]
        if self.request("GET", f"{path}/{metadata['name']}")[0] != 404:
            return False
        annotations = metadata.get("annotations") or {}
        applied = json.dumps(document | {"metadata": metadata | {"annotations": annotations}})
        body = document | {"metadata": metadata | {"annotations": annotations | {LAST_APPLIED: applied}}}
        self.administer("POST", f"{path}?fieldManager=kubectl-client-side-apply&fieldValidation=Strict", body)
        return True

    def patch(self, path: str, changes: Mapping[str, Any]) -> None:
        """Send a merge patch with the administrator's certificate. Raises KubectlError."""
        headers = {"Content-Type": "application/merge-patch+json"}
        status, response = self.request("PATCH", path, changes, headers=headers)
        if status != 200:
            raise KubectlError(f"PATCH {path} returned {status}: {response}")

    def objections(self, *documents: Document) -> list[str]:
        """Return the errors and warnings that `kubectl create --dry-run=server --validate=strict` would print."""
        found = []
        for document in documents:
            response = self._send("POST", f"{self.collection(document)}?dryRun=All&fieldValidation=Strict", document)
            found += response.headers.getlist("Warning")
            if response.status != 201:
                found.append(response.json()["message"])
        return found

    def collection(self, document: Document) -> str:
        """Return the API path at which an object is created."""
        return paths.collection_path(
            document, self.administer("GET", paths.api_path(document["apiVersion"]))["resources"]
        )

    def delete(self, *documents: Document) -> None:
        """Request the deletion of the objects that exist, without waiting for it. Raises KubectlError."""
        for document in documents:
            try:
                self.administer("DELETE", f"{self.collection(document)}/{document['metadata']['name']}")
            except KubectlError as error:
                # Through kubectl, the status code is available only as text.
                if "not found" not in str(error):
                    raise

    @contextlib.contextmanager
    def temporary(self, *documents: Document) -> Iterator[None]:
        """Apply objects, and delete them at the end of the block."""
        try:
            self.apply("\n---\n".join(map(json.dumps, documents)))
            yield
        finally:
            self.delete(*documents)

    def token(self, namespace: str, serviceaccount: str, *, seconds: int = 3600) -> str:
        """Return a fresh bearer token of a service account."""
        path = f"/api/v1/namespaces/{namespace}/serviceaccounts/{serviceaccount}/token"
        return str(self.administer("POST", path, {"spec": {"expirationSeconds": seconds}})["status"]["token"])

    def kubeconfig_for(self, namespace: str, serviceaccount: str) -> Path:
        """Return a kubeconfig that has only the permissions of a service account."""
        path = self.access.scratch / f"{namespace}-{serviceaccount}.kubeconfig"
        return write_kubeconfig(path, url=self.url, ca=self.ca, token=self.token(namespace, serviceaccount))

    def request(
        self,
        method: str,
        path: str,
        body: Any = None,
        *,
        token: str | None = None,
        headers: Mapping[str, str] | None = None,
    ) -> tuple[int, Any]:
        """Send one request to the API server, and return the status and the body, decoded if it is JSON.

        The request uses the token if there is one, and otherwise the administrator's certificate. Without either, it is
        anonymous. An example of a path is `/api/v1/namespaces/default/pods?dryRun=All`.
        """
        response = self._send(method, path, body, token, headers)
        if response.headers.get("Content-Type", "").startswith("application/json"):
            return response.status, orjson.loads(response.data)
        return response.status, response.data.decode(errors="replace")

    def _send(
        self, method: str, path: str, body: Any, token: str | None = None, headers: Mapping[str, str] | None = None
    ) -> urllib3.BaseHTTPResponse:
        headers = {"Accept": "application/json", "Content-Type": "application/json", **(headers or {})}
        if token is not None:
            headers["Authorization"] = f"Bearer {token}"
        pool = _connection_pool(self.url, _tls_context(self.ca, self.access.client if token is None else None))
        try:
            return pool.urlopen(method, path, None if body is None else json.dumps(body), headers, retries=False)
        except urllib3.exceptions.HTTPError as error:
            raise ConnectionError(f"{method} {path}: {error}") from error

    def connect(self) -> http.client.HTTPSConnection:
        """Return a connection to the API server, for requests that must share one. The first request opens it."""
        context = _tls_context(self.ca, self.access.client)
        host = urllib.parse.urlsplit(self.url).netloc
        return http.client.HTTPSConnection(host, context=context, timeout=REQUEST_SECONDS)

    def wait[T](self, what: str, attempt: Callable[[], T | None], *, seconds: float = 60) -> T:
        """Call `attempt` until its result is true, and return that result. See `wait_for`."""
        return wait_for(what, attempt, seconds=seconds)

    @contextlib.contextmanager
    def namespace(
        self, *, labels: Mapping[str, str] | None = None, annotations: Mapping[str, str] | None = None
    ) -> Iterator[str]:
        """Yield a new namespace that is ready for pods. Its cleanup starts at the end of the block."""
        manifest = {
            "apiVersion": "v1",
            "kind": "Namespace",
            "metadata": {"generateName": "test-", "labels": dict(labels or {}), "annotations": dict(annotations or {})},
        }
        created = self.administer("POST", "/api/v1/namespaces", manifest)
        name = created["metadata"]["name"]
        path = f"/api/v1/namespaces/{name}"

        def takes_pods() -> bool:  # until its service account exists, it refuses every pod
            return bool(self.administer("GET", f"{path}/serviceaccounts/default"))

        try:
            wait_for(f"the service account of {name}", takes_pods, retry_on=(KubectlError,))
            yield name
        finally:
            self._discard_namespace(created)

    def _discard_namespace(self, namespace: Document) -> None:
        self.delete(namespace)

    def administer(self, method: str, path: str, body: Mapping[str, Any] | None = None) -> Any:
        """Send a GET, POST, or DELETE as the administrator, and return the decoded body. Raises KubectlError.

        With a client certificate, this is much faster than kubectl. Without one, it runs kubectl.
        """
        if self.access.client is None:
            verb = {"GET": "get", "POST": "create", "DELETE": "delete"}[method]
            content = ("-f", "-") if body else ()
            return json.loads(self.kubectl(verb, "--raw", path, *content, input=json.dumps(body)))
        status, response = self.request(method, path, body)
        if status >= 300:
            raise KubectlError(f"{method} {path} returned {status}: {response}")
        return response


@functools.cache
def _tls_context(ca: Path, client: Pair | None) -> ssl.SSLContext:
    context = ssl.create_default_context(cafile=str(ca))
    if client is not None:
        context.load_cert_chain(client.certificate, client.key)
    return context


@functools.cache
def _connection_pool(url: str, context: ssl.SSLContext) -> urllib3.HTTPConnectionPool:
    """Keep connections open: a handshake costs more than most requests."""
    return urllib3.connection_from_url(url, ssl_context=context, timeout=REQUEST_SECONDS, maxsize=16)


def wait_for[T](
    what: str, attempt: Callable[[], T | None], *, seconds: float = 60, retry_on: tuple[type[Exception], ...] = ()
) -> T:
    """Call `attempt` until its result is true, and return that result.

    The polling slows down from a hundred to ten times a second, or to every two seconds for expensive attempts. Raises
    a WaitError that names `what` and the last result, or the last error of a type in `retry_on`.
    """
    deadline, pause = time.monotonic() + seconds, POLL_SECONDS / 10
    while True:
        started, cpu_before = time.monotonic(), time.thread_time()
        try:
            if result := attempt():
                return result
            last = f"result was {result!r}"
        except retry_on as error:
            last = f"error was: {error}"
        if time.monotonic() > deadline:
            raise WaitError(f"timed out after {seconds:.0f} s waiting for {what}; the last {last}")
        # An attempt must leave the CPU to the programs that it waits for, whether it runs kubectl or computes.
        after_delay = min(time.monotonic() - started, 5 * pause)
        after_computing = 20 * min(time.thread_time() - cpu_before, pause)
        time.sleep(max(pause, after_delay, min(after_computing, deadline - time.monotonic())))
        pause = min(2 * pause, POLL_SECONDS)


def existing_cluster(kubeconfig: Path, scratch: Path, *, kubectl: Path) -> Cluster:
    """Return a client for the cluster of a kubeconfig's current context.

    `scratch` is an empty folder for the CA certificate and for kubectl's cache. Raises KubectlError if the kubeconfig
    has no current context, and ValueError if it lacks the cluster's CA certificate.
    """
    bare = Cluster(Access(kubeconfig=kubeconfig, url="", ca=Path(), kubectl=kubectl, scratch=scratch))
    view = json.loads(bare.kubectl("config", "view", "--raw", "--minify", "--flatten", "-o", "json"))
    cluster = view["clusters"][0]["cluster"]
    if "certificate-authority-data" not in cluster:
        raise ValueError(
            f"{kubeconfig}: the cluster {view['clusters'][0]['name']!r} names no certificate-authority(-data); "
            f"add it, because the API server's certificate is always verified"
        )
    ca = scratch / "ca.crt"
    ca.write_bytes(base64.b64decode(cluster["certificate-authority-data"]))
    return Cluster(dataclasses.replace(bare.access, url=cluster["server"], ca=ca))
