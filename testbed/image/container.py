"""Run a command in an image much as a container runtime would, in a mount namespace that ends with the command.

This needs util-linux, and either root or user namespaces. The root file system is read-only.
"""

import functools
import os
import shlex
import shutil
import subprocess
import tempfile
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

from testbed.image.product import USER_ID

VOLUME_PATH = "/mnt"


@dataclass(frozen=True, slots=True)
class Container:
    """The unpacked layers of an image, lowest first, and the settings with which its commands start."""

    layers: Sequence[Path]
    environment: Mapping[str, str]
    workdir: str

    def run(self, *arguments: str) -> subprocess.CompletedProcess[str]:
        with tempfile.TemporaryDirectory(prefix="habitat-image-") as scratch:
            command = self.command(Path(scratch), *arguments)
            return subprocess.run(command, capture_output=True, text=True, stdin=subprocess.DEVNULL)

    def command(self, scratch: Path, *arguments: str, volume: Path | None = None) -> list[str]:
        """Return a command that runs `arguments` in the container, and to which more arguments can be appended.

        They run as the image's user, without capabilities. In a user namespace there is only one user, so they run as
        that one. `volume` is mounted read-only at VOLUME_PATH, and only /dev/shm is writable.
        """
        root = scratch / "root"
        steps = _overlay_steps(self.layers, root)
        steps += [["mount", "--rbind", folder, f"{root}{folder}"] for folder in ("/proc", "/dev")]
        steps.append(["mount", "-t", "tmpfs", "-o", "mode=1777", "tmpfs", f"{root}/dev/shm"])
        if volume is not None:
            steps.append(["mount", "--rbind", str(volume), f"{root}{VOLUME_PATH}"])
            steps.append(["mount", "-o", "remount,bind,ro", f"{root}{VOLUME_PATH}"])
        enter = ["exec", "chroot", str(root), "env", "-i", f"--chdir={self.workdir}"]
        enter += [f"{name}={value}" for name, value in self.environment.items()]
        if os.geteuid() == 0:
            enter += ["setpriv", f"--reuid={USER_ID}", f"--regid={USER_ID}", "--clear-groups", "--no-new-privs"]
            # The kernel clears the parent-death signal when the user changes, so it is set again.
            enter += ["--inh-caps=-all", "--bounding-set=-all", "--pdeathsig=KILL"]
        return [*_in_mount_namespace([*steps, enter]), *arguments]


@functools.cache
def unmet_requirement() -> str | None:
    """Return why this machine cannot run a container, or None if it can."""
    for program in ("unshare", "mount", "chroot", "setpriv"):
        if shutil.which(program) is None:
            return f"{program} is missing (util-linux, coreutils)"
    with tempfile.TemporaryDirectory(prefix="habitat-image-") as scratch:
        layers = [Path(tempfile.mkdtemp(dir=scratch)) for _ in range(2)]
        command = _in_mount_namespace(_overlay_steps(layers, Path(scratch, "root")))
        result = subprocess.run(command, capture_output=True, text=True)
    return f"an overlay cannot be mounted: {result.stderr.strip()}" if result.returncode else None


def _overlay_steps(layers: Sequence[Path], root: Path) -> list[list[str]]:
    options = f"lowerdir={':'.join(map(str, reversed(layers)))}" + ("" if os.geteuid() == 0 else ",userxattr")
    return [["mkdir", "-p", str(root)], ["mount", "-t", "overlay", "overlay", "-o", options, str(root)]]


def _in_mount_namespace(steps: Sequence[Sequence[str]]) -> list[str]:
    """Return a command that runs the steps in order. Arguments that are appended to it go to the last step."""
    user_namespace = () if os.geteuid() == 0 else ("--map-root-user",)
    script = "\n".join(map(shlex.join, steps)) + ' "$@"'
    return ["unshare", "--mount", "--propagation=private", *user_namespace, "sh", "-euc", script, "sh"]
