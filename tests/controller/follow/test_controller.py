"""The patches that the controller sends, with a fake API client."""

from types import SimpleNamespace
from unittest.mock import Mock

import jsonpatch
import pytest

from tests.controller.follow.clock import Clock
from tests.controller.follow.lab import NEW, OLD, stored
from webhook.common.runtime.log import Log
from webhook.common.runtime.metrics import MetricsRegistry
from webhook.controller.follow.controller import FollowController
from webhook.controller.follow.workload import parse_workload
from webhook.controller.manager import ControllerContext
from webhook.controller.settings import ControllerSettings
from webhook.packages.images.follow_record import FollowRecord

ROLLING = {"replicas": 2, "updatedReplicas": 1, "readyReplicas": 1, "availableReplicas": 1}


def test_failed_rollout_is_undone_once_by_the_leader(clock: Clock, monkeypatch: pytest.MonkeyPatch) -> None:
    """Builder and registries may take minutes to respond, so a rollback must not depend on them."""
    patches = []
    client = SimpleNamespace(patch=lambda path, patch, **_: patches.append((path, patch)))
    settings, leading, registry = ControllerSettings(), Mock(), MetricsRegistry()
    controller = FollowController(ControllerContext(client, settings, "x", leading, "me", registry, Log("error")), list)
    raw = stored(f"acme/web:{NEW}", FollowRecord(NEW, before=OLD, state="updating")) | {"status": ROLLING}
    monkeypatch.setattr(controller, "_workloads", {"web": parse_workload(raw, "Deployment")}.items)
    monkeypatch.setattr(controller, "_clients", None)
    controller.on_started_leading()
    for leads in (True, False, True):
        leading.return_value = leads
        assert patches == []
        controller._reconcile()
        controller._reconcile()  # The watch has not delivered the write yet.
        clock.sleep(settings.follow_patience)
    [(path, patch)] = patches
    assert path == "/apis/apps/v1/namespaces/shop/deployments/web"
    written = jsonpatch.apply_patch(raw, patch)
    assert parse_workload(written, "Deployment").follows.image == f"acme/web:{OLD}"
    with pytest.raises(jsonpatch.JsonPatchTestFailed):
        jsonpatch.apply_patch(written, patch)  # as the next leader would, with a stale cache
    for sample in (b'workload_writes_total{result="undone"} 1.0', b'following_workloads{state="updating"} 1.0'):
        assert sample in registry.text()
