"""The table of users, groups and writable paths, row by row; and that what is injected is needed.

See testbed/supervisor.md#users.
"""

from __future__ import annotations

import pytest

from testbed.controlplane.client import KubectlError
from testbed.node.matrix import EXITING_CONTROLS, NOT_ROOT, ROWS, UNREADY_CONTROLS
from testbed.node.pods import Pods, inject, pod


@pytest.mark.parametrize("row", ROWS)
def test_every_user_is_ready(plain: Pods, row: str) -> None:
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
