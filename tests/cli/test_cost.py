"""Check that the time and memory needed for manifests grow linearly with their length.

Work is measured in executed lines and in bytes rather than seconds, so the results do not depend on the machine.
"""

import json
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import pytest
import yaml

from testbed.processes.command_line import DEPLOYMENT, inject, run, template, workload
from tests.cli.test_convert import HABITAT
from tests.support.work import peak, steps
from webhook.admission.policy.policy import Policy
from webhook.common.manifests.nodes import MAX_DEPTH
from webhook.common.manifests.write import block_lines
from webhook.inject.annotations.context import InjectionContext
from webhook.inject.engine import inject as inject_pod
from webhook.inject.patch import apply

SLACK = 1.4
"""The tolerance for tables that grow in steps. Quadratic growth would need a factor of 2."""


def is_linear(work: Callable[[int], int], size: int) -> bool:
    """Return whether the work grows linearly with the size, ignoring any fixed startup cost."""
    single, double, quadruple = (work(size * factor) for factor in (1, 2, 4))
    return quadruple - double <= 2 * SLACK * (double - single)


def workload_list(count: int) -> str:
    """Return a List of annotated workloads, each with a comment and a list of identical unnamed items."""
    env_from = "envFrom:\n" + "          - secretRef: {name: a}\n" * 8 + "          image: x"
    item = "\n".join("  " + line for line in DEPLOYMENT.replace("image: 'core/redis:7'", env_from).splitlines())
    return "kind: List\napiVersion: v1\nitems:\n" + f"-{item[1:]}\n" * count


def workload_with(**fields: Any) -> str:
    """Return the YAML of an annotated workload whose container also has these fields."""
    pod = template()
    pod["spec"]["containers"][0] |= fields
    return "\n".join(block_lines(workload(pod), 0)) + "\n"


INPUTS_BY_SIZE: dict[str, Callable[[int], str]] = {
    "long lists between brackets": lambda n: f"kind: A\na: [{'x, ' * 20 * n}]\n",
    "long lists in lines": lambda n: "kind: A\na:\n" + "- x\n" * 20 * n,
    "many keys": lambda n: "kind: A\n" + "".join(f"k{i}: x\n" for i in range(20 * n)),
    "duplicate keys": lambda n: "kind: A\n" * 20 * n,
    "duplicate keys in JSON": lambda n: '{"a": 1' + ', "a": 1' * 20 * n + "}",
    "many documents": lambda n: "kind: A\n---\n" * 5 * n,
    "many documents in JSON": lambda n: '{"kind": "A"}\n' * 5 * n,
    "deep lists": lambda n: "kind: A\na: " + "[" * 4 * n + "]" * 4 * n,
    "aliases": lambda n: f"kind: A\na: &a [x, x]\nb: [{'*a, ' * 10 * n}]\n",
    "merged mappings": lambda n: (
        "kind: A\nbase: &b {a: 1}\n" + "".join(f"m{i}: {{<<: *b, c: {i}}}\n" for i in range(10 * n))
    ),
    "workloads of a list": lambda n: workload_list(n // 4),
    "equal args": lambda n: workload_with(args=["--a"] * 20 * n),
    "args that differ": lambda n: workload_with(args=[f"--a{i}" for i in range(20 * n)]),
    "variables": lambda n: workload_with(env=[{"name": f"A{i}", "value": "x"} for i in range(10 * n)]),
}


@pytest.mark.parametrize("shape", INPUTS_BY_SIZE)
@pytest.mark.parametrize(("measure", "size"), [(steps, 4), (peak, 12)])
def test_inject_cost_is_linear_in_the_input(measure: Callable[..., int], size: int, shape: str) -> None:
    def work(size: int) -> int:
        text = INPUTS_BY_SIZE[shape](size)
        assert inject(text).exit_code == 0  # This first run also imports all modules.
        return measure(lambda: inject(text))

    assert is_linear(work, size)


def test_small_workload_costs_little_time_and_only_its_text_in_memory() -> None:
    def cost_per_workload(measure: Callable[..., int]) -> float:
        """Return the cost of one additional workload."""
        texts = ["---\n".join([DEPLOYMENT] * count) for count in (10, 20)]
        inject(texts[0])
        few, many = (measure(partial(inject, text)) for text in texts)
        return (many - few) / 10

    pod = yaml.safe_load(DEPLOYMENT)["spec"]["template"]
    operations = inject_pod(pod, InjectionContext(namespace="default")).operations
    apply(pod, operations)
    jsonpatch_steps = steps(lambda: apply(pod, operations))  # The limit is for our own code.
    assert cost_per_workload(steps) - jsonpatch_steps < 12_000
    assert cost_per_workload(peak) < 4 * len(inject(DEPLOYMENT).stdout)


@pytest.mark.parametrize(
    ("command", "text"),
    [
        (
            "inject - --diff",
            lambda n: "---\n".join(DEPLOYMENT.replace("name: redis", f"name: r-{i}") for i in range(n)),
        ),
        ("inject - --diff", workload_list),
        ("inject - --diff", lambda n: json.dumps(yaml.safe_load(workload_list(n)))),
        ("convert -", lambda n: json.dumps({"apiVersion": "v1", "kind": "List", "items": [HABITAT] * n})),
    ],
)
def test_diff_and_convert_cost_is_linear_in_the_number_of_objects(command: str, text: Callable[[int], str]) -> None:
    assert run(*command.split(), stdin=text(1)).exit_code == 0  # This first run also imports all modules.
    assert is_linear(lambda count: steps(lambda: run(*command.split(), stdin=text(count))), 6)


def test_input_beyond_a_limit_costs_only_what_was_read() -> None:
    """If a limit were checked only at the end, the cost would grow with the length of the remaining input."""

    def deep(length: int) -> str:
        return "kind: A\na: " + "[" * (MAX_DEPTH + length)

    assert "nested more than" in inject(deep(10)).stderr
    assert steps(lambda: inject(deep(100_000))) <= SLACK * steps(lambda: inject(deep(10)))


def test_limit_on_aliases_holds_for_the_whole_input(tmp_path: Path) -> None:
    document = f"kind: A\na: &a {'x' * 1000}\nb: [{'*a, ' * 600}]\n"
    assert inject(document).exit_code == 0
    for name in ("a.yaml", "b.yaml"):
        (tmp_path / name).write_text(document)
    for result in (inject(f"{document}---\n{document}"), run("inject", tmp_path)):
        assert "the aliases expand to too much text" in result.stderr


def test_policy_test_reads_a_policy_once_for_all_of_its_tests(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    header = "apiVersion: policy.habitat.sh/v1\nkind: Policy"
    (tmp_path / "policy.yaml").write_text(f"{header}\nrules: []\n")
    (tmp_path / "web.yaml").write_text(DEPLOYMENT)
    case = {"name": "a", "file": "../web.yaml", "expect": {"decision": "inject"}}
    for team in ("a", "b"):
        (tmp_path / team).mkdir()
        (tmp_path / team / "test.yaml").write_text(
            f"{header}Test\npolicy: ../policy.yaml\ncases: [{json.dumps(case)}]\n"
        )
    monkeypatch.setattr(Policy, "load", load := Mock(wraps=Policy.load))
    assert run("policy", "test", tmp_path).exit_code == 0
    load.assert_called_once()
