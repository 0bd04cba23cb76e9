"""Start all parts of the demo in order, and stop them in reverse."""

import contextlib
import io
import os
import sys
import tempfile
import threading
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from testbed.controlplane.cache import ProgramError
from testbed.controlplane.packages import locked_packages
from testbed.controlplane.programs import ASSETS_VARIABLE, ensure_binaries, kubernetes_version
from testbed.demo.cache import ClusterCache
from testbed.demo.cluster.install import install_product
from testbed.demo.cluster.roles import Roles
from testbed.demo.cluster.shell import Shell
from testbed.demo.cluster.storage import policy_mount, volume_provisioner
from testbed.demo.cluster.target import (
    CAN_SIMULATE_SUPERVISORS,
    DEMO_NAMESPACE,
    Target,
    own_control_plane,
    user_cluster,
)
from testbed.demo.director import Director
from testbed.demo.state import State
from testbed.kubelet.api import KubeletClient
from webhook.cli.commands.dashboard import DashboardWatcher
from webhook.common.kube.informer import Informer
from webhook.diagnosis.cluster.ring_reader import RingOptions, open_ring_reader
from webhook.diagnosis.web.dashboard.feed import Feed

_RECHECK_SECONDS = 1.0


class NoClusterError(Exception):
    """This machine cannot run the demo's cluster. The message says why, and what to do."""


@dataclass(frozen=True, slots=True)
class ClusterOptions:
    """Selects the cluster.

    If it is `required`, Kubernetes is compiled where necessary, and the demo also runs without simulated Supervisors.
    `kubeconfig` names an existing cluster, whose API server reaches this machine at `address`.
    """

    required: bool = False
    kubeconfig: Path | None = None
    address: str = ""

    def steps(self) -> list[str]:
        """Return the titles of the steps of `start_session`. Raises ProgramError."""
        install = "Installing the webhook and the controller"
        if self.kubeconfig:
            return ["Checking the cluster", install]
        release = kubernetes_version().removeprefix("v").rpartition(".")[0]
        return [f"Getting Kubernetes {release}", "Starting the API server", install]


class PictureFeed(Feed):
    """The dashboard's feed, which also keeps the latest picture for the demo's own page."""

    latest: Mapping[str, bytes] = {}

    def publish(self, parts: Mapping[str, bytes]) -> None:
        self.latest = parts
        super().publish(parts)


@dataclass(frozen=True, slots=True)
class Session:
    """A running demo. `directory` holds the logs of both roles. `director` is None without simulated Supervisors."""

    target: Target
    roles: Roles
    shell: Shell
    directory: Path
    director: Director | None

    def check(self) -> None:
        """Raise an error if a part of the demo has ended."""
        self.roles.check()
        if self.director:
            self.director.check()


@contextlib.contextmanager
def start_session(options: ClusterOptions, state: State, picture: PictureFeed) -> Iterator[Session]:
    """Start the cluster and the product. Raises NoClusterError, CommandError, and the errors in EXPECTED_ERRORS."""
    quiet = io.StringIO()
    with contextlib.ExitStack() as cleanup:
        state.next_step()
        if options.kubeconfig:
            target = cleanup.enter_context(user_cluster(options.kubeconfig, options.address))
        else:
            _get_programs(options, quiet)
            state.next_step()
            target = cleanup.enter_context(own_control_plane(stream=quiet))
        state.next_step()
        directory = Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix="habitat-demo-")))
        roles = install_product(target, directory, cleanup, stream=quiet)
        cluster, shell, director = target.cluster, Shell(target.cluster), None
        _watch_rings(target, picture, cleanup)
        if target.own:
            cluster.kubectl("config", "set-context", "--current", f"--namespace={DEMO_NAMESPACE}")
            client = cleanup.enter_context(contextlib.closing(KubeletClient.of(cluster.access)))
            _run_informers([policy_mount(client, directory), volume_provisioner(client)], cleanup)
            if target.nodes:
                cache = ClusterCache(client)
                _run_informers(cache.informers, cleanup)
                director = Director(
                    state,
                    cluster,
                    target.nodes,
                    cache=cache,
                    shell=shell,
                    roles=roles,
                    read_picture=lambda: picture.latest,
                )
                director.start()
                cleanup.callback(director.stop)
        state.next_step()
        yield Session(target, roles, shell, directory, director)


def _run_informers(informers: list[Informer[Any]], cleanup: contextlib.ExitStack) -> None:
    for informer in informers:
        informer.start()
        cleanup.callback(informer.stop)


def _watch_rings(target: Target, picture: Feed, cleanup: contextlib.ExitStack) -> None:
    """Run the watcher of `habitat-webhook dashboard`, so that the page shows exactly what `status` reports."""
    options = RingOptions(kubeconfig=target.cluster.kubeconfig, namespace=DEMO_NAMESPACE, all_namespaces=target.own)
    rings = cleanup.enter_context(open_ring_reader(options))
    watcher = DashboardWatcher(rings, target.cluster.url, "kubectl habitat", feed=picture)
    cleanup.callback(watcher.stop)
    watcher.start()
    threading.Thread(target=watcher.run, args=(_RECHECK_SECONDS,), name="picture", daemon=True).start()


def _get_programs(options: ClusterOptions, quiet: io.StringIO) -> None:
    if options.required:
        ensure_binaries(stream=quiet if locked_packages() else None)  # A compilation shows its progress.
        return
    if not CAN_SIMULATE_SUPERVISORS:
        raise NoClusterError(f"Simulated Supervisors need Linux, and this is {sys.platform}.")
    if not locked_packages() and ASSETS_VARIABLE not in os.environ:
        raise NoClusterError(
            "There is no prebuilt Kubernetes for this machine. `make cluster` compiles it, which takes several minutes."
        )
    try:
        ensure_binaries(stream=quiet)
    except ProgramError as error:
        raise NoClusterError(_without_program_output(str(error))) from error


def _without_program_output(message: str) -> str:
    """Return the first line of a ProgramError as a sentence, with advice instead of the failed program's output."""
    first, *output = message.splitlines()
    sentence = f"{first[0].upper()}{first[1:].removesuffix(':')}."
    advice = " Check the network, and HTTPS_PROXY if you use a proxy. `make controlplane` shows the details."
    return sentence + advice if output else sentence
