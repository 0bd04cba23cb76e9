"""Test that the stand-in for Builder leaves nothing behind."""

from testbed.processes.command_line import run
from testbed.servers.builder import fake_builder


def test_no_folder_of_a_builder_stays_in_the_cache(tmp_path, monkeypatch) -> None:
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    with fake_builder() as builder:
        builder.publish("acme/web/1.0.0/20260101000000", "pkg_exposes=(port)", "port = 80", (80,))
        run("new", "acme/web", "--accept-license", "--offline", HAB_BLDR_URL=builder.url, NO_PROXY="*")
        assert list(tmp_path.glob("*/127.0.0.1*"))
    assert not list(tmp_path.glob("*/127.0.0.1*"))
