"""Test that each write that the API server refuses gets an Event and is retried soon, until it succeeds."""

from dataclasses import replace

import pytest

from testbed.rings.model.pods import SHARED, keyed_pod, numbered_pod
from testbed.samples.ring_keys import read
from testbed.supervisor.running.clock import Clock
from tests.controller.rings.harness import Harness
from tests.controller.rings.test_key_reconciler import OWN, QUOTA, KeyHarness
from tests.controller.rings.test_tokens import closed_pod
from webhook.common.kube.errors import ApiError
from webhook.controller.refusals import RETRY_SECONDS
from webhook.rings.core.pods import RingPod

REFUSALS = {
    "quota": ApiError(403, "", "exceeded quota: a reason"),
    "policy": ApiError(422, "", "ValidatingAdmissionPolicy 'p' denied request: a reason", causes=("",)),
    "webhook": ApiError(400, "", 'admission webhook "w" denied the request: a reason'),
    "webhook that is down": ApiError(500, "", 'Internal error occurred: failed calling webhook "w": a reason'),
}


def on_owners(harness: Harness, action: str) -> list[tuple[str, str]]:
    """Return the type and the reason of the Events about a kind of write, without repetitions."""
    events = (event for event in harness.events if event.action == action and event.regarding != "Service")
    return list(dict.fromkeys((event.kind, event.reason) for event in events))


@pytest.mark.parametrize("by", REFUSALS)
@pytest.mark.parametrize(
    ("call", "action", "reason", "pods"),
    [
        ("create services", "WriteService", "WriteRefused", [numbered_pod(1)]),
        ("probe secrets", "CreateKey", "WriteRefused", [keyed_pod(running_since=None)]),
        ("probe secrets", "CreateToken", "GatewayTokenMissing", [closed_pod(has_started=False, lacks_reference=True)]),
        ("patch pods", "UpdatePod", "PodUpdateDenied", [numbered_pod(1), numbered_pod(2)]),
    ],
    ids=["Service", "key", "token", "peers"],
)
def test_refused_write_is_quoted_until_it_succeeds(
    clock: Clock, by: str, call: str, action: str, reason: str, pods: list[RingPod]
) -> None:
    harness = Harness()
    harness.api.refusals[call] = REFUSALS[by]
    for _ in range(20):  # The backoff would reach its maximum.
        requeue_after = harness.reconcile(*pods).requeue_after
        assert requeue_after <= RETRY_SECONDS
        clock.now += requeue_after
    assert on_owners(harness, action) == [("Warning", reason)]
    assert all(event.note.endswith(": a reason") for event in harness.events if event.action == action)
    harness.api.refusals.clear()
    clock.now += RETRY_SECONDS
    harness.reconcile(*pods)
    assert on_owners(harness, action) == [("Warning", reason), ("Normal", "RefusalEnded")]


@pytest.mark.parametrize("by", REFUSALS)
def test_ring_gets_its_key_while_its_service_is_refused(by: str) -> None:
    harness = KeyHarness()
    harness.api.refusals["create services"] = REFUSALS[by]
    harness.reconcile(keyed_pod())
    assert OWN in harness.secrets


def test_refusal_of_one_pod_outlasts_the_writes_to_the_others(harness: Harness, clock: Clock) -> None:
    pods = [numbered_pod(number) for number in range(1, 4)]
    harness.api.refusals["web-2"] = QUOTA
    harness.reconcile(*pods)
    assert on_owners(harness, "UpdatePod") == [("Warning", "PodUpdateDenied")]
    clock.now += 4 * RETRY_SECONDS
    harness.reconcile(pods[0])  # The refused pod is gone.
    assert on_owners(harness, "UpdatePod")[-1] == ("Normal", "RefusalEnded")


def test_refusal_without_harm_causes_no_warning(clock: Clock) -> None:
    first = KeyHarness()
    first.reconcile(keyed_pod(running_since=None))
    first.api.refusals["probe secrets"] = QUOTA
    running, pending = closed_pod("infra", SHARED), closed_pod("infra", SHARED, has_started=False)
    for pods in ([running], [pending], [running, replace(pending, lacks_reference=True)]):
        restarted = KeyHarness(first.api)
        result = restarted.reconcile(*pods)
        assert (result.error, result.requeue_after is not None) == (None, True)
        for action in ("CreateKey", "CreateToken"):
            assert on_owners(restarted, action) == [("Normal", "SecretNotVerified")]

    terminating = Harness()
    terminating.api.refusals["create services"] = replace(QUOTA, causes=("NamespaceTerminating",))
    terminating.reconcile(numbered_pod(1))
    empty = Harness(ring_linger=0)
    empty.api.add_service(SHARED)
    empty.api.refusals["delete services"] = QUOTA
    assert str(empty.reconcile(ring=SHARED).error).endswith(f"/services/{SHARED.service}: {QUOTA}")
    assert terminating.events == empty.events == []


def test_refusal_is_bounded_escaped_and_without_the_key() -> None:
    harness, pod = KeyHarness(), keyed_pod()
    harness.reconcile(pod)
    secret = harness.secrets.pop(OWN)
    quoted = f"{secret['data']['ring-key']} {read(secret).text.splitlines()[-1]}"
    harness.api.refusals["create secrets"] = ApiError(403, "Forbidden", f"\x1b[2J{quoted} {'x' * 100_000}")
    error, note = harness.reconcile(pod).error, harness.events[-1].note
    assert f"{OWN}: \\x1b[2J… … xxx" in note
    assert len(note) < 1100
    assert error.message.startswith("\x1b[2J… … x")
