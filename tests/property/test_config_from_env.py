"""Any text reaches the Supervisor unchanged through the injected script, or the container exits without showing it.

The script runs in busybox, as in an exported image, and in this machine's own shell and awk. `tomllib` reads TOML 1.0,
as Supervisor 1.6 does.
"""

import json
import os
import shutil
import subprocess
import tomllib
from pathlib import Path
from typing import Any

import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from testbed.samples.pods import a_pod, patched, with_redis
from testbed.supervisor.startup import World
from testbed.supervisor.startup.configuration import file_at
from testbed.supervisor.startup.expansion import environment
from testbed.supervisor.startup.filesystem import container_runtime
from webhook.diagnosis.status.causes import reason_from_runtime_error, reason_from_waiting_state
from webhook.diagnosis.status.log_patterns import reason_from_log
from webhook.inject.annotations.config_from_env import Variable

TRAPS = (
    "'''",
    '"""',
    '"',
    "\\",
    "\\u0041",
    "\r\n",
    "\n",
    "\nx = ",
    "}",
    "#",
    "$(A)",
    "$$",
    "$A",
    "`",
    "<A>",
    "%s",
    "&",
)
CHARACTERS = (st.integers(1, 0x7F) | st.integers(0x80, 0xD7FF) | st.integers(0xFFFE, 0x10FFFF)).map(chr)
TEXT = st.lists(st.sampled_from(TRAPS) | CHARACTERS, max_size=30).map("".join)
EVERY_BYTE = "".join(map(chr, (*range(1, 0x801), 0xD7FF, 0xE000, 0xFFFF, 0x10000, 0x40000, 0x10FFFF)))


@pytest.fixture(scope="module", params=["busybox", "own"])
def programs(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return a folder with a shell, awk, and a `hab` that prints its args and its environment."""
    folder = tmp_path_factory.mktemp("bin")
    for name in ("sh", "awk"):
        program = shutil.which("busybox" if request.param == "busybox" else name)
        if program is None:
            pytest.skip("apt-get install busybox-static")
        (folder / name).symlink_to(program)
    (folder / "hab").write_text('#!/bin/sh\necho "$@" >&2\nexec /usr/bin/env -0\n')
    (folder / "hab").chmod(0o755)
    return folder


def launch(
    programs: Path, values: dict[str, str], config: str = "", entries: str = "db.a=A, b=B, db.again=A"
) -> subprocess.CompletedProcess[bytes]:
    """Inject a pod whose Secret has the values, and run the program that `hab` would take for its launcher."""
    annotations = with_redis(config=config, config_from_env=entries)
    pod = patched(a_pod(annotations, envFrom=[{"secretRef": {"name": "s"}}]))
    container, world = pod["spec"]["containers"][0], World(secrets={"s": values})
    variables = environment(container, pod, world) | {"PATH": str(programs)}
    script = file_at(variables["HAB_LAUNCH_BINARY"], container_runtime(container, pod), pod, world)
    assert script
    command = [str(programs / "sh"), "-c", script, variables["HAB_LAUNCH_BINARY"], "run", "core/redis"]
    return subprocess.run(command, env=variables, capture_output=True, check=False)


def configuration(result: subprocess.CompletedProcess[bytes]) -> dict[str, Any]:
    assert (result.returncode, result.stderr) == (0, b"sup run core/redis\n")
    variables = dict(entry.partition("=")[::2] for entry in result.stdout.decode().split("\0"))
    assert "HAB_LAUNCH_BINARY" not in variables
    return tomllib.loads(variables["HAB_REDIS"])


@example(EVERY_BYTE, "", EVERY_BYTE)
@example("".join(TRAPS) + "\n\n", "007", "".join(TRAPS))
@given(TEXT, TEXT, TEXT)
def test_any_text_arrives_unchanged(programs: Path, a: str, b: str, inline: str) -> None:
    config = json.dumps({"db": {"inline": inline}, f"key {inline}": [inline]})
    expected = {"db": {"inline": inline, "a": a, "again": a}, f"key {inline}": [inline], "b": b}
    assert configuration(launch(programs, {"A": a, "B": b}, config)) == expected


def test_inline_configuration_keeps_its_types(programs: Path) -> None:
    config = """
        numbers = [-1, 0x10, 1e16, 0.1, -inf, true]
        times = [1979-05-27T07:32:00-08:00, 1979-05-27T07:32:00.5, 1979-05-27, 07:32:00]
        [db.empty]
        [[servers]]
        "a.b" = {}
    """
    expected = tomllib.loads(config) | {"b": "", "db": {"empty": {}, "a": "", "again": ""}}
    assert configuration(launch(programs, {"A": "", "B": ""}, config)) == expected


def test_entry_with_a_type_gets_a_value_of_that_type(programs: Path) -> None:
    texts = {"A": "false", "B": "true", "C": "0", "D": "8080", "E": "-0.50", "F": "9" * 18}
    entries = "a=A:boolean, text=A, b=B:boolean, c=C:number, d=D:number, e=E:number, f=F:number"
    expected = {"a": False, "text": "false", "b": True, "c": 0, "d": 8080, "e": -0.5, "f": 10**18 - 1}
    assert repr(configuration(launch(programs, texts, entries=entries))) == repr(expected)
    assert all(Variable("", "boolean" if text.isalpha() else "number").accepts(text) for text in texts.values())


@pytest.mark.parametrize(
    ("kind", "texts"),
    [
        ("boolean", ("yes please", "", "True", "1", "true\n", "true\nb = 1", "b = 1\ntrue", "truefalse")),
        ("number", ("yes please", "", " 1", "007", "1.", "1e3", "0x10", "1\n", "1, b = 1", "9" * 19, "\u0661")),
    ],
)
def test_value_of_another_type_stops_the_container(programs: Path, kind: str, texts: tuple[str, ...]) -> None:
    for text in texts:
        result = launch(programs, {"A": text}, entries=f"a=A:{kind}")
        assert (result.returncode, result.stderr.decode()) == (78, f"habitat.sh/config-from-env: A is not a {kind}\n")
        assert not Variable("A", kind).accepts(text)
    found = reason_from_log(result.stderr.decode().splitlines())
    assert found
    assert found.message.endswith(f"is not a {kind}")


NOT_UTF_8 = ("80", "c1bf", "c3", "c341", "e09f80", "eda080", "efbfbd", "f08f8080", "f4908080", "f5808080")


@pytest.mark.parametrize(
    ("value", "reason"),
    [
        pytest.param(None, "the variable B of habitat.sh/config-from-env is not set", id="missing"),
        pytest.param("\n" * 22_000, "the values of habitat.sh/config-from-env are too long", id="long"),
        *(
            pytest.param(os.fsdecode(bytes.fromhex(text)), "B of habitat.sh/config-from-env is not UTF-8", id=text)
            for text in NOT_UTF_8
        ),
    ],
)
def test_unusable_value_stops_the_container_and_is_not_shown(programs: Path, value: str | None, reason: str) -> None:
    result = launch(programs, {"A": "hunter2"} | ({} if value is None else {"B": "hunter2" + value}))
    assert (result.returncode, result.stdout) == (78, b"")
    assert b"hunter2" not in result.stderr
    found = reason_from_log(result.stderr.decode().splitlines())
    assert found
    assert found.message.endswith(reason)


def test_missing_awk_is_reported(programs: Path, tmp_path: Path) -> None:
    (tmp_path / "sh").symlink_to(programs / "sh")
    result = launch(tmp_path, {"A": "", "B": ""})
    found = reason_from_log(result.stderr.decode().splitlines())
    assert found
    assert "on the container's PATH" in found.message


def test_value_that_the_node_refuses_is_reported_and_not_shown() -> None:
    grpc = "grpc: error while marshaling: string field contains invalid UTF-8"
    runc = 'environment variable value can\'t contain null(\\x00): "A=hunter2\\x00": unknown'
    reasons = (reason_from_waiting_state("CreateContainerError", grpc), reason_from_runtime_error(runc))
    assert [reason and reason.message for reason in reasons] == [
        "the value of a variable is not UTF-8",
        "the value of a variable contains a NUL byte",
    ]
