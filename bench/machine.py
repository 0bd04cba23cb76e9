"""Describe the machine and the software, for the header of a report."""

import os
import platform
from collections.abc import Sequence
from importlib.metadata import version
from pathlib import Path

from testbed.controlplane.cache import ProgramError
from testbed.controlplane.programs import kubernetes_version

BUSY_LOAD_PER_CORE = 0.5
"""Above this load average per core, the report warns that the machine is busy."""


def describe_machine(packages: Sequence[str] = ("gunicorn", "flask", "orjson", "jsonpatch")) -> dict[str, str]:
    """Return the lines of the header. `packages` are the Python packages whose versions affect the results."""
    cores = os.cpu_count() or 1
    load = os.getloadavg()[0]
    versions = ", ".join(f"{name} {version(name)}" for name in packages)
    description = {
        "machine": f"{cores} × {_processor()}, Linux {platform.release()}",
        "software": f"Python {platform.python_version()}, {versions}, Kubernetes {_kubernetes()}",
        "load before": f"{load:.2f} on {cores} cores",
    }
    if load > BUSY_LOAD_PER_CORE * cores:
        description["load before"] += " (the machine is busy: trust CPU times and ratios, not requests/s and latencies)"
    return description


def _processor() -> str:
    for line in Path("/proc/cpuinfo").read_text().splitlines():
        if line.startswith("model name"):
            return line.partition(":")[2].strip()
    return platform.machine()


def _kubernetes() -> str:
    try:
        return kubernetes_version()
    except ProgramError as error:
        return f"unknown ({error})"
