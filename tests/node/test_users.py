"""The table of users, groups and writable paths, row by row; and that what is injected is needed.

See testbed/supervisor.md#users.
"""

import contextlib
from collections.abc import Iterator
from dataclasses import dataclass

import pytest

from testbed.controlplane.client import Cluster, KubectlError
from testbed.node import hook_image, matrix
from testbed.node.matrix import EXITING_CONTROLS, NOT_ROOT, ROOT, SECRETS, UNREADY_CONTROLS
from testbed.node.pods import Manifest, Pods, inject, pod, temporary_namespace
from tests.support.nightly import nightly

SAMPLE = {"1000", "1000-read-only", "1000-mounts", *(f"{user}-read-only-mounts" for user in matrix.USERS)}
"""The rows that run for each commit: all of one user, and the most demanding one of each."""


@dataclass
class Table:
    """The pods of a namespace. They run one at a time, because dozens would starve the suites that run beside this."""

    cluster: Cluster
    namespace: str
    manifests: dict[str, Manifest]

    @contextlib.contextmanager
    def running(self, name: str) -> Iterator[Pods]:
        manifest = self.manifests[name]
        with self.cluster.temporary(manifest | {"metadata": manifest["metadata"] | {"namespace": self.namespace}}):
            yield Pods(self.cluster, self.namespace)


@pytest.fixture(scope="module")
def plain(cluster: Cluster) -> Iterator[Table]:
    with temporary_namespace(cluster) as name:
        Pods(cluster, name).apply(SECRETS)
        yield Table(cluster, name, matrix.plain_pods(name))


@pytest.fixture(scope="module")
def restricted(cluster: Cluster) -> Iterator[Table]:
    with temporary_namespace(cluster, enforce="restricted") as name:
        Pods(cluster, name).apply(SECRETS)
        yield Table(cluster, name, matrix.restricted_pods(name))


@pytest.mark.parametrize("row", ROOT)
def test_root_is_ready(plain: Table, row: str) -> None:
    with plain.running(row) as pods:
        pods.ready(row)


@pytest.mark.parametrize("row", [row if row in SAMPLE else nightly(row) for row in NOT_ROOT])
def test_every_user_but_root_is_ready_in_a_restricted_namespace(restricted: Table, row: str) -> None:
    with restricted.running(row) as pods:
        pods.ready(row)


@pytest.mark.parametrize(("row", "owners"), [("42-0", ["42", "42"]), ("root-read-only-mounts", ["0", "42"])])
def test_image_with_an_install_hook_is_ready_with_its_files(plain: Table, row: str, owners: list[str]) -> None:
    name, (user, annotations) = f"hook-{row}", matrix.ROWS[row]
    manifest = pod(name, user, **annotations)
    manifest["spec"]["containers"][0]["image"] = hook_image.image_name()
    [plain.manifests[name]] = inject([manifest], plain.namespace)
    with plain.running(name) as pods:
        pods.ready(name)
        assert pods.run(name, "stat", "-c", "%u", *hook_image.FILE_OWNERS).split() == owners


def test_restricted_namespace_refuses_root(cluster: Cluster, restricted: Table) -> None:
    with pytest.raises(KubectlError, match='violates PodSecurity "restricted'):
        Pods(cluster, restricted.namespace).apply(inject([pod("root")], restricted.namespace))


@pytest.mark.parametrize("control", EXITING_CONTROLS)
def test_without_what_is_injected_the_supervisor_exits(plain: Table, control: str) -> None:
    with plain.running(control) as pods:
        assert f"exit 1: {EXITING_CONTROLS[control][2]}\n" in pods.exited(control)


@pytest.mark.parametrize("control", UNREADY_CONTROLS)
def test_mount_below_the_services_folder_needs_that_folder_to_exist(plain: Table, control: str) -> None:
    failures = ("get", "events", f"--field-selector=involvedObject.name={control},reason=Unhealthy")
    message = "Startup probe failed: the service is not running"
    with plain.running(control) as pods:
        status = pods.wait(control, "unhealthy", lambda _: message in pods.kubectl(*failures))
    assert [(c["started"], c["ready"]) for c in status["containerStatuses"]] == [(False, False)]
