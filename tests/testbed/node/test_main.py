"""`make test-node` and its cluster, as far as that needs no root. tests/node/test_cluster.py has the rest."""

import os
import signal
import sys
from collections.abc import Iterator
from contextlib import nullcontext
from pathlib import Path
from types import SimpleNamespace

import pytest

from testbed.node import __main__ as program
from testbed.node import provision, requirements
from testbed.node.machine import Machine, NodeError
from testbed.node.state import State
from tools.image.base import ImageBuildError


@pytest.fixture(autouse=True)
def capable_machine(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Iterator[None]:
    """Pretend that all requirements are met, except for the kernel's, and restore the signal handlers afterwards."""
    monkeypatch.setattr(sys, "argv", ["testbed.node"])
    monkeypatch.setattr(os, "geteuid", lambda: 0)
    monkeypatch.setattr(requirements, "PACKAGES", {})
    monkeypatch.setattr(requirements, "CGROUPS", tmp_path)
    monkeypatch.setattr(requirements.busybox, "unmet_requirement", lambda: None)
    before = {number: signal.getsignal(number) for number in (signal.SIGTERM, signal.SIGALRM)}
    yield
    for number, handler in before.items():
        signal.signal(number, handler)


@pytest.mark.parametrize(
    ("module", "attribute", "value", "reason"),
    [
        (os, "geteuid", lambda: 1000, "needs Linux and root; KUBECONFIG=FILE names an existing cluster"),
        (requirements, "PACKAGES", {"sh": "dash", "no-such-program": "tool"}, "apt-get install tool."),
        (requirements, "CGROUPS", Path("/no/such/folder"), "/no/such/folder, which is read-only or missing"),
        (requirements, "KERNEL_PROBE", "exit 2", "the kernel does not let root create"),
    ],
    ids=["root", "programs", "cgroups", "kernel"],
)
def test_main_fails_at_once_and_names_the_unmet_requirement(monkeypatch, capsys, module, attribute, value, reason):
    monkeypatch.setattr(module, attribute, value)
    assert program.main() == 1
    output = capsys.readouterr()
    assert (output.out, reason in output.err) == ("", True)


def test_main_fails_if_an_image_cannot_be_built(monkeypatch, capsys):
    def fail() -> str:
        raise ImageBuildError("pip download failed")

    monkeypatch.setattr(program, "unmet_requirement", lambda _: None)
    monkeypatch.setattr(provision, "LOCAL_IMAGES", [SimpleNamespace(image_name=fail)])
    assert program.main() == 1
    assert capsys.readouterr().err == "error: pip download failed\n"


@pytest.mark.parametrize("code", [pytest.ExitCode.OK, pytest.ExitCode.TESTS_FAILED, pytest.ExitCode.INTERRUPTED])
def test_main_returns_the_exit_code_of_pytest(monkeypatch, code):
    cluster = SimpleNamespace(access=SimpleNamespace(to_json=lambda: "{}"))
    monkeypatch.setattr(program, "unmet_requirement", lambda _: None)
    monkeypatch.setattr(program, "local_cluster", lambda *_: nullcontext(cluster))
    monkeypatch.setattr(pytest, "main", lambda _: code)
    assert program.main() == code


@pytest.mark.parametrize("name", ["", "..", "a/b", "a.b", "a" * 41])
def test_state_refuses_a_name_that_could_lead_to_another_folder_or_cgroup(name):
    with pytest.raises(NodeError, match="is not a valid cluster name"):
        State.named(name)


def test_machine_is_off_if_its_process_id_belongs_to_another_process(tmp_path):
    (tmp_path / "pid").write_text(str(os.getpid()))
    assert not Machine(tmp_path).running
