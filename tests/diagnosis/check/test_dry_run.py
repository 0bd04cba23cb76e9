"""Test how the outcome of the test pod is derived from the API server's response."""

import pytest

from testbed.servers.apiserver import FakeApiServer
from webhook.common.runtime import build
from webhook.diagnosis.check.dry_run import DryRunOutcome, create_test_pod, dry_run_pod
from webhook.diagnosis.check.snapshot import ClusterSnapshot
from webhook.diagnosis.cluster.connection import connect
from webhook.inject.annotations.context import EngineSettings, InjectionContext
from webhook.inject.engine import inject
from webhook.inject.patch import apply

_FAILED = 'Internal error occurred: failed calling webhook "{}": failed to call webhook: Post "https://x": EOF'
_DENIED = 'admission webhook "{}" denied the request: {}'


@pytest.mark.parametrize(
    ("message", "outcome"),
    [
        (_FAILED.format("inject.habitat.sh"), DryRunOutcome.CALL_FAILED),
        (_FAILED.format("optin.inject.habitat.sh"), DryRunOutcome.CALL_FAILED),
        (_FAILED.format("sidecar-injector.istio.io"), DryRunOutcome.REJECTED_EARLIER),
        (_DENIED.format("inject.habitat.sh", "Pod x cannot run under the Habitat Supervisor"), DryRunOutcome.REFUSED),
        (_DENIED.format("optin.inject.habitat.sh", "worded differently"), DryRunOutcome.REFUSED),
        (_DENIED.format("other.example.com", "no"), DryRunOutcome.REJECTED_EARLIER),
    ],
)
def test_dry_run_distinguishes_our_webhook_from_others(
    api: FakeApiServer, message: str, outcome: DryRunOutcome
) -> None:
    api["pods"] = 500, message
    with connect(api.kubeconfig, "") as client:
        assert create_test_pod(client, "shop").outcome is outcome
    assert api.requests[0][1]["dryRun"] == "All"


THEIRS = "ba9876543210"


@pytest.mark.parametrize(
    ("settings", "own", "agrees"),
    [
        ({}, "0123456789ab", True),
        ({"cluster_domain": "other.test"}, "0123456789ab", False),
        ({"cluster_domain": "other.test"}, THEIRS, True),
    ],
)
def test_builds_agree_if_they_are_the_same_or_inject_the_same(
    settings: dict[str, str], own: str, agrees: bool, api: FakeApiServer, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(build, "commit", lambda: own)
    theirs = EngineSettings(shared_rings=None, version="0.1.0", commit=THEIRS, **settings)
    api["pods"] = apply(
        dry_run_pod(), inject(dry_run_pod(), InjectionContext(namespace="shop", settings=theirs)).operations
    )
    with connect(api.kubeconfig, "") as client:
        snapshot = ClusterSnapshot(client, "", "shop")
        assert snapshot.injects_like_webhook is agrees
    assert snapshot.dry_run.webhook_version == f"0.1.0 ({THEIRS})"
