"""Run one test file after all others of its folder, so that it can check their combined effects."""

from collections.abc import Sequence
from pathlib import Path

import pytest
import yaml


class LookBack:
    """The ordering of a folder in which the file `last` runs last. The folder's conftest.py calls it from its hooks."""

    def __init__(self, last: Path) -> None:
        self._last = last
        self._left_out: list[str] = []

    def order(self, config: pytest.Config, items: list[pytest.Item]) -> None:
        """Move the tests of the last file to the end. Call this from pytest_collection_modifyitems."""
        folder = self._last.parent
        inside = f"{folder.relative_to(config.rootpath).as_posix()}/"  # in ids, since paths are slow to compare
        positions = [index for index, item in enumerate(items) if item.nodeid.startswith(inside)]
        ordered = sorted((items[index] for index in positions), key=lambda item: item.path == self._last)
        for index, item in zip(positions, ordered, strict=True):
            items[index] = item
        collected = {item.path for item in ordered}
        self._left_out += [path.name for path in folder.glob("test_*.py") if path not in collected]
        self._left_out += [argument for argument in config.args if "::" in argument]

    def deselected(self, items: Sequence[pytest.Item]) -> None:
        """Record the tests that do not run. Call this from pytest_deselected."""
        inside = f"{self._last.parent}/"
        self._left_out += [item.name for item in items if str(item.path).startswith(inside)]

    def skip_unless_all_run(self) -> None:
        """Skip the current test unless all tests of the folder run."""
        if self._left_out:
            pytest.skip(f"needs all tests of this folder; left out: {len(self._left_out)}, such as {self._left_out[0]}")


def token_parts(kubeconfig: Path) -> list[str]:
    """Return the parts of a kubeconfig's token that must not appear in a log.

    The first part is the same in every token, so it is omitted.
    """
    parts: list[str] = yaml.safe_load(kubeconfig.read_text())["users"][0]["user"]["token"].split(".")[1:]
    return parts
