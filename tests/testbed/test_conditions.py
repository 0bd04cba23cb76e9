"""Test the tool that drops conditions. `make test-mutations` runs it on the product."""

import ast
import json
import subprocess
import sys

from testbed.rings.conditions.__main__ import problems
from testbed.rings.conditions.catalogue import ROOT, catalogue
from testbed.rings.conditions.source import conditions

MODULE = """
class Door:
    @property
    def keys(self):
        return [key for key in (0, 1) if key]

def opens(key, code):
    if key and code:
        return True
"""
TESTS = """
from door import Door, opens

def test_keys():
    assert Door().keys == [1]

def test_needs_key():
    assert not opens(False, True)
"""
RUN = """
import json, pathlib, pytest
from testbed.rings.conditions.plugin import Dropper

folder = pathlib.Path.cwd()
dropper = Dropper({folder / "door.py": [folder]})
pytest.main([], [dropper])
print(json.dumps(dropper.noticed_by[folder / "door.py"]))
"""


def test_each_dropped_condition_is_reported_with_the_test_that_fails_without_it(tmp_path) -> None:
    (tmp_path / "door.py").write_text(MODULE)
    (tmp_path / "test_door.py").write_text(TESTS)
    environment = {"PYTHONPATH": str(ROOT), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    output = subprocess.check_output([sys.executable, "-c", RUN], cwd=tmp_path, env=environment, text=True)
    assert json.loads(output.splitlines()[-1]) == {
        "Door.keys: if key": "test_door.py::test_keys",
        "opens: always key and code": "test_door.py::test_needs_key",
        "opens: never key and code": "",
        "opens: and key": "test_door.py::test_needs_key",
        "opens: and code": "",
    }


def test_condition_needs_either_a_test_or_a_reason() -> None:
    noticed_by = {"tested": "test_a", "explained": "", "neither": "", "both": "test_b"}
    redundant = dict.fromkeys(["explained", "both", "deleted"], "a reason")
    assert problems(noticed_by, redundant) == ["NOT NOTICED  neither", "NOT REDUNDANT  both", "NOT REDUNDANT  deleted"]


def test_catalogue_names_only_tests_and_conditions_that_exist() -> None:
    for entry in catalogue().values():
        names = {f"{path.stem}.{c.name}" for path in entry.modules for c in conditions(ast.parse(path.read_text()))}
        assert entry.redundant.keys() <= names
        assert all(test.exists() for test in entry.tests)
