"""Run a real registry, Debian's `docker-registry`, on the loopback interface."""

import contextlib
import json
import re
import shutil
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

import pytest

from testbed.controlplane.client import wait_for
from testbed.controlplane.processes import Process

_HTPASSWD = "USER:$2b$04$fUWjiIwBbxCiBUDR9bKjWujcTe/WW8gG.RsVy08LwtAR7dLDyiGb2\n"
"""The login in the manual."""


def require_login(directory: Path) -> dict[str, Any]:
    """Return the setting `auth` of a registry that accepts only USER, with the password PASSWORD."""
    (directory / "htpasswd").write_text(_HTPASSWD)
    return {"htpasswd": {"realm": "test", "path": str(directory / "htpasswd")}}


@contextlib.contextmanager
def docker_registry(directory: Path, prefix: Sequence[str] = (), **settings: Any) -> Iterator[str]:
    """Start a registry, and yield its host and port. `prefix` is a command to run it with."""
    if not shutil.which("docker-registry"):
        pytest.skip("docker-registry not found: apt-get install docker-registry")
    config = {
        "version": 0.1,
        "storage": {"filesystem": {"rootdirectory": str(directory / "storage")}},
        "http": {"addr": "127.0.0.1:0", "secret": "only for uploads that are going on"},
        **settings,
    }
    (directory / "registry.json").write_text(json.dumps(config))  # JSON is YAML
    process = Process("registry", [*prefix, "docker-registry", "serve", "registry.json"], directory=directory)
    process.start()
    try:
        yield wait_for("the registry", lambda: re.search(r"listening on ([\d.:]+)", process.log.read_text()))[1]
    finally:
        process.stop()
