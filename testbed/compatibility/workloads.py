"""Collect the manifests that a release's `new` prints, so that today's `new` can run against them."""

import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from testbed.compatibility.behavior import running_driver
from testbed.compatibility.situations import REGISTRY, Run
from testbed.servers.builder import FakeBuilder, fake_builder

_COMMON = (f"--image={REGISTRY}", "--accept-license")
_GROUP = (*_COMMON, "--topology=leader", "--storage=1Gi")
LINES = {
    "web": ("acme/web", *_COMMON, "--config=workers = 4"),
    "redis": ("core/redis", *_GROUP),
    "postgresql13": ("core/postgresql13", *_GROUP, "--replicas=1", "--config=max_connections = 500"),
}
"""The arguments of `new`, by the name of the workload."""

_PACKAGES = {
    "acme/web/1.0.0": (8080, "workers = 1"),
    "core/redis/4.0.14": (6379, 'protected-mode = "yes"\nrequirepass = ""\nappendonly = "no"\ntimeout = 0'),
    "core/postgresql13/13.18": (5432, 'max_connections = 100\n[superuser]\npassword = "admin"'),
}


@contextmanager
def builder_for_lines() -> Iterator[FakeBuilder]:
    """Start a Builder that describes the packages of all lines."""
    with fake_builder() as builder:
        for package, (port, defaults) in _PACKAGES.items():
            plan = "pkg_exports=([port]=port)\npkg_exposes=(port)"
            builder.publish(f"{package}/20261102120000", plan, f"port = {port}\n{defaults}\n", (port,))
        yield builder


def printed_workloads(tree: Path) -> dict[str, str]:
    """Return the output of each line with a source tree."""
    with builder_for_lines() as builder, running_driver(tree) as driver, tempfile.TemporaryDirectory() as home:
        variables = {"HOME": home, "HAB_BLDR_URL": builder.url}
        runs = {
            name: driver.send(Run(["new", *line, "--offline", "--assume-new"], home, variables, ""))
            for name, line in LINES.items()
        }
    assert not any(exit_code for exit_code, *_ in runs.values()), runs
    return {name: output for name, (_, output, _) in runs.items()}
