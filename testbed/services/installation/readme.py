"""Run the Deployment of the README, and follow the README from top to bottom."""

import os
import subprocess
import sys
from pathlib import Path

from testbed.installation.chart import NAMESPACE
from testbed.installation.manifests import parse
from testbed.manual.page import commands, files
from testbed.services.packages import WEB
from testbed.services.results import Result
from testbed.services.scenario import Run, Scenario
from testbed.services.workload import Workload

_README = "../README.md"
_NEEDS_THE_INTERNET = ("make ", "pipx ")
"""The run has already built and pushed the image, and has the command line."""


def readme_deployment(run: Run) -> Workload:
    """Return the README's Deployment with an image that exists, and its Service."""
    web = Workload(run.product, run.namespace, list(parse(files(_README)["web.yaml"])))
    web.container["image"] = run.product.image(WEB["healthy"])
    return web


def _follow_readme(run: Run) -> None:
    product, folder, result = run.product, run.scratch / "readme", Result("installation/readme")
    image = product.cluster.get("deployment", NAMESPACE, "-n", NAMESPACE)["spec"]["template"]["spec"]["containers"][0]
    example = parse(files(_README)["web.yaml"])[0]["spec"]["template"]["spec"]["containers"][0]["image"]
    folder.mkdir()
    for name, text in files(_README).items():
        (folder / name).write_text(text.replace(example, product.image(WEB["healthy"])))
    programs = (Path(sys.executable).parent, product.cluster.access.kubectl.parent, os.environ["PATH"])
    environment = os.environ | {"KUBECONFIG": str(product.cluster.kubeconfig), "PATH": ":".join(map(str, programs))}

    def shell(line: str) -> subprocess.CompletedProcess[str]:
        command = ["bash", "-o", "pipefail", "-c", line.replace("registry.example.com/habitat-webhook", image["image"])]
        return subprocess.run(command, capture_output=True, text=True, cwd=folder, env=environment)

    lines = [line for section in commands(_README).values() for line in section]
    product.uninstall()
    try:
        *steps, status, request, gateway, preview, policy = (
            shell(line) for line in lines if not line.startswith(_NEEDS_THE_INTERNET)
        )
    finally:
        shell("kubectl delete namespace shop; habitat-webhook uninstall | kubectl delete --ignore-not-found -f -")
        product.uninstall()
        product.install()
    for step in (*steps, status, request, preview, policy):
        result.require(step.returncode == 0, f"{step.args[-1]} failed\n{step.stdout}{step.stderr}")
    result.require(status.stdout.endswith("1 workload, 3 pods: nothing is wrong\n"), f"status differs\n{status.stdout}")
    result.require(request.stdout, "the service has not responded")
    result.require("401 Unauthorized" in gateway.stderr, f"the gateway is open\n{gateway.stderr}")
    run.record(result)


SCENARIOS = [Scenario("installation/readme", ["installation/readme"], _follow_readme, exclusive=True)]
