"""Test a controller that is limited to some namespaces, with its real informers."""

from collections.abc import Iterator

import pytest

from testbed.controlplane.client import wait_for
from testbed.samples.ring_pods import injected_pod, stored
from tests.controller.rings.harness import Api, Harness
from webhook.common.kube.client import ApiError
from webhook.common.names.rings import Ring

SHOP, GONE = Ring("shop", "default"), Ring("gone", "default")


@pytest.fixture
def limited() -> Iterator[Harness]:
    """The namespace `gone` has lost its Roles, and `other` is not listed."""
    api = Api()
    api.watches, api.refusals = True, {" gone/": ApiError(403, "Forbidden", "")}
    for namespace in ("shop", "gone", "other"):
        api.put("pods", f"{namespace}/web-1", stored(injected_pod("web-1", namespace), "10.0.0.1"))
    harness = Harness(api, watch_namespaces="shop,gone", ignore_config_maps=True)
    for informer in harness.controller._informers:
        informer.start()
    wait_for("the caches", lambda: not harness.controller.unsynced_watches())
    yield harness
    for informer in harness.controller._informers:
        informer.stop()


def test_only_listed_namespaces_and_needed_kinds_are_read(limited: Harness) -> None:
    assert set(limited.api.calls) == {
        f"list {kind} {name}/" for kind in ("pods", "services") for name in ("shop", "gone")
    }
    assert [pod.namespace for pod in limited.controller._pods.values()] == ["shop"]


def test_namespace_that_cannot_be_read_stops_no_other_and_is_not_taken_for_empty(limited: Harness) -> None:
    assert (limited.controller.has_read(SHOP), limited.controller.has_read(GONE)) == (True, False)
    limited.api.refusals = {}
    wait_for("the namespace to return", lambda: limited.controller.has_read(GONE))
    assert limited.controller._pods["gone/web-1"].ring == GONE
