"""Bootstrap Debian with Python and pip, as a substitute for the base image that the Dockerfile names."""

import shutil
import ssl
import subprocess
import sys
from pathlib import Path

from tools.image import dockerfile
from tools.image.base import ImageBuildError
from tools.image.build import DOCKERFILE

RELEASE = dockerfile.read(DOCKERFILE).arguments["BASE"].rpartition("-")[2]
"""The code name of the Debian release, with which the tag of the base image ends."""

PATH = "/usr/local/bin:/usr/sbin:/usr/bin"

_CA_BUNDLE = "etc/pip-ca.pem"


def bootstrap(root: Path, mirror: str, python: Path) -> None:
    """Create the files of the base image in `root`. Raises CalledProcessError.

    `python` is the prefix of a relocatable Python, which becomes /usr/local.
    """
    # With its own mount namespace, an interrupted debootstrap leaves no /proc mounted in `root`.
    command = ["unshare", "--mount", "debootstrap", "--variant=minbase", "--include=netbase", RELEASE]
    subprocess.run([*command, root, mirror], check=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    shutil.rmtree(root / "var/cache/apt/archives")
    shutil.rmtree(root / "usr/local")
    shutil.copytree(python.resolve(), root / "usr/local", symlinks=True, ignore=shutil.ignore_patterns("site-packages"))
    _configure_pip(root)


def configured_mirror() -> str:
    """Return the URL from which this machine's apt installs Debian. Raises ImageBuildError."""
    command = ["apt-get", "indextargets", "--format", "$(REPO_URI)", "Label: Debian"]
    if shutil.which("apt-get") and (urls := subprocess.check_output(command, text=True).split()):
        return urls[0]
    raise ImageBuildError("apt knows no mirror of Debian; run `apt-get update`, or name one with --mirror")


def _configure_pip(root: Path) -> None:
    """Give pip the package index and the certificate authorities that it has on this machine."""
    output = subprocess.check_output([sys.executable, "-m", "pip", "config", "list"], text=True)
    # Variables are listed last, so they take precedence over files.
    entries = (line.partition("=") for line in output.splitlines())
    settings = {name.rpartition(".")[2]: value.strip("'") for name, _, value in entries}
    lines = [f"{name} = {settings[name]}" for name in ("index-url", "proxy") if name in settings]
    if bundle := settings.get("cert") or ssl.get_default_verify_paths().cafile:
        shutil.copy(bundle, root / _CA_BUNDLE)
        lines.append(f"cert = /{_CA_BUNDLE}")
    (root / "etc/pip.conf").write_text("\n".join(["[global]", *lines, ""]))
