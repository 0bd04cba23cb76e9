"""The table of users, groups and writable paths, row by row; and that what is injected is needed.

See testbed/supervisor.md#users.
"""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from testbed.controlplane.client import Cluster, KubectlError
from testbed.node import matrix
from testbed.node.matrix import EXITING_CONTROLS, NOT_ROOT, ROOT, UNREADY_CONTROLS
from testbed.node.pods import Pods, inject, pod, temporary_namespace


@pytest.fixture(scope="module")
def plain(cluster: Cluster) -> Iterator[Pods]:
    with temporary_namespace(cluster) as name:
        pods = Pods(cluster, name)
        pods.apply(matrix.plain_manifests(name))
        yield pods


@pytest.fixture(scope="module")
def restricted(cluster: Cluster) -> Iterator[Pods]:
    with temporary_namespace(cluster, enforce="restricted") as name:
        pods = Pods(cluster, name)
        pods.apply(matrix.restricted_manifests(name))
        yield pods


@pytest.mark.parametrize("row", ROOT)
def test_root_is_ready(plain: Pods, row: str) -> None:
    plain.ready(row)


@pytest.mark.parametrize("row", NOT_ROOT)
def test_every_user_but_root_is_ready_in_a_restricted_namespace(restricted: Pods, row: str) -> None:
    restricted.ready(row)


def test_restricted_namespace_refuses_root(restricted: Pods) -> None:
    with pytest.raises(KubectlError, match='violates PodSecurity "restricted'):
        restricted.apply(inject([pod("root")], restricted.namespace))


@pytest.mark.parametrize("control", EXITING_CONTROLS)
def test_without_what_is_injected_the_supervisor_exits(plain: Pods, control: str) -> None:
    assert f"exit 1: {EXITING_CONTROLS[control][2]}\n" in plain.exited(control)


@pytest.mark.parametrize("control", UNREADY_CONTROLS)
def test_mount_below_the_services_folder_needs_a_volume_on_that_folder(plain: Pods, control: str) -> None:
    failures = ("get", "events", f"--field-selector=involvedObject.name={control},reason=Unhealthy")
    message = "Startup probe failed: the service is not running"
    status = plain.wait(control, "unhealthy", lambda _: message in plain.kubectl(*failures))
    assert [(c["started"], c["ready"]) for c in status["containerStatuses"]] == [(False, False)]
