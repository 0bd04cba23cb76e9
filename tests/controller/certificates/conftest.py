"""Fixtures for the tests of the certificate reconciler."""

import pytest

from tests.controller.certificates.fake_cluster import FakeCluster, ReconcilerHarness, cluster_with_webhooks


@pytest.fixture
def fake_cluster() -> FakeCluster:
    return cluster_with_webhooks()


@pytest.fixture
def harness(fake_cluster: FakeCluster) -> ReconcilerHarness:
    """Return a reconciler that has created both Secrets and set all caBundles."""
    reconciler = ReconcilerHarness(fake_cluster)
    reconciler.reconcile()
    return reconciler
