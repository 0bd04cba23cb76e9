"""Run `habitat-webhook controller` on the loopback interface."""

from collections.abc import Sequence
from pathlib import Path

from testbed.processes.inpod import InPod
from testbed.processes.role import RoleProcess
from webhook.cli.main import main

FAST_LEASE_FLAGS = ("--lease-duration=3", "--lease-renew=2", "--lease-retry=0.3")
"""Flags that shorten leader election, so that a new controller takes over within seconds."""


class ControllerProcess(RoleProcess):
    """A running controller.

    `access` provides its credentials, as a kubeconfig or as in a pod. `program` is a command that runs
    `habitat-webhook`; by default, it is forked. `variables` are added to its environment.

    Unless a flag says otherwise, it neither manages certificates nor contacts Supervisors, because most tests bring
    their own certificates and have pods without processes.
    """

    def __init__(
        self,
        directory: Path,
        access: Path | InPod,
        *flags: str,
        program: Sequence[str] = (),
        **variables: str,
    ) -> None:
        if isinstance(access, InPod):
            program = access.command
        else:
            flags = (f"--kubeconfig={access}", *flags)
        defaults = ("--metrics-listen=127.0.0.1:0", "--namespace=habitat-webhook")
        arguments = ("controller", *defaults, "--certificates=none", "--gossip=none", *flags)
        output = directory / "controller.log"
        super().__init__(program or main, *arguments, output=output, ready_message="controlling", **variables)
        self.identity = str(self.first_line["identity"])

    @property
    def leads(self) -> bool:
        return self.metric("leader") == 1


controller = ControllerProcess
