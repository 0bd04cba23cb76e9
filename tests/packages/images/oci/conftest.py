"""A home folder without logins, a fake registry, and a real one (Debian's `docker-registry`)."""

import json
from collections.abc import Iterator
from pathlib import Path

import pytest

from testbed.servers.fake_registry import PASSWORD, USER, FakeRegistry, fake_registry
from testbed.servers.registry import docker_registry as registry_process

_PASSWORD_HASH = "$2b$04$pfAOlzJvKGVRi.iDj5HqWelfVPjd1HCgOKGu590NR3OtrwiqEXXOu"


@pytest.fixture(autouse=True)
def home(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    home = tmp_path / "home"
    for name in ("REGISTRY_AUTH_FILE", "DOCKER_CONFIG", "XDG_CONFIG_HOME"):
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setenv("HOME", str(home))
    monkeypatch.setenv("XDG_RUNTIME_DIR", str(home / "run"))
    monkeypatch.setenv("XDG_CACHE_HOME", str(home / "cache"))
    return home


def log_in(home: Path, host: str) -> None:
    """Write what `docker login` writes."""
    (home / ".docker").mkdir(parents=True, exist_ok=True)
    entry = {"username": USER, "password": PASSWORD}
    (home / ".docker/config.json").write_text(json.dumps({"auths": {host: entry}}))


@pytest.fixture
def registry(home: Path) -> Iterator[FakeRegistry]:
    """Start a fake registry, and log in to it."""
    with fake_registry() as fake:
        log_in(home, fake.host)
        yield fake


@pytest.fixture
def docker_registry(home: Path, tmp_path: Path) -> Iterator[str]:
    """Start a real registry that needs a password, and return its name. The user is logged in."""
    (tmp_path / "htpasswd").write_text(f"{USER}:{_PASSWORD_HASH}\n")
    auth = {"htpasswd": {"realm": "test", "path": str(tmp_path / "htpasswd")}}
    with registry_process(tmp_path, auth=auth) as name:
        log_in(home, name)
        yield name
