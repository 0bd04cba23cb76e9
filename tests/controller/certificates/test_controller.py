"""The thread and the watches of the certificate controller. live/ tests them with a real API server."""

import time
from collections.abc import Iterator
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from testbed.controlplane.client import wait_for
from tests.common.kube.conftest import CapturedLog
from tests.controller.certificates.fake_cluster import TLS, FakeCluster, LaggingConfigurations
from webhook.common.kube.errors import ApiError
from webhook.common.kube.webhook_configurations import WebhookConfigurations
from webhook.common.runtime.metrics import MetricsRegistry
from webhook.controller.certificates import controller as controller_module
from webhook.controller.manager import ControllerContext
from webhook.controller.settings import ControllerSettings


@pytest.fixture
def running(fake_cluster: FakeCluster, monkeypatch: pytest.MonkeyPatch) -> Iterator[SimpleNamespace]:
    """Start the controller. Its API server has the time of the fake cluster, not that of this machine."""
    watched = Mock(return_value=LaggingConfigurations(fake_cluster))
    monkeypatch.setattr(controller_module, "WebhookConfigurations", watched)
    monkeypatch.setattr(controller_module, "_INITIAL_RETRY_SECONDS", 0.05)
    monkeypatch.setattr(controller_module, "_DEBOUNCE_SECONDS", 0.01)
    monkeypatch.setattr(controller_module, "INTERVAL_SECONDS", 3600.0)
    settings, client = ControllerSettings(ca_secret="ca", tls_secret="tls"), fake_cluster.client
    client.clock = lambda: fake_cluster.now
    context = ControllerContext(
        client, settings, "habitat", Mock(return_value=True), "test", MetricsRegistry(), CapturedLog()
    )
    controller = controller_module.CertificateController(context)
    controller.start()
    yield SimpleNamespace(controller=controller, context=context, notify=watched.call_args.args[1])
    controller.stop()


def test_certificates_are_written_only_by_the_leader(fake_cluster: FakeCluster, running: SimpleNamespace) -> None:
    def change_is_ignored() -> bool:
        fake_cluster.set_bundle("mutating", 0)
        before = dict(fake_cluster.secrets), fake_cluster.configurations()
        running.notify()
        time.sleep(0.1)
        return (dict(fake_cluster.secrets), fake_cluster.configurations()) == before

    for _ in range(2):
        running.context.leading.return_value = True
        assert change_is_ignored()
        assert b'ca_state{state="standby"} 1.0' in running.context.metrics.text()
        running.controller.on_started_leading()
        wait_for("everything", lambda: TLS in fake_cluster.secrets and fake_cluster.is_consistent())
        fake_cluster.set_bundle("mutating", 0)
        running.notify()
        wait_for("the repair", fake_cluster.is_consistent)
        running.context.leading.return_value = False
        assert change_is_ignored()
        running.controller.on_stopped_leading()


def test_certificates_are_retried_after_errors(fake_cluster: FakeCluster, running: SimpleNamespace) -> None:
    fake_cluster.api.on_call = Mock(side_effect=[ApiError(503, "Unavailable", ""), KeyError("s3cret"), *[None] * 100])
    running.controller.on_started_leading()
    wait_for("the leaf", lambda: TLS in fake_cluster.secrets)
    assert fake_cluster.is_consistent()
    lines = running.context.log.with_message("certificates could not be reconciled")
    assert [line["level"] for line in lines] == ["warning", "error"]
    assert "s3cret" not in str(lines)


def test_configurations_report_changes_and_repair_only_the_version_that_was_seen() -> None:
    raw = {"metadata": {"name": "ours", "uid": "u", "resourceVersion": "7"}}
    client, changed = Mock(**{"patch.return_value": raw}), Mock()
    configurations = WebhookConfigurations(client, changed, resync=0, log=CapturedLog())
    configurations.informers[0]._handle_event("ADDED", raw)
    changed.assert_called_once()
    configurations.repair(*configurations.cached(), {1: b"x"})
    assert client.patch.call_args.args[1] == [
        {"op": "replace", "path": "/metadata/resourceVersion", "value": "7"},
        {"op": "add", "path": "/webhooks/1/clientConfig/caBundle", "value": "eA=="},
    ]
