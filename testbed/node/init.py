"""Run as the first process of a node: `init.py FOLDER`. Mount the node's own file systems, and then only reap.

When this process ends, the kernel kills all others in its PID namespace, and the node's other namespaces end with them.
"""

import signal
import socket
import subprocess
import sys
import uuid
from pathlib import Path

# The kubelet sets these parameters of the whole kernel unless they have the values that it wants, so it is shown copies
# (setupKernelTunables in pkg/kubelet/cm/container_manager_linux.go of Kubernetes).
KERNEL_PARAMETERS = {
    "vm/overcommit_memory": 1,
    "vm/panic_on_oom": 0,
    "kernel/panic": 10,
    "kernel/panic_on_oops": 1,
    "kernel/keys/root_maxkeys": 1_000_000,
    "kernel/keys/root_maxbytes": 25_000_000,
}


def mount(*arguments: str | Path) -> None:
    subprocess.run(["mount", "--no-mtab", *arguments], check=True)


def main() -> None:
    folder = Path(sys.argv[1])
    outer_pid = Path("/proc/self").readlink().name  # /proc still belongs to the outer PID namespace.
    socket.sethostname(folder.name)
    mount("--types=proc", "proc", "/proc")
    mount("--types=tmpfs", "--options=mode=755", "tmpfs", "/run")
    for name in ("var/lib", "var/log"):
        (folder / name).mkdir(parents=True, exist_ok=True)
        mount("--bind", folder / name, f"/{name}")
    # The kubelet reports the boot ID, by which Kubernetes recognizes a reboot.
    for name, value in {**KERNEL_PARAMETERS, "kernel/random/boot_id": uuid.uuid4()}.items():
        copy = Path("/run", name.replace("/", "."))
        copy.write_text(f"{value}\n")
        mount("--bind", copy, f"/proc/sys/{name}")
    mount("--make-rshared", "/")
    signal.signal(signal.SIGCHLD, signal.SIG_IGN)
    (folder / "pid").write_text(outer_pid)
    while True:
        signal.pause()


if __name__ == "__main__":
    main()
