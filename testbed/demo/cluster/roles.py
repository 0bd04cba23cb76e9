"""Run the webhook and the controller as processes, each with only the permissions of its ServiceAccount."""

import json
from dataclasses import dataclass
from pathlib import Path

from testbed.controlplane.config import write_kubeconfig
from testbed.controlplane.ports import LOOPBACK
from testbed.demo.cluster.shell import PROGRAM
from testbed.installation.rights import InstalledRole
from testbed.installation.tls import CertificateFiles
from testbed.processes.controller import ControllerProcess
from testbed.processes.server import WebhookServer

_TOKEN_SECONDS = 24 * 3600
"""The lifetime of a token, which is not renewed while the demo runs."""


def _write_kubeconfig(account: InstalledRole, path: Path) -> Path:
    """Write a kubeconfig that holds only the token of a role's ServiceAccount."""
    token = account.cluster.token(account.namespace, account.account, seconds=_TOKEN_SECONDS)
    return write_kubeconfig(path, url=account.cluster.url, ca=account.cluster.ca, token=token)


def start_webhook(
    account: InstalledRole, directory: Path, address: str, files: CertificateFiles, *flags: str
) -> WebhookServer:
    """Start `serve`. Unless the API server reaches it on loopback, it listens on all addresses of this machine."""
    host = LOOPBACK if address == LOOPBACK else "0.0.0.0"
    kubeconfig = _write_kubeconfig(account, directory / "webhook.kubeconfig")
    local_flags = (
        f"--listen={host}:0",
        f"--metrics-listen={LOOPBACK}:0",
        "--shutdown-delay=0",
        f"--kubeconfig={kubeconfig}",
    )
    return WebhookServer(directory / "webhook", *flags, *local_flags, files=files, program=PROGRAM, address=address)


def start_controller(account: InstalledRole, directory: Path, *flags: str) -> ControllerProcess:
    kubeconfig = _write_kubeconfig(account, directory / "controller.kubeconfig")
    local_flags = (f"--namespace={account.namespace}", f"--metrics-listen={LOOPBACK}:0")
    return ControllerProcess(directory / "controller", kubeconfig, *flags, *local_flags, program=PROGRAM)


@dataclass(frozen=True, slots=True)
class Roles:
    """The two processes of the product."""

    webhook: WebhookServer
    controller: ControllerProcess

    def check(self) -> None:
        """Raise ProcessError if one of them has ended."""
        self.webhook.check()
        self.controller.check()

    def errors_logged(self) -> list[str]:
        """Return a sentence for each error that the controller has logged, and one if it lacks permissions."""
        errors = [line for line in self.controller.lines() if line["level"] == "error"]
        messages = [f"the controller logged an error: {json.dumps(line)}" for line in errors]
        refused = int(self.controller.metric("api_calls_total", status="403"))
        return messages + (
            [f"{refused} requests of the controller were refused with 403; see its log"] if refused else []
        )
