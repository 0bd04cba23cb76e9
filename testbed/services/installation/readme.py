"""Run the Deployment of the README."""

from __future__ import annotations

import re

import yaml

from testbed import ROOT
from testbed.services.packages import HTTP_PORT, WEB
from testbed.services.scenario import Run
from testbed.services.workload import Workload


def readme_deployment(run: Run) -> Workload:
    """Return the README's Deployment with an image that exists, and a Service for it."""
    blocks = map(yaml.safe_load, re.findall(r"```yaml\n(.*?)```", (ROOT / "README.md").read_text(), re.DOTALL))
    deployment = next(block for block in blocks if block.get("kind") == "Deployment")
    spec = {"selector": deployment["spec"]["selector"]["matchLabels"], "ports": [{"port": HTTP_PORT}]}
    service = {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "web"}, "spec": spec}
    web = Workload(run.product, run.namespace, [deployment, service])
    web.container["image"] = run.product.image(WEB["healthy"])
    return web
