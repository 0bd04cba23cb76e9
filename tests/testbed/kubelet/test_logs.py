"""A container's log honors the options of `kubectl logs`."""

import re

from testbed.kubelet.logs import ContainerLog


def log_with(*lines: str) -> ContainerLog:
    log = ContainerLog()
    for line in lines:
        log.write(line)
    return log


def test_log_returns_its_last_lines_with_timestamps() -> None:
    log = log_with("one", "two", "three")
    assert list(log.read({"tailLines": "2"})) == ["two\n", "three\n"]
    assert list(log.read({"tailLines": "0"})) == list(log.read({"sinceTime": "2999-01-01T00:00:00Z"})) == []
    assert re.fullmatch(r"\d{4}-\d\d-\d\dT[\d:]{8}\.\d{9}Z one\n", next(log.read({"timestamps": "true"})))


def test_log_is_followed_until_its_container_ends() -> None:
    log = log_with("one")
    stream = log.read({"follow": "true"})
    assert next(stream) == "one\n"
    log.write("two")
    log.closed = True
    assert list(stream) == ["two\n"]
