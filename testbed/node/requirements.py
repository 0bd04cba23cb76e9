"""Check that this machine can run a cluster with real kubelets."""

import os
import shutil
import subprocess
import sys
from pathlib import Path

from testbed.node import busybox
from testbed.node.cgroups import CGROUPS
from testbed.node.machine import environment

CNI_PLUGINS = Path("/usr/lib/cni")
PACKAGES = {
    "containerd": "containerd",
    "runc": "runc",
    str(CNI_PLUGINS / "bridge"): "containernetworking-plugins",
    "docker-registry": "docker-registry",
    "nft": "nftables",
    "ip": "iproute2",
    "nsenter": "util-linux",
}
"""The Debian package of each program."""
KERNEL_PROBE = "ip link add one type veth peer name two && ip link add three type bridge && nft list ruleset"
"""Uses the kernel features that the cluster's network needs. It runs in a temporary network namespace."""


def unmet_requirement() -> str | None:
    """Return what this machine lacks to run the cluster, or None."""
    if sys.platform != "linux" or os.geteuid() != 0:
        return "starting a cluster needs Linux and root; KUBECONFIG=FILE names an existing cluster"
    path = environment()["PATH"]
    if missing := [package for program, package in PACKAGES.items() if not shutil.which(program, path=path)]:
        return f"starting a cluster needs more programs: apt-get install {' '.join(missing)}"
    if not os.access(CGROUPS, os.W_OK):
        return f"the kubelets write to {CGROUPS}, which is read-only or missing"
    return busybox.unmet_requirement() or _unmet_kernel_requirement()


def _unmet_kernel_requirement() -> str | None:
    namespaces = ("--net", "--mount", "--uts", "--ipc", "--pid", "--fork", "--mount-proc")
    command = ["unshare", *namespaces, "sh", "-c", KERNEL_PROBE]
    probe = subprocess.run(command, capture_output=True, text=True, env=environment())
    if probe.returncode == 0:
        return None
    cause = probe.stderr.strip() or f"exit code {probe.returncode}"
    return f"the kernel does not let root create the namespaces and the network of a node: {cause}"
