"""The command line uses nothing that Windows lacks. `make test-windows` runs it there."""

import ast
import functools
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from types import SimpleNamespace

import mypy
import pytest

from testbed import ROOT

STUBS = Path(mypy.__file__).parent / "typeshed/stdlib"
FOR_UNIX = (
    "webhook/admission/server/run.py",
    "webhook/admission/server/shared_policy.py",
    "webhook/admission/server/worker.py",
    "webhook/controller/rounds/connections.py",
    "webhook/common/runtime/signals.py",
    "webhook/common/runtime/process.py",
)
"""What only `serve`, `controller`, and `image-builder` call."""
GUARDED = (
    "webhook/admission/watchdog.py",
    "webhook/common/kube/times.py",
    "webhook/common/kube/tls.py",
    "webhook/common/runtime/files.py",
    "webhook/common/runtime/platform.py",
)
"""What checks for a feature before it uses it."""

WITHOUT_UNIX = """\
import sys
sys.modules.update(dict.fromkeys(["fcntl", "grp", "gunicorn", "pwd", "resource", "termios"]))
from webhook.cli.main import cli
for command in [*(f"{name} --help" for name in cli.table), "playground --once", "install --image=a/b", "uninstall"]:
    assert not cli.main(command.split(), standalone_mode=False), command
"""


def _defined(statements: list[ast.stmt], platform: str) -> Iterator[str]:
    system = SimpleNamespace(platform=platform, version_info=sys.version_info)
    for statement in statements:
        match statement:
            case ast.If(test, body, orelse):
                yield from _defined(body if eval(ast.unparse(test), {"sys": system}) else orelse, platform)
            case (
                ast.FunctionDef(name)
                | ast.ClassDef(name)
                | ast.AnnAssign(ast.Name(name))
                | ast.Assign([ast.Name(name)])
            ):
                yield name
            case ast.ImportFrom(names=aliases):
                yield from (alias.asname for alias in aliases if alias.asname)


@functools.cache
def missing_on_windows(module: str) -> set[str]:
    """Return the names that a module of the standard library has on Linux only, according to typeshed."""
    stubs = [stub for stub in (STUBS / f"{module}.pyi", STUBS / module / "__init__.pyi") if stub.exists()]
    statements = [statement for stub in stubs for statement in ast.parse(stub.read_text()).body]
    return set(_defined(statements, "linux")) - set(_defined(statements, "win32"))


def unix_names(source: str) -> set[str]:
    used = set()
    for node in ast.walk(ast.parse(source)):
        match node:
            case ast.Attribute(ast.Name(module), name) if f"import {module}" in source:
                used.add((module, name))
            case ast.ImportFrom(str(module), aliases):
                used |= {(module, alias.name) for alias in aliases}
    return {f"{module}.{name}" for module, name in used if name in missing_on_windows(module)}


@pytest.mark.parametrize("name", ["os.fchown", "os.getuid", "time.CLOCK_MONOTONIC", "signal.SIGHUP", "fcntl.flock"])
def test_search_finds_a_name_that_windows_lacks(name: str) -> None:
    module, _, attribute = name.partition(".")
    assert unix_names(f"import {module}\n{name}") == unix_names(f"from {module} import {attribute}") == {name}


def test_only_known_modules_use_what_windows_lacks() -> None:
    files = (file for package in ("webhook", "certs") for file in (ROOT / package).rglob("*.py"))
    found = {str(file.relative_to(ROOT)): names for file in files if (names := unix_names(file.read_text()))}
    assert set(found) == {*FOR_UNIX, *GUARDED}, f"use webhook/common/runtime/platform.py: {found}"


def test_commands_import_no_module_for_unix_and_read_no_file_in_the_local_encoding() -> None:
    options = ["-X", "warn_default_encoding", "-W", "error::EncodingWarning"]
    result = subprocess.run([sys.executable, *options, "-c", WITHOUT_UNIX], capture_output=True, text=True, cwd=ROOT)
    assert result.returncode == 0, result.stderr
