"""What the controller writes, without a server."""

from __future__ import annotations

from types import SimpleNamespace

import pytest

from tests.controller.follow.clock import Clock
from tests.controller.follow.lab import NEW, OLD, stored
from webhook.controller.follow import component, images, stalls
from webhook.controller.follow.component import Following
from webhook.controller.follow.workload import Record, workload
from webhook.controller.process import Context
from webhook.controller.settings import ControllerSettings
from webhook.runtime.log import Log
from webhook.runtime.metrics import Exposition

ROLLING = {"replicas": 2, "updatedReplicas": 1, "readyReplicas": 1, "availableReplicas": 1}


def test_failed_rollout_is_undone_without_asking_builder(monkeypatch: pytest.MonkeyPatch) -> None:
    """Builder and registries may take minutes to answer, so they are asked on another thread."""
    clock, patches = Clock(), []
    for module in (component, images, stalls):
        monkeypatch.setattr(module, "time", clock)
    client = SimpleNamespace(patch=lambda path, patch, **_: patches.append((path, patch)))
    settings = ControllerSettings()
    following = Following(Context(client, settings, "x", lambda: True, "me", Exposition(), Log("error")))
    raw = stored(f"acme/web:{NEW}", Record(NEW, before=OLD, state="updating")) | {"status": ROLLING}
    monkeypatch.setattr(following, "_workloads", {"web": workload(raw, "Deployment")}.items)
    monkeypatch.setattr(following, "_connections", None)
    following._acting.set()
    for _ in range(2):
        assert patches == []
        following._reconcile()
        clock.sleep(settings.follow_patience)
    [(path, patch)] = patches
    assert path == "/apis/apps/v1/namespaces/shop/deployments/web"
    assert f"acme/web:{OLD}" in [step["value"] for step in patch if step["op"] == "replace"]
