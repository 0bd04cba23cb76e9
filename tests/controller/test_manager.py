"""The limit on open files, and the liveness check of the manager."""

import resource
import threading
from collections.abc import Iterator
from unittest.mock import Mock

import pytest

from testbed.controlplane.client import wait_for
from tests.common.kube.conftest import CapturedLog
from tests.support.platforms import needs_linux
from webhook.common.runtime.process import raise_file_limit
from webhook.controller.manager import Manager
from webhook.controller.settings import ControllerSettings


@pytest.fixture
def hard_file_limit() -> Iterator[int]:
    """Lower the soft limit, as containerd 2 does, and yield the hard limit."""
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (min(soft, hard - 1, 1024), hard))
    yield hard
    resource.setrlimit(resource.RLIMIT_NOFILE, (soft, hard))


@needs_linux("a finite hard limit on open files")
def test_controller_may_open_as_many_files_as_the_hard_limit_allows(hard_file_limit: int) -> None:
    raise_file_limit()
    assert resource.getrlimit(resource.RLIMIT_NOFILE) == (hard_file_limit, hard_file_limit)


def test_manager_is_not_live_after_a_thread_has_failed() -> None:
    log = CapturedLog()
    manager = Manager(
        Mock(), ControllerSettings(namespace="x"), identity="a", set_leader_metric=lambda _value: None, log=log
    )
    runnable, stop, before = Mock(unsynced_watches=lambda: ["pods"]), threading.Event(), threading.excepthook
    running = threading.Thread(target=manager.run, args=([runnable], stop))
    running.start()
    wait_for("the process to start", lambda: manager.readiness_error() == "not synced yet: pods")
    assert manager.liveness_error() is None
    failing = threading.Thread(target=Mock(side_effect=MemoryError), name="worker")
    failing.start()
    failing.join()
    assert manager.liveness_error() == "the thread worker has failed"
    stop.set()
    running.join()
    [line] = log.with_message("thread failed")
    assert "MemoryError" in line["exception"]
    assert threading.excepthook is before
