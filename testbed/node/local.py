"""Start and stop the one-node Kubernetes of ../shared/node.

Its scripts keep binaries and cluster state in the folder $HABITAT_NODE, and that state survives a stop. A machine can
run only one such node at a time, because its network namespace has a fixed name.
"""

from __future__ import annotations

import contextlib
import os
import shutil
import signal
import subprocess
from collections.abc import Iterator, Mapping
from pathlib import Path
from unittest import mock

from testbed import ROOT
from testbed.controlplane.cache import ProgramError
from testbed.controlplane.toolchain import find_toolchain, required_version
from testbed.node.machine import NodeError as NodeError  # noqa: PLC0414

SCRIPTS = ROOT.parent / "shared" / "node"
NETWORK_NAMESPACE = Path("/run/netns/habnode")
STATE_VARIABLE = "HABITAT_NODE"
TEST_STATE = "test-node"
"""The folder, below the user's state folder, for the state of a node that `make test-node` starts."""

MAX_BUILD_SECONDS = 15 * 60
"""Compiling Kubernetes and containerd takes about ten minutes on two cores."""
MAX_START_SECONDS = 5 * 60
"""The node is usually Ready after 15 seconds."""

REQUIRED_PROGRAMS = ("runc", "nft", "ip", "curl", "openssl", "pgrep", "nsenter", "unshare")
CNI_PLUGIN = Path("/usr/lib/cni/bridge")
DEBIAN_PACKAGES = "runc containernetworking-plugins nftables iproute2 curl openssl procps util-linux"
KERNEL_PROBE = "ip link add one type veth peer name two && ip link add three type bridge && nft list ruleset"
"""Uses the kernel features that the node's network needs. It runs in a temporary network namespace."""


class NodeUnavailableError(RuntimeError):
    """This machine cannot start a node now. The message says why."""


def unmet_requirement() -> str | None:
    """Return what this machine lacks to run the node, as far as that is known before it is built, or None."""
    if not (SCRIPTS / "up.sh").is_file():
        return "it needs the one-node Kubernetes of ../shared/node beside the project, or KUBECONFIG=FILE"
    if os.geteuid() != 0:
        return "the one-node Kubernetes of ../shared/node needs root; KUBECONFIG=FILE names another cluster"
    return _unmet_system_requirement()


def _unmet_system_requirement() -> str | None:
    missing = [program for program in REQUIRED_PROGRAMS if shutil.which(program, path=_search_path()) is None]
    missing += [] if CNI_PLUGIN.exists() else [str(CNI_PLUGIN)]
    if missing:
        return f"the one-node Kubernetes needs {', '.join(missing)}: apt-get install {DEBIAN_PACKAGES}"
    if not os.access("/sys/fs/cgroup", os.W_OK):
        return "the one-node Kubernetes writes to /sys/fs/cgroup, which is read-only or missing"
    namespaces = ("--net", "--mount", "--uts", "--ipc", "--pid", "--fork", "--mount-proc")
    command = ["unshare", *namespaces, "sh", "-c", KERNEL_PROBE]
    probe = subprocess.run(command, capture_output=True, text=True, env=os.environ | {"PATH": _search_path()})
    if probe.returncode:
        cause = probe.stderr.strip() or f"exit code {probe.returncode}"
        return f"the kernel does not let root create the node's namespaces and network: {cause}"
    return None


def state_folder() -> Path:
    """Return the state folder that the scripts use, and create it if it is missing."""
    state = Path(_evaluate('echo "$N"'))
    state.mkdir(parents=True, exist_ok=True)
    return state


@contextlib.contextmanager
def persistent_node(*, keep: bool = False) -> Iterator[Path]:
    """Run the node with the user's state, and yield the state folder.

    A node that was not running is stopped at the end, unless `keep` is set. Raises NodeUnavailableError.
    """
    with contextlib.ExitStack() as cleanup:
        if not _is_running():
            _require_free_network()
            environment = _build_binaries()
            if not keep:
                cleanup.callback(run_script, "down.sh")
            _start(environment)
        yield state_folder()


@contextlib.contextmanager
def disposable_node() -> Iterator[Path]:
    """Run a node that starts empty, and yield its state folder. If the user's node is running, use that instead.

    The new node shares only the binaries with the user's state folder, so it neither sees nor changes a cluster that
    the user has stopped. Its own state and logs stay until the next run. Raises NodeUnavailableError.
    """
    user_state = state_folder()
    if _is_running():
        yield user_state
        return
    state = user_state / TEST_STATE
    environment = _build_binaries()
    # The scripts read the variable, including the one that tests run as kubectl.
    with mock.patch.dict(os.environ, {STATE_VARIABLE: str(state)}):
        if _evaluate("if alive init pause; then echo yes; fi"):
            run_script("down.sh")  # an earlier run was killed before it could stop its node
        _require_free_network()
        if state.exists():
            shutil.rmtree(state)
        state.mkdir()
        (state / "bin").symlink_to(user_state / "bin")
        try:
            _start(environment | {STATE_VARIABLE: str(state)})
            yield state
        finally:
            run_script("down.sh")


def run_script(name: str, *arguments: str | Path) -> str:
    """Run a script of ../shared/node, and return its standard output. Raises NodeError."""
    return _run(SCRIPTS / name, *arguments)


def _is_running() -> bool:
    command = [SCRIPTS / "k", "get", "--raw=/readyz", "--request-timeout=5s"]
    return subprocess.run(command, capture_output=True).returncode == 0


def _require_free_network() -> None:
    """Refuse to start beside a node that does not respond, because stopping ours would delete that node's network."""
    if NETWORK_NAMESPACE.exists():
        raise NodeUnavailableError(
            f"{NETWORK_NAMESPACE} belongs to a node that does not respond, or that uses another {STATE_VARIABLE}; "
            "stop it with ../shared/node/down.sh"
        )


def _build_binaries() -> dict[str, str]:
    """Download or compile the binaries that are missing, and return the environment for the scripts."""
    try:
        toolchain = find_toolchain(required_version(SCRIPTS / "src" / "kubernetes" / "go.mod"))
    except ProgramError as error:
        raise NodeUnavailableError(str(error)) from error
    print("starting ../shared/node (the first build takes minutes)", flush=True)
    environment = toolchain.environment() | {"PATH": _search_path(str(toolchain.go.parent))}
    _run_with_timeout(MAX_BUILD_SECONDS, environment, "build.sh")
    return environment


def _start(environment: Mapping[str, str]) -> None:
    _run_with_timeout(MAX_START_SECONDS, environment, "up.sh")
    # Some machines can run a kubelet but no containers, so wait for the first pod.
    rollout = ("rollout", "status", "deployment/coredns", "--namespace=kube-system")
    _run_with_timeout(MAX_START_SECONDS, environment, "k", *rollout)


def _run_with_timeout(seconds: float, environment: Mapping[str, str], script: str, *arguments: str) -> None:
    """Run a script with visible output. On a timeout, kill its whole process group. Raises NodeUnavailableError."""
    description = " ".join((f"../shared/node/{script}", *arguments))
    process = subprocess.Popen([SCRIPTS / script, *arguments], env=environment, start_new_session=True)
    try:
        exit_code = process.wait(seconds)
    except subprocess.TimeoutExpired:
        raise NodeUnavailableError(f"{description} did not finish in {seconds / 60:g} minutes") from None
    finally:
        if process.poll() is None:
            os.killpg(process.pid, signal.SIGKILL)
            process.wait()
    if exit_code:
        raise NodeUnavailableError(f"{description} failed with exit code {exit_code}, see above")


def _evaluate(shell_code: str) -> str:
    """Return the output of shell code that uses the variables and functions of env.sh."""
    return _run("bash", "-c", f'. "$0" && {shell_code}', SCRIPTS / "env.sh").strip()


def _run(*command: str | Path) -> str:
    result = subprocess.run(command, capture_output=True, text=True)
    if result.returncode != 0:
        raise NodeError(f"{command[0]} failed with exit code {result.returncode}:\n{result.stdout}{result.stderr}")
    return result.stdout


def _search_path(*first: str) -> str:
    """Return PATH with the folders that root usually has."""
    return os.pathsep.join((*first, os.environ.get("PATH", os.defpath), "/usr/local/sbin", "/usr/sbin", "/sbin"))
