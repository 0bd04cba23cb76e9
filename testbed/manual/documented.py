"""Run the installation commands from the manual against a test cluster, exactly as they are written."""

import shlex
from pathlib import Path

from testbed.controlplane.client import Cluster
from testbed.installation.chart import helm
from testbed.installation.manifests import DEPLOY
from testbed.manual.page import commands
from testbed.processes import command_line

EXAMPLE_REGISTRY = "registry.example.com"


def run(
    cluster: Cluster,
    page: str,
    heading: str,
    *extra_arguments: str,
    registry: str = EXAMPLE_REGISTRY,
    revision: int = 0,
) -> None:
    """Run the commands below a heading, with `extra_arguments` appended to each. Raises KubectlError or HelmError.

    Commands that build an image are skipped, because the test cluster runs no containers. `registry` replaces the
    one in the manual, and `revision` replaces REVISION.
    """
    for written in commands(page)[heading]:
        line = written.replace(EXAMPLE_REGISTRY, registry).replace("REVISION", str(revision))
        if line.startswith("habitat-webhook ") and " | kubectl " in line:
            _run_pipeline(cluster, line, extra_arguments)
            continue
        command, _, file = line.partition(" > ")
        program, *words = shlex.split(command, comments=True)
        arguments = [*(_resolve_deploy_path(word) for word in words), *extra_arguments]
        if program in ("make", "docker"):
            continue
        if program == "mkdir":
            Path(*words).mkdir()
            continue
        if program == "helm":
            output = helm(*arguments, kubeconfig=cluster.kubeconfig)
        else:
            assert program == "kubectl", f"{page}, {heading}: a test runs kubectl and helm, not {program}"
            output = cluster.kubectl(*arguments)
        if file:
            Path(file).write_text(output)


def _run_pipeline(cluster: Cluster, line: str, extra_arguments: tuple[str, ...]) -> None:
    """Run `habitat-webhook … | kubectl …`."""
    (_, *webhook_arguments), (_, *kubectl_arguments) = map(shlex.split, line.split(" | "))
    result = command_line.run(*webhook_arguments, KUBECONFIG=str(cluster.kubeconfig))
    assert result.exit_code == 0, result.stderr
    cluster.kubectl(*kubectl_arguments, *extra_arguments, input=result.stdout)


def _resolve_deploy_path(word: str) -> str:
    """Make a path below deploy/ absolute, so that the command works in any directory."""
    return str(DEPLOY.parent / word) if Path(word).parts[:1] == ("deploy",) else word
