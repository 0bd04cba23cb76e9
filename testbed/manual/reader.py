"""Follow the procedures of the manual in Bash, as a reader does who keeps one terminal open."""

import os
import re
import subprocess
import sys
from collections.abc import Callable, Mapping
from pathlib import Path

from testbed.controlplane.client import Cluster
from testbed.manual.page import commands, files, shows, steps, transcript

_SECONDS = 900


class CommandError(AssertionError):
    """A command has failed. The message has its output."""


class Reader:
    """Runs commands in a folder, and keeps their variables. `words` replace those of the examples, such as `shop`."""

    def __init__(self, cluster: Cluster, folder: Path, words: Mapping[str, str], **variables: str) -> None:
        folder.mkdir(parents=True, exist_ok=True)
        self.folder, self.words = folder, dict(words)
        path = f"{Path(sys.executable).parent}:{cluster.access.kubectl.parent}:{os.environ['PATH']}"
        self.variables = os.environ | {"PATH": path, "KUBECONFIG": str(cluster.kubeconfig)} | variables
        self.variables.pop("HAB_AUTH_TOKEN", None)

    def follow(self, page: str, heading: str, *numbers: int) -> str:
        """Save the files of a page, and run these steps of a procedure, or else all of its commands."""
        self.save_files(page)
        selected = [line for number in numbers for line in steps(page, heading)[number]]
        return self.run(*(selected if numbers else commands(page)[heading]))

    def replay(self, page: str, revise: Callable[[str], str | None]) -> list[str]:
        """Run the commands of a page, and return those whose output differs from the page's, with that output.

        `revise` returns the command that runs in place of one of the page, or None to skip that one.
        """
        self.save_files(page)
        differences = []
        for written, shown in transcript(page):
            if (command := revise(written)) is not None:
                printed = self.run(f"{command} || true")  # A page also shows commands that must fail.
                if not shows(self.adapt(shown), printed):
                    differences.append(f"$ {written}\n{printed}")
        return differences

    def save_files(self, page: str) -> None:
        for name, text in files(page).items():
            (self.folder / name).write_text(self.adapt(text))

    def run(self, *lines: str) -> str:
        """Run commands until one fails, and return what they have printed. Raises CommandError."""
        checked = (f"{self.adapt(line)}\n[ $? = 0 ]" for line in lines)  # Bash's -e ignores a failure before &&.
        script = "\n".join(["exec 2>&1", "trap 'env -0 > .variables' EXIT", *checked])
        result = subprocess.run(
            ["bash", "-aeo", "pipefail", "-c", script],
            input="",
            capture_output=True,
            text=True,
            cwd=self.folder,
            env=self.variables,
            timeout=_SECONDS,
        )
        entries = (self.folder / ".variables").read_text().split("\0")[:-1]
        self.variables = dict(entry.split("=", 1) for entry in entries)
        if result.returncode:
            raise CommandError("\n".join(["a command has failed", *lines, result.stdout + result.stderr]))
        return result.stdout

    def adapt(self, text: str) -> str:
        for word, replacement in self.words.items():
            text = re.sub(rf"\b{re.escape(word)}\b", replacement, text)
        return text
