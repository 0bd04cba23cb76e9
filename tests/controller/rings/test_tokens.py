"""Test that gateway tokens are derived and restored, and that each reaches only the pods that have it anyway."""

import base64
from dataclasses import replace
from typing import Any

import pytest

from testbed.rings.model.pods import RING, SHARED, keyed_pod
from testbed.samples.ring_keys import read
from tests.controller.rings.test_key_reconciler import MASTER, NO_KEY, OWN, QUOTA, KeyHarness, as_written
from webhook.common.kube.client import ApiError
from webhook.common.names.rings import Ring
from webhook.rings.core import keys, tokens
from webhook.rings.core.keys import MasterKey, new_master_key
from webhook.rings.core.pods import RingPod

SECRET = "shop/habitat-ring-default-gateway-token"


def closed_pod(namespace: str = "shop", ring: Ring = RING, **fields: Any) -> RingPod:
    return keyed_pod(namespace, ring, gateway_managed_token=True, **fields)


def stored_token(harness: KeyHarness, pod: RingPod) -> str:
    secret = harness.secrets[f"{pod.namespace}/{pod.ring.token_secret_in(pod.namespace)}"]
    return base64.b64decode(secret["data"]["token"]).decode()


def test_derivation_never_changes() -> None:
    master = MasterKey("20260301120000", bytes(32))
    assert tokens.derive(master, master.key_of(RING), RING, "shop", shared=False) == (
        "f2c30e11b42febe2d457685a9f4fd66a19cd1f176106e1707934322e10eabed1",
        "dc4c9b8b04bfb8acc6bfa802411be3439ec4839091deec07030e4fbdcb38c831",
    )


@pytest.mark.parametrize("key", [{}, NO_KEY, {"key_secret": "", "key_present": True}], ids=["managed", "none", "own"])
def test_deleted_token_comes_back_identical_and_is_never_read(key: dict[str, Any]) -> None:
    harness, pod = KeyHarness(), closed_pod(**key)
    harness.reconcile(pod)
    for controller in (harness, KeyHarness(harness.api)):
        before = harness.secrets.pop(SECRET)
        controller.reconcile(pod)
        assert as_written(harness.secrets[SECRET]) == as_written(before)
        assert controller.reconciler.tokens.of(pod)[0] == stored_token(harness, pod)
    assert {call for call in harness.api.calls if call.startswith("get")} == {f"get secrets {MASTER}"}


def test_each_ring_and_namespace_has_its_own_token() -> None:
    harness = KeyHarness()
    pods = [closed_pod(), closed_pod(ring=Ring("shop", "b")), closed_pod("infra", SHARED), closed_pod("shop", SHARED)]
    for members in (pods[:1], pods[1:2], pods[2:]):
        harness.reconcile(*members)
    assert len({token for pod in pods for token in harness.reconciler.tokens.of(pod)}) == 2 * len(pods)
    known_to_guests = tokens.derive(new_master_key(), read(harness.secrets[OWN]), SHARED, "infra", shared=False)
    assert stored_token(harness, pods[2]) not in known_to_guests


def test_token_is_withheld_from_open_pods_and_from_guests_of_an_unshared_ring() -> None:
    harness, still_open, guest = KeyHarness(), keyed_pod("shop", RING), closed_pod("other")
    harness.reconcile(still_open)
    assert SECRET not in harness.secrets
    harness.reconcile(closed_pod(), still_open)
    harness.reconcile(guest)
    assert harness.reconciler.tokens.of(still_open) == harness.reconciler.tokens.of(guest) == ()
    assert not [name for name in harness.secrets if name.startswith("other/")]


@pytest.mark.parametrize(
    "change", [{"uid": "next"}, {"address": "10.0.0.9"}, {"running_since": None}, {"finished": True}]
)
def test_token_is_sent_to_a_terminating_pod_but_not_to_its_former_address(change: dict[str, Any]) -> None:
    harness, pod = KeyHarness(), closed_pod(terminating_or_finished=True)
    harness.reconcile(pod)
    assert harness.reconciler.tokens.of(pod)
    harness.reconcile(replace(pod, **change))
    assert not harness.reconciler.tokens.of(pod)


def test_token_survives_the_loss_of_the_master_key_if_the_ring_key_is_adopted() -> None:
    harness, pod = KeyHarness(), closed_pod()
    harness.reconcile(pod)
    before = harness.secrets.pop(SECRET)
    harness.secrets[MASTER] = keys.master_secret("n", "n", MasterKey("20990101000000", bytes(32)))
    KeyHarness(harness.api, adopt_keys="default").reconcile(pod)
    assert as_written(harness.secrets[SECRET]) == as_written(before)


def test_token_stays_known_when_its_ring_gets_a_key() -> None:
    harness, pod = KeyHarness(), closed_pod()
    harness.reconcile(closed_pod(**NO_KEY))
    harness.reconcile(pod)
    assert stored_token(harness, pod) in harness.reconciler.tokens.of(pod)


def test_standby_probes_a_ring_only_when_it_has_its_tokens(monkeypatch: pytest.MonkeyPatch) -> None:
    active, pod, rounds = KeyHarness(), closed_pod(has_leader_topology=True), []
    active.reconcile(pod)
    standby = KeyHarness(active.api)
    standby.leading, active.api.calls = False, []
    standby.watch(pod)
    monkeypatch.setattr(standby.rings.rounds.loop, "_run_round", lambda ring, *_, **__: rounds.append(ring))
    for unsynced, expected in ((["services"], []), ([], [RING])):
        monkeypatch.setattr(standby.controller, "unsynced_watches", unsynced.copy)
        standby.controller._stand_by(RING)
        standby.rings.rounds.loop._run_if_needed(RING)
        assert rounds == expected
    assert standby.reconciler.tokens.of(pod)[0] == stored_token(active, pod)
    assert set(active.api.calls) == {f"get secrets {MASTER}"}


def test_quiet_ring_costs_no_request_between_its_checks() -> None:
    harness, pod = KeyHarness(key_check=60), closed_pod()
    harness.reconcile(pod)
    harness.api.calls.clear()
    harness.reconcile(pod)
    assert not [call for call in harness.api.calls if "secrets" in call]


def test_full_quota_does_not_disturb_running_pods() -> None:
    harness, pod = KeyHarness(), closed_pod()
    harness.api.refusals[SECRET] = QUOTA
    harness.reconcile(pod)
    assert harness.reconciler.tokens.of(pod)
    assert not harness.warnings()


def test_refused_secret_is_reported_without_its_token() -> None:
    harness, pod = KeyHarness(), closed_pod(has_started=False)
    harness.reconcile(pod)
    quoted = f"{stored_token(harness, pod)} {harness.secrets.pop(SECRET)['data']['token']}"
    harness.api.refusals[f"create secrets {SECRET}"] = ApiError(403, "Forbidden", f"denied: {quoted}")
    error, event = harness.reconcile(pod).error, harness.service_events()[-1]
    assert event.reason == "GatewayTokenMissing"
    assert SECRET in event.note
    assert event.note.endswith("denied: … …")
    assert error.message == "denied: … …"
