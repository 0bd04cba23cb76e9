"""Test how long a new server waits for the list of rings without a key."""

import io
from typing import cast

from webhook.admission.keyless import MAX_WAIT_SECONDS, KeylessRings
from webhook.common.kube.client import Client
from webhook.common.kube.informer import Informer
from webhook.common.runtime.log import Log


def test_server_waits_for_the_list_for_a_minute_at_most(monkeypatch):
    monkeypatch.setattr(Informer, "start", lambda _: None)  # The list never arrives.
    now, log = 1000.0, io.BytesIO()
    rings = KeylessRings(cast("Client", None), "habitat-webhook", "keyless", Log("info", log), clock=lambda: now)
    rings.start()
    assert "the ConfigMap habitat-webhook/keyless" in (rings.not_ready_reason() or "")
    now += MAX_WAIT_SECONDS
    assert [rings.not_ready_reason(), rings.not_ready_reason()] == [None, None]
    assert log.getvalue().count(b"new pods of such rings may wait for a key") == 1
    assert rings.current == frozenset()


def test_server_also_waits_for_the_controller_of_its_own_version():
    rings = KeylessRings(cast("Client", None), "habitat-webhook", "keyless", Log("info", io.BytesIO()))
    rings._on_change(None, (frozenset({"a.shop"}), frozenset(), None))
    assert (rings.current, bool(rings.not_ready_reason())) == ({"a.shop"}, True)
    rings._on_change(None, (frozenset(), frozenset(), {}))
    assert rings.not_ready_reason() is None
