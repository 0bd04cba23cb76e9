"""An empty cache, for tests that install or compile a program."""

import os
from pathlib import Path

import pytest

from testbed.controlplane.cache import GUARD_VARIABLE, cache_root
from testbed.controlplane.programs import ASSETS_VARIABLE, RELEASE_VARIABLE


@pytest.fixture
def cache(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    # Go's own cache is below XDG_CACHE_HOME too; without it, every test would compile the standard library.
    monkeypatch.setenv("GOCACHE", os.environ.get("GOCACHE") or str(cache_root().parents[1] / "go-build"))
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    for variable in (ASSETS_VARIABLE, RELEASE_VARIABLE, GUARD_VARIABLE):
        monkeypatch.delenv(variable, raising=False)
    return tmp_path / "cache" / "habitat-webhook" / "programs"
