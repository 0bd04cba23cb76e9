"""Compare `inject --diff` on a List of Deployments with the same as separate documents: `python -m bench.manifests`."""

import json
import os
import subprocess
import tempfile
from pathlib import Path
from statistics import median
from typing import Any

import yaml

from bench.machine import describe_machine
from bench.report import Section, at_most, table
from testbed.processes.command_line import SCRIPTS

_SIZES = (250, 1000)
_ROUNDS = 3
_MAX_RATIO = 2


def main() -> None:
    machine = describe_machine()
    section = Section("m", "inject --diff", ("format", "Deployments", "separate s", "List s", "ratio"), text_columns=1)
    section.notes = [f"CPU time of the whole command. Each figure is the median of {_ROUNDS} interleaved rounds."]
    for name, dump, separator in (("YAML", yaml.safe_dump, "---\n"), ("JSON", json.dumps, "\n")):
        for size in _SIZES:
            items = list(map(_deployment, range(size)))
            texts = separator.join(map(dump, items)), dump({"apiVersion": "v1", "items": items, "kind": "List"})
            rounds = [list(map(_cpu_seconds, texts)) for _ in range(_ROUNDS)]
            separate, listed = map(median, zip(*rounds, strict=True))
            section.add(
                [name, f"{size:,}", *(f"{figure:.2f}" for figure in (separate, listed, listed / separate))],
                [at_most(f"List of {size:,} in {name}", listed / separate, _MAX_RATIO, " times")],
                {"rounds": rounds},
            )
    print(table([section], machine))


def _deployment(number: int) -> dict[str, Any]:
    """Return a Deployment with the fields that `kubectl get -o yaml` prints."""
    name = f"web-{number}"
    annotations = {"habitat.sh/service": "web", "habitat.sh/license": "accept-no-persist"}
    container = {"name": "web", "image": "registry.example.com/web:1", "ports": [{"containerPort": 8080}]}
    return {
        "apiVersion": "apps/v1",
        "kind": "Deployment",
        "metadata": {"name": name, "namespace": "shop", "generation": 1, "uid": f"uid-{number}"},
        "spec": {
            "replicas": 2,
            "selector": {"matchLabels": {"app": name}},
            "template": {
                "metadata": {"annotations": annotations, "labels": {"app": name}},
                "spec": {"containers": [container], "dnsPolicy": "ClusterFirst", "restartPolicy": "Always"},
            },
        },
        "status": {"readyReplicas": 2, "replicas": 2},
    }


def _cpu_seconds(text: str) -> float:
    with tempfile.TemporaryDirectory() as directory:
        (file := Path(directory, "manifests")).write_text(text)
        before = os.times()
        subprocess.run([SCRIPTS / "habitat-webhook", "inject", "--diff", file], capture_output=True, check=True)
        after = os.times()
    return after.children_user + after.children_system - before.children_user - before.children_system


if __name__ == "__main__":
    main()
