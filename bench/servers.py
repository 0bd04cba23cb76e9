"""Start the servers that are measured: the bare Go handler, plain Flask, and ours. Others can be given by URL."""

import contextlib
import http.client
import json
import re
import socket
import ssl
import subprocess
import sys
import urllib.parse
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path

from bench.errors import BenchError
from bench.load import Endpoint
from bench.reviews import Review
from certs import dev
from testbed import ROOT
from testbed.controlplane.build import build_go
from testbed.controlplane.client import wait_for
from testbed.controlplane.cluster import ControlPlane
from testbed.controlplane.processes import Process
from testbed.installation.rights import SERVE, SERVE_ACCOUNT, installed_as_shipped
from testbed.processes.inpod import MALLOC_ENV, InPod
from testbed.services.product import tree_of
from webhook.inject.decide import INJECTION_LABEL
from webhook.inject.patch import Operation

BARE = "bare Go handler"
BARE_WITH_OUR_PATCH = "Go handler with our patch"
FLASK = "Flask, fixed patch"
OURS = "habitat-webhook"
OURS_TWO_WORKERS = "habitat-webhook, 2 workers"
OURS_INSTALLED = "habitat-webhook, as installed"
EARLIER = "commit "
"""The name of a server that runs another commit of this repository begins with this."""
VAULT = "vault-k8s"
VAULT_ANNOTATIONS = {"vault.hashicorp.com/agent-inject": "true", "vault.hashicorp.com/role": "app"}

FIXED_LABEL = "bench.habitat.sh/fixed"
"""The label that the fixed patch of bare/main.go and flask_fixed.py adds to a pod."""

_OURS_PROGRAM = ("env", *MALLOC_ENV, str(Path(sys.executable).with_name("habitat-webhook")))
_AS_IN_A_POD = (
    "mount -t tmpfs none /run && folder=/run/secrets/kubernetes.io/serviceaccount && mkdir -p $folder && "
    'echo none >$folder/token && cp "$0" $folder/ca.crt && exec "$@"'
)
_LOOPBACK = "127.0.0.1"
_FLASK_THREADS = 8
_KEEP_ALIVE_SECONDS = 120
_SHOP = {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "shop", "labels": {INJECTION_LABEL: "enabled"}}}
"""The namespace of the pods in bench/reviews.py."""

_START_SECONDS = 30
_STOP_SECONDS = 15


@dataclass(frozen=True, slots=True)
class Server:
    """A running server. `pid` is the root of its process tree, and `health` is its port for probes, if it has one."""

    name: str
    url: str
    pid: int
    ca: Path | None
    health: int | None = None

    @property
    def endpoint(self) -> Endpoint:
        return Endpoint(self.name, urllib.parse.urlsplit(self.url).netloc, self.ca)

    @property
    def path(self) -> str:
        """The path, with the timeout parameter that the API server adds."""
        parts = urllib.parse.urlsplit(self.url)
        return f"{parts.path or '/'}?{parts.query or 'timeout=5s'}"


class ServerLauncher:
    """Starts servers on free ports of the loopback address, with logs and certificates in `directory`.

    `prefix` is put in front of the command that starts our own server.
    """

    def __init__(self, directory: Path, *, prefix: Sequence[str] = ()) -> None:
        self._directory = directory
        self._prefix = prefix
        bundle = dev.issue([_LOOPBACK, "localhost"], now=datetime.now(UTC))
        dev.write(bundle, directory)
        self._ca, self._certificate, self._key = (directory / n for n in (dev.CA_CERTIFICATE, dev.CERTIFICATE, dev.KEY))

    @contextlib.contextmanager
    def bare(self, patch: Sequence[Operation] = ()) -> Iterator[Server]:
        """Run the bare Go handler. It responds with `patch` if one is given, or else with a fixed one."""
        binary = build_go(Path(__file__).parent / "bare", "habitat-bench-bare")
        command = [str(binary), f"-cert={self._certificate}", f"-key={self._key}"]
        if patch:
            file = self._directory / "patch.json"
            file.write_text(json.dumps(patch))
            command.append(f"-patch={file}")
        with self._running(BARE_WITH_OUR_PATCH if patch else BARE, command, r"listening at (https://\S+)") as server:
            yield server

    @contextlib.contextmanager
    def flask(self) -> Iterator[Server]:
        """Run plain Flask under gunicorn's gthread worker, with default settings otherwise."""
        command = [sys.executable, "-m", "gunicorn", f"--chdir={ROOT}", f"--bind={_LOOPBACK}:0"]
        command += ["--worker-class=gthread", f"--threads={_FLASK_THREADS}", f"--keep-alive={_KEEP_ALIVE_SECONDS}"]
        command += [f"--certfile={self._certificate}", f"--keyfile={self._key}", "--no-control-socket"]
        command += ["bench.flask_fixed:app"]
        with self._running(FLASK, command, r"Listening at: (https://\S+)") as server:
            yield server

    @contextlib.contextmanager
    def stock(self, worker_class: str) -> Iterator[Server]:
        """Run our application under one of gunicorn's own workers, with settings that suit a flood."""
        command = [*self._prefix, sys.executable, "-m", "gunicorn", f"--bind={_LOOPBACK}:0", "--no-control-socket"]
        command += [f"--worker-class={worker_class}", "--worker-connections=4000"]
        command += ["--threads=256"] if worker_class == "gthread" else []
        command += [f"--keep-alive={_KEEP_ALIVE_SECONDS}", f"--certfile={self._certificate}", f"--keyfile={self._key}"]
        command += ["webhook.admission.server.app:create_app()"]
        with self._running(worker_class, command, r"(?s)Listening at: (https://\S+).*Booting worker") as server:
            yield server

    @contextlib.contextmanager
    def ours(self) -> Iterator[Server]:
        """Run `serve` with default settings and without an API server. It logs to a file."""
        with self._serving(OURS, "--namespaces=none") as server:
            yield server

    @contextlib.contextmanager
    def earlier(self, commit: str) -> Iterator[Server]:
        """Run `serve` of another commit in the same way, with the same Python and libraries."""
        try:
            tree = tree_of(commit)
        except subprocess.CalledProcessError:
            raise BenchError(f"--compare {commit}: this repository has no such commit") from None
        program = ("env", *MALLOC_ENV, f"PYTHONPATH={tree}", sys.executable, "-m", "webhook")
        with self._serving(EARLIER + commit, "--namespaces=none", program=program) as server:
            yield server

    @contextlib.contextmanager
    def vault(self, program: Path) -> Iterator[Server]:
        """Run the injector of vault-k8s. It needs the files of a ServiceAccount, so it gets a private /run."""
        with socket.create_server((_LOOPBACK, 0)) as unused, socket.socket() as no_api_server:
            no_api_server.bind((_LOOPBACK, 0))  # It refuses connections, and no other program can take its port.
            port = unused.getsockname()[1]
            unused.close()
            command = ["unshare", "--map-root-user", "--mount", "sh", "-c", _AS_IN_A_POD, str(self._ca), "env"]
            command += [
                f"KUBERNETES_SERVICE_HOST={_LOOPBACK}",
                f"KUBERNETES_SERVICE_PORT={no_api_server.getsockname()[1]}",
            ]
            command += [str(program.absolute()), "agent-inject", f"-listen={_LOOPBACK}:{port}"]
            command += [
                f"-tls-cert-file={self._certificate}",
                f"-tls-key-file={self._key}",
                "-vault-address=http://vault",
            ]
            with self._running(VAULT, command, r'Listening on "([^"]+)"') as server:
                wait_for(f"{VAULT} to listen, which it logs too early", lambda: _accepts(port), seconds=_START_SECONDS)
                yield server

    @contextlib.contextmanager
    def ours_with_two_workers(self) -> Iterator[Server]:
        """Run `serve` as with a CPU limit of two."""
        with self._serving(OURS_TWO_WORKERS, "--namespaces=none", "--workers=2") as server:
            yield server

    @contextlib.contextmanager
    def ours_installed(self) -> Iterator[Server]:
        """Run `serve` as it is installed: it watches the namespaces of a real API server, and writes Events."""
        with ControlPlane() as cluster:
            cluster.apply(json.dumps(_SHOP))
            rights = installed_as_shipped(cluster, SERVE, account=SERVE_ACCOUNT)
            pod = InPod(self._directory / "serviceaccount", cluster, rights.namespace, rights.account)
            with self._serving(OURS_INSTALLED, "--events", program=pod.command) as server:
                yield server

    @contextlib.contextmanager
    def _serving(self, name: str, *flags: str, program: Sequence[str] = _OURS_PROGRAM) -> Iterator[Server]:
        command = [*self._prefix, *program, "serve", *flags]
        command += [f"--listen={_LOOPBACK}:0", f"--metrics-listen={_LOOPBACK}:0"]
        command += [f"--tls-cert={self._certificate}", f"--tls-key={self._key}"]
        with self._running(
            name, command, r'"message":"serving".*?"listen":"([^"]+)","metrics_listen":"[^"]+:(\d+)"'
        ) as server:
            yield server

    @contextlib.contextmanager
    def _running(self, name: str, command: Sequence[str], address_pattern: str) -> Iterator[Server]:
        process = Process(re.sub(r"\W+", "-", name.lower()), command, directory=self._directory)
        process.log.unlink(missing_ok=True)  # An earlier server of this name has logged another port.

        def address() -> re.Match[str] | None:
            process.check()
            return re.search(address_pattern, process.log.read_text())

        process.start()
        try:
            match = wait_for(f"{name} to log its address (in {process.log})", address, seconds=_START_SECONDS)
            url = "https://" + match[1].removeprefix("https://").removesuffix("/mutate") + "/mutate"
            health = int(match[2]) if match.re.groups > 1 else None
            yield Server(name, url, process.pid, self._ca, health)
            process.check()
        finally:
            process.stop(grace_seconds=_STOP_SECONDS)


def _accepts(port: int) -> bool:
    with socket.socket() as connection:
        return connection.connect_ex((_LOOPBACK, port)) == 0


def parse_server_option(text: str) -> Server:
    """Parse `name=URL,pid[,ca]`. Raises BenchError if the text is invalid."""
    form = "allowed: name=https://HOST:PORT/PATH,PID[,CA-FILE]"
    name, equals, rest = text.partition("=")
    parts = rest.split(",")
    if not name or not equals or len(parts) not in (2, 3):
        raise BenchError(f"--server {text}: invalid format; {form}")
    url, pid, *ca = parts
    split = urllib.parse.urlsplit(url)
    if split.scheme != "https" or split.port is None:
        raise BenchError(f"--server {text}: {url!r} is not an https:// URL with a port; {form}")
    if not pid.isdigit() or not Path("/proc", pid).is_dir():
        raise BenchError(f"--server {text}: no process {pid!r} runs here, so its CPU time cannot be read; {form}")
    if ca and not Path(ca[0]).is_file():
        raise BenchError(f"--server {text}: there is no file {ca[0]}; {form}")
    return Server(name, url, int(pid), Path(ca[0]).absolute() if ca else None)


def responds_with_patch(server: Server, review: Review) -> bool:
    """Return whether the server responds to a review with a patch. Raises BenchError if it does not admit the pod."""
    context = ssl.create_default_context(cafile=None if server.ca is None else str(server.ca))
    connection = http.client.HTTPSConnection(server.endpoint.address, context=context, timeout=_START_SECONDS)
    try:
        with contextlib.closing(connection):
            connection.request("POST", server.path, review.content, {"Content-Type": "application/json"})
            reply = connection.getresponse()
            body = reply.read()
    except (OSError, http.client.HTTPException) as error:
        raise BenchError(f"{server.name} does not respond at {server.url}: {error}") from error
    uid = json.loads(review.content)["request"]["uid"]
    try:
        response = json.loads(body)["response"]
        admitted = reply.status == 200 and response["uid"] == uid and response["allowed"]
    except ValueError, KeyError, TypeError:
        admitted = False
    if not admitted:
        raise BenchError(
            f"{server.name} did not admit the pod of {review.size}: status {reply.status}, {body[:300]!r}; "
            "only servers that admit it can be measured; use --annotation to add what the injector needs"
        )
    return bool(response.get("patch"))
