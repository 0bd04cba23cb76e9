"""Assign tests to suites, share one control plane in a run, and configure Hypothesis.

A test that uses a fixture of SUITES, directly or through another fixture, belongs to that suite. `make test` skips
those tests.

HYPOTHESIS_PROFILE selects the length of random searches. The default, `quick`, tries the same few examples in
every run. `ci` tries more, and is also deterministic. `thorough` is a long, random search.
"""

import contextlib
import gc
import os
import signal
import threading
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest
from hypothesis import HealthCheck, given, settings, strategies

from testbed.controlplane.cache import GUARD_VARIABLE
from testbed.controlplane.programs import ensure_binaries
from testbed.controlplane.shared import SharedRun, join
from tests.support.scheduling import SharedFixtureScheduling, yield_to_real_time_tests
from tests.support.searches import PROFILE

if signal.getsignal(signal.SIGINT) is signal.SIG_IGN:
    # Under nohup, SIGINT is ignored. Programs that tests start would inherit that, and could not be interrupted.
    signal.signal(signal.SIGINT, signal.default_int_handler)

# Generating a whole pod takes milliseconds, and longer on a busy machine. That must not fail a test.
_SUPPRESSED_CHECKS = (HealthCheck.too_slow, HealthCheck.data_too_large)

for name, examples in (("quick", 10), ("ci", 30)):
    settings.register_profile(
        name,
        max_examples=examples,
        deadline=None,
        derandomize=True,
        database=None,
        report_multiple_bugs=False,
        suppress_health_check=_SUPPRESSED_CHECKS,
    )
settings.register_profile(
    "thorough",
    max_examples=3000,
    deadline=None,
    database=None,
    print_blob=True,
    suppress_health_check=_SUPPRESSED_CHECKS,
)
settings.load_profile(PROFILE)

if TYPE_CHECKING:
    from collections.abc import Iterator

    from testbed.controlplane.client import Cluster

SUITES = {
    "go": "go",
    "programs": "cluster",
    "image": "cluster",
    "docker_registry": "cluster",
    "empty_members": "cluster",
}
"""The suite of each fixture. If a test uses several, the first one listed decides."""
WORKER_INPUT = "controlplane_run"
_shared_run = pytest.StashKey[SharedRun]()


def pytest_configure(config: pytest.Config) -> None:
    gc.set_threshold(20_000)  # With the default of 700, collections take 4 % of the time of `make test`.
    if not hasattr(config, "workerinput"):
        config.stash[_shared_run] = SharedRun()


@pytest.hookimpl(optionalhook=True)
def pytest_configure_node(node: Any) -> None:
    """Pass the run's folder to a worker. pytest-xdist calls this in the main process."""
    node.workerinput[WORKER_INPUT] = str(node.config.stash[_shared_run].path)


@pytest.hookimpl(optionalhook=True)
def pytest_xdist_make_scheduler(config: pytest.Config, log: Any) -> object:
    """Use our scheduler for `-n` without `--dist`."""
    if config.getoption("dist") != "load":
        return None
    return SharedFixtureScheduling(config, log)


def pytest_unconfigure(config: pytest.Config) -> None:
    if _shared_run in config.stash:
        config.stash[_shared_run].close()


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    for item in items:
        parameters = item.callspec.params if hasattr(item, "callspec") else ()  # pytest lists them as fixtures
        fixtures = set(getattr(item, "fixturenames", ())).difference(parameters)
        if suite := next((suite for fixture, suite in SUITES.items() if fixture in fixtures), None):
            item.add_marker(suite)


def pytest_collection_finish() -> None:
    """Keep what lives until the end, such as thousands of tests, out of each garbage collection."""
    # At its first use, Hypothesis asks the collector who holds its generator, and frozen objects are not searched
    # (hypothesis/internal/entropy.py, `register_random`).
    given(strategies.none())(lambda _: None)()
    gc.freeze()


def _may_download(item: pytest.Item) -> bool:
    return any(item.get_closest_marker(suite) for suite in SUITES.values())


def pytest_runtest_setup(item: pytest.Item) -> None:
    """Make a test of `make test` fail if it installs a program. The error names the fixture that it lacks."""
    os.environ[GUARD_VARIABLE] = "" if _may_download(item) else "none"
    if hasattr(item.config, "workerinput"):
        yield_to_real_time_tests(item.nodeid)


@pytest.fixture(autouse=True)
def _no_system_cas(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    """Keep each HTTP client from parsing all CAs of the system, which takes longer than most tests."""
    if not _may_download(request.node):
        monkeypatch.setenv("SSL_CERT_FILE", os.devnull)


@pytest.fixture(autouse=True, scope="session")
def _no_informer_is_left() -> Iterator[None]:
    """Fail if a test has not stopped an informer, which would retry and log during all later tests."""
    yield
    threads = [thread for thread in threading.enumerate() if thread.name.startswith("list-")]
    for thread in threads:
        thread.join(30)
    assert [thread.name for thread in threads if thread.is_alive()] == [], "stop each informer that a test starts"


@pytest.fixture(scope="session")
def programs(request: pytest.FixtureRequest) -> dict[str, Path]:
    """The control plane's programs by name. Every test that starts one of them, or Helm, needs this fixture."""
    capture = request.config.pluginmanager.getplugin("capturemanager")
    # The first installation takes a while, so show its progress.
    with capture.global_and_fixture_disabled() if capture is not None else contextlib.nullcontext():
        return ensure_binaries()


@pytest.fixture(scope="session")
def go() -> None:
    """Every test that compiles a Go program needs this fixture."""


@pytest.fixture(scope="session")
def cluster(request: pytest.FixtureRequest, programs: dict[str, Path]) -> Cluster:
    """A real Kubernetes cluster that all workers of this run share. Use your own namespace in it."""
    config = request.config
    run = Path(config.workerinput[WORKER_INPUT]) if hasattr(config, "workerinput") else config.stash[_shared_run].path
    return join(run)


@pytest.fixture
def namespace(cluster: Cluster) -> Iterator[str]:
    """A fresh namespace, whose workloads are deleted after the test."""
    with cluster.namespace() as name:
        yield name


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--update", action="store_true", help="rewrite the golden files with the current output")
