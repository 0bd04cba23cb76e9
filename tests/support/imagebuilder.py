"""A `habitat-webhook image-builder` process on loopback."""

from pathlib import Path

from testbed.processes.role import RoleProcess
from webhook.cli.main import main


class ImageBuilderProcess(RoleProcess):
    """A running image builder. The controller calls `url`, and `health` serves probes and metrics."""

    def __init__(self, directory: Path, *flags: str) -> None:
        arguments = ("image-builder", "--listen=127.0.0.1:0", "--metrics-listen=127.0.0.1:0", *flags)
        variables = {"XDG_CACHE_HOME": str(directory / "cache"), "NO_PROXY": "*"}
        super().__init__(
            main, *arguments, output=directory / "image-builder.log", ready_message="image builder started", **variables
        )
        self.url = f"http://{self.first_line['listen']}"
        self.health = f"http://{self.first_line['metrics_listen']}"


image_builder = ImageBuilderProcess
