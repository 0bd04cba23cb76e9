"""Fixtures for installations, and for the admission policies that restrict the controller."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from testbed.controlplane.client import Cluster
from testbed.controlplane.cluster import ControlPlane
from testbed.installation import audit
from testbed.installation.chart import NAMESPACE
from testbed.installation.manifests import DEPLOY
from testbed.installation.rights import user_name
from testbed.manual.page import files
from tests.deploy.confined import Confined, with_confinement


@pytest.fixture(scope="package")
def confined(cluster: Cluster) -> Iterator[Confined]:
    with with_confinement(cluster) as account:
        yield account


@pytest.fixture
def checkout(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """The working directory of the test, which contains `deploy`."""
    (tmp_path / "deploy").symlink_to(DEPLOY)
    monkeypatch.chdir(tmp_path)
    return tmp_path


@pytest.fixture
def settings(checkout: Path) -> Path:
    """The folder `my-cluster` from docs/install.md, beside `deploy`."""
    for name, text in files("install.md").items():
        (checkout / name).parent.mkdir(exist_ok=True)
        (checkout / name).write_text(text)
    return checkout / "my-cluster"


@pytest.fixture
def namespace_path(namespace: str) -> str:
    """The API path of a namespace for one test."""
    return f"/api/v1/namespaces/{namespace}"


@pytest.fixture
def pod(confined: Confined, namespace_path: str) -> str:
    """The API path of an injected pod for one test, alone in its namespace."""
    return confined.create_pod(namespace_path)


@pytest.fixture(scope="package")
def shared_namespace_path(cluster: Cluster) -> Iterator[str]:
    """The API path of a namespace for tests in which everything is refused or tried with dryRun."""
    with cluster.namespace() as name:
        yield f"/api/v1/namespaces/{name}"


@pytest.fixture(scope="package")
def shared_pod(confined: Confined, shared_namespace_path: str) -> str:
    """The API path of an injected pod for such tests."""
    return confined.create_pod(shared_namespace_path)


@pytest.fixture(scope="package")
def audit_folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return tmp_path_factory.mktemp("audit")


@pytest.fixture(scope="package")
def empty_cluster(programs: object, audit_folder: Path) -> Iterator[Cluster]:
    """A cluster for one installation at a time, with the namespace `shop`. It logs the controller's requests."""
    with ControlPlane(apiserver_flags=audit.flags(audit_folder, user_name(NAMESPACE))) as cluster:
        cluster.kubectl("create", "namespace", "shop")
        yield cluster
