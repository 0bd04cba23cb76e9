"""Pods start and become Ready after a later webhook has changed them, and our webhook has been called again."""

import pytest

from testbed.node.pods import Pods, pod, secret
from testbed.processes.admission import served_namespace
from testbed.processes.server import WebhookServer
from testbed.samples.other_webhooks import LOADER, drop_newer_fields, load_secrets
from testbed.servers.later_webhook import later_webhook


@pytest.fixture
def pods(cluster, tmp_path_factory):
    with (
        WebhookServer(tmp_path_factory.mktemp("webhook")) as server,
        served_namespace(cluster, server.url, server.files.ca) as namespace,
    ):
        yield Pods(cluster, namespace)


def start_behind(change, pods, folder):
    """Start a pod behind a webhook that makes this change, and return its container once it is Ready."""
    manifest = pod("web", package="acme/web", files_secret="files")
    manifest["spec"]["terminationGracePeriodSeconds"] = 11
    with later_webhook(pods.cluster, pods.namespace, change, folder):
        pods.apply([secret("files", key="A"), manifest])
    address = pods.ready("web")["podIP"]
    assert (
        pods.log("web").splitlines()[0]
        == f"args: run acme/web --peer-watch-file=/habitat/peers --sys-ip-address={address}"
    )
    assert pods.run("web", "cat", "/hab/svc/web/files/key") == "A"
    [container] = pods.cluster.get("pod", "web", f"--namespace={pods.namespace}")["spec"]["containers"]
    assert "exec" in container["startupProbe"]
    return container


def test_pod_is_ready_behind_a_webhook_that_drops_unknown_fields(pods, tmp_path) -> None:
    container = start_behind(drop_newer_fields, pods, tmp_path)
    assert pods.run("web", *container["lifecycle"]["preStop"]["exec"]["command"]) == ""


def test_pod_is_ready_behind_a_webhook_that_wraps_the_command(pods, tmp_path) -> None:
    assert start_behind(load_secrets, pods, tmp_path)["command"] == [LOADER]
