"""Promotions and their failures, on a real API server."""

import pytest

from testbed.installation import audit
from testbed.installation.rights import NAMESPACE, user_name
from testbed.processes.controller import ControllerProcess
from tests.controller.follow.lab import KINDS, NEW, OLD, Lab

pytestmark = pytest.mark.usefixtures("leader")


def test_promotion_rolls_out_and_demotion_rolls_back(lab: Lab, leader: ControllerProcess, lab_namespace: str) -> None:
    """This covers a namespace other than default, a registry with a port, and all three kinds of workload."""
    lab.push("acme/web", OLD, NEW)
    lab.promote("acme/web", OLD)
    workloads = [lab.deploy(lab_namespace, "acme/web", kind) for kind in KINDS]
    for workload in workloads:
        workload.wait(OLD)
    lab.promote("acme/web", NEW)
    for workload in workloads:
        workload.wait(NEW)
        assert workload.images == [f"{lab.registry.host}/acme/web:{NEW}", f"example/proxy:{OLD}"]
    lab.demote("acme/web", NEW)
    for workload in workloads:
        workload.wait(OLD)
    assert leader.metric("workload_writes_total", result="started") >= 2 * len(KINDS)
    calls = audit.calls(lab.directory, user_name(NAMESPACE))
    assert audit.forbidden(calls) == []
    [role] = [role for role in lab.rights.roles if role["metadata"]["name"] == "habitat-webhook-follow"]
    assert audit.unused_rules([role], calls) == []


def test_private_release_waits_for_its_image(lab: Lab, lab_namespace: str) -> None:
    lab.builder.private.add("secret/late")
    lab.registry.private.add("secret/late")
    lab.promote("secret/late", NEW)
    web = lab.deploy(lab_namespace, "secret/late")
    web.wait(OLD, "no-image")
    message = f"{lab.registry.host} has no image secret/late:{NEW}"
    assert web.status["message"] == message
    web.wait_for_event("ChannelNotFollowed", message)
    lab.push("secret/late", NEW)
    web.wait(NEW)


def test_manual_image_change_is_not_reverted(lab: Lab, lab_namespace: str) -> None:
    lab.push("acme/hand", OLD, NEW)
    lab.promote("acme/hand", NEW)
    web = lab.deploy(lab_namespace, "acme/hand")
    web.wait(NEW)
    web.kubectl("rollout", "undo", web.name)  # also restores annotations, and so what the controller wrote there
    web.wait(OLD, "changed")
    assert (
        f"Deployment/hand-deployment in {lab_namespace}: {OLD}; stable has {NEW}, changed: To follow the channel"
        in web.status_output()
    )
    web.kubectl("label", web.name, "habitat.sh/followed-")
    web.wait(NEW)


def test_refusal_of_the_api_server_is_reported(lab: Lab, lab_namespace: str) -> None:
    """A policy of the cluster allows no change of this Deployment."""
    lab.push("acme/locked", NEW)
    lab.promote("acme/locked", NEW)
    web = lab.deploy(lab_namespace, "acme/locked")
    web.wait_for_event("ChannelNotFollowed", "'locked'")
    assert web.tag == OLD
    finding = f"error WriteRefused: Deployment/locked-deployment in namespace {lab_namespace}: it cannot follow"
    assert finding in web.status_output()


def test_builder_errors_are_reported_on_the_workload(lab: Lab, lab_namespace: str) -> None:
    lab.builder.broken.add("broken")
    lab.push("broken/web", NEW)
    lab.promote("broken/web", NEW)
    web = lab.deploy(lab_namespace, "broken/web")
    web.wait(OLD, "unknown")
    message = "returned 500 Internal Server Error"
    web.wait_for_event("ChannelNotFollowed", message)
    assert f"{OLD}, unknown: {lab.builder.url} {message}" in web.status_output()
    lab.builder.broken.remove("broken")
    web.wait(NEW)
