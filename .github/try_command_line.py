"""Run the commands of the installed `habitat-webhook` that need neither a cluster nor a network, on any system.

Start this script with the Python of the installation. It exits with status 1 if a command has failed.
"""

import os
import re
import subprocess
import sys
import sysconfig
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
PROGRAM = Path(sysconfig.get_path("scripts"), "habitat-webhook")
SERVERS = ("serve", "controller", "image-builder")
"""On Windows, these commands may exit with one line of explanation."""
_LISTED_COMMAND = re.compile(r"^  ([a-z][a-z-]*)  +[A-Z]", re.MULTILINE)


class Session:
    """Runs commands in an empty directory, without a kubeconfig or a Builder, and counts their failures."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.failures = 0
        self._environment = os.environ | {"KUBECONFIG": str(directory / "none"), "HAB_BLDR_URL": "http://127.0.0.1:9"}

    def run(self, *arguments: str | Path, expected: str) -> bytes:
        """Return the output of a command, which must succeed and contain `expected`."""
        command = [PROGRAM, *arguments]
        result = subprocess.run(
            command, cwd=self.directory, env=self._environment, capture_output=True, timeout=120, check=False
        )
        refused = sys.platform == "win32" and arguments[0] in SERVERS and len(result.stderr.splitlines()) == 1
        passed = refused or (result.returncode == 0 and expected.encode() in result.stdout)
        print("ok    " if passed else "FAILED", *arguments, flush=True)
        if not passed:
            self.failures += 1
            print(f"Expected status 0 and {expected!r}, got status {result.returncode} and this output:", flush=True)
            sys.stdout.buffer.write(result.stdout + result.stderr)
        return result.stdout

    def show_help(self, *command: str) -> None:
        """Show the help of a command, and of all of its subcommands."""
        text = self.run(*command, "--help", expected="Usage: ").decode(errors="replace")
        if "COMMAND [ARGS]" in text:
            for name in _LISTED_COMMAND.findall(text):
                self.show_help(*command, name)


def write_package(directory: Path) -> Path:
    """Write a signed package and its public key."""
    sys.path.append(str(ROOT))
    from testbed.samples.harts import SERVICE, Origins

    return Origins(directory).package("acme/web/1.0.0/20260101000000", SERVICE, EXPOSES="8080")


def main() -> int:
    with tempfile.TemporaryDirectory() as directory:
        session = Session(Path(directory))
        session.show_help()
        session.run("version", "--client", expected=".")
        package = write_package(session.directory)
        options = ("--offline", "--accept-license", "--image", "registry.example.com")
        manifest = session.run("new", package, *options, expected="habitat.sh/service: web")
        (session.directory / "web.yaml").write_bytes(manifest)
        session.run("inject", "web.yaml", expected="HAB_LICENSE")
        session.run("install", "--image", "registry.example.com/webhook", expected="MutatingWebhookConfiguration")
        session.run("playground", "--once", expected="habitat.sh/service: redis")
    return 1 if session.failures else 0


if __name__ == "__main__":
    sys.exit(main())
