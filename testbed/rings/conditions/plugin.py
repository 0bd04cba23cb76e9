"""Run tests once, and then again without each condition, in a fork that has all imports already."""

import multiprocessing
import os
import signal
import time
from collections import defaultdict
from collections.abc import Generator, Mapping, Sequence
from pathlib import Path
from typing import Any

import pytest

from testbed.rings.conditions.source import Condition, LoadedModule

CPU_SECONDS = 60
"""A test that takes this long without a condition is in an endless loop, and has noticed."""


class Dropper:
    """A plugin of pytest. It repeats only the tests in which a condition has had an effect, the fastest first."""

    def __init__(self, tests: Mapping[Path, Sequence[Path]]) -> None:
        """Take the files or folders of each module's tests."""
        self.noticed_by: dict[Path, dict[str, str]] = {}
        """For each module and condition, the test that fails without it, or "" if none does."""
        self._tests = tests
        self._affected: dict[Condition, set[pytest.Item]] = defaultdict(set)
        self._effects: set[Condition] = set()
        self._seconds: dict[pytest.Item, float] = {}
        self._is_child = False

    @pytest.hookimpl(wrapper=True)
    def pytest_runtestloop(self, session: pytest.Session) -> Generator[None, Any, Any]:
        modules = [LoadedModule(path) for path in self._tests]
        for module in modules:
            module.trace(self._effects.add)
        result = yield
        for module in () if session.testsfailed else modules:
            self.noticed_by[module.path] = {c.name: self._first_failure(module, c) for c in module.conditions}
        return result

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_protocol(self, item: pytest.Item) -> Generator[None, Any, Any]:
        self._effects.clear()
        started = time.process_time()
        result = yield
        self._seconds[item] = time.process_time() - started
        for condition in self._effects:
            self._affected[condition].add(item)
        return result

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_makereport(self, call: pytest.CallInfo[None]) -> None:
        if self._is_child and call.excinfo:
            os._exit(1)

    def _first_failure(self, module: LoadedModule, condition: Condition) -> str:
        own = (i for i in self._affected[condition] if any(map(i.path.is_relative_to, self._tests[module.path])))
        items = sorted(own, key=self._seconds.__getitem__)
        context = multiprocessing.get_context("fork")
        running = context.RawValue("i", -1)

        def run() -> None:
            self._is_child = True
            items[0].config.pluginmanager.unregister(name="terminalreporter")
            module.drop(condition)
            for running.value, item in enumerate(items):
                signal.setitimer(signal.ITIMER_VIRTUAL, CPU_SECONDS)
                item.ihook.pytest_runtest_protocol(item=item, nextitem=None)

        if not items:
            return ""
        child = context.Process(target=run)
        child.start()
        child.join()
        if running.value < 0:
            raise RuntimeError(f"Cannot drop `{condition.name}` from {module.path}.")
        return items[running.value].nodeid if child.exitcode else ""
