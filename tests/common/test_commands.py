"""Test that a name which a team chooses stays one harmless word in the commands that we print."""

import ast
import re
import subprocess
from collections.abc import Iterator

import pytest

from testbed import ROOT
from webhook.common.commands import command, split_steps
from webhook.common.objects.owners import Workload

NAMES = ["web$(echo MARKER)", "a`id`", "a; echo b", "a && echo b", "it's", 'a"b', "a\\", "{}", "*", "", "é"]


def words_of(line: str) -> list[str]:
    """Return the words that a real shell passes to kubectl."""
    script = f"kubectl() {{ printf '%s\\n' \"$@\"; }}; {line}"
    return subprocess.run(["sh", "-c", script], capture_output=True, text=True, check=True).stdout.splitlines()


@pytest.mark.parametrize("name", NAMES)
def test_value_reaches_the_program_as_one_word(name):
    start = command("kubectl -n {}", name)
    line = command("{} delete {} --role={}", start, [name, "b"], name)
    assert words_of(line) == ["-n", name, "delete", name, "b", f"--role={name}"]
    assert split_steps(f"{line} && {start}") == [line, start]
    advice = Workload("shop", "apps", "Deployment", name).restart_advice
    assert words_of(advice.removeprefix("run: ")) == ["rollout", "restart", f"deployment/{name}", "-n", "shop"]


def test_value_is_neither_a_flag_nor_a_second_line():
    assert words_of(command("kubectl delete {} -n {}", ["--all", "a\nb"], "-x")) == [
        "delete",
        "./--all",
        "a\\nb",
        "-n",
        "-x",
    ]


_VERBS = "-n|annotate|argo|create|delete|describe|explain|get|image|label|login|logs|new|origin|patch|rollout|scale"
_UNQUOTED = re.compile(
    rf"(?:(?<![\w/.-])(?:kubectl|helm|docker|podman|hab|habitat-webhook)|\{{(?:PROGRAM|kubectl|program)\}})"
    rf" (?:{_VERBS}|status|switchover|upgrade) (?:(?![.,;:] )[^`\n])*?\{{[a-z]"
)


def built_by_hand(tree: ast.AST) -> Iterator[int]:
    """Yield the lines of f-strings that put a variable into a command, and of other uses of shlex's quoting."""
    for node in ast.walk(tree):
        if isinstance(node, ast.JoinedStr):
            parts = (
                f"{{{ast.unparse(p.value)}}}" if isinstance(p, ast.FormattedValue) else p.value for p in node.values
            )
            if _UNQUOTED.search("".join(parts)):
                yield node.lineno
        elif isinstance(node, ast.Attribute) and ast.unparse(node) in ("shlex.quote", "shlex.join"):
            yield node.lineno


def test_every_printed_command_is_built_in_one_place():
    assert list(built_by_hand(ast.parse('f"run: kubectl delete pod {pod.name}"'))) == [1]
    files = {path.relative_to(ROOT).as_posix(): path for path in (ROOT / "webhook").rglob("*.py")}
    del files["webhook/common/commands.py"], files["webhook/inject/wrapped.py"]  # The latter prints nothing.
    assert [
        f"{name}:{line}" for name, path in files.items() for line in built_by_hand(ast.parse(path.read_text()))
    ] == []
