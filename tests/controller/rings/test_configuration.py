"""Test how the controller passes on a changed configuration: in waves, or by starting a rollout."""

from dataclasses import replace

import pytest

from testbed.rings.model.pods import RING, numbered_pod
from testbed.samples.ring_pods import with_fields
from tests.controller.rings.harness import Harness
from webhook.common.kube.client import ApiError
from webhook.common.objects.owners import ARGO_HASH
from webhook.controller.configuration.rollouts import DEBOUNCE_SECONDS
from webhook.controller.configuration.sources import ObjectVersion
from webhook.rings.configuration.sources import generation
from webhook.rings.core import service
from webhook.rings.core.pods import Owner
from webhook.rings.observation.reconfiguration import Outcome
from webhook.rings.observation.supervisors import LiveSupervisor
from webhook.rings.reporting import service_state

REFUSAL = ApiError(403, "Forbidden", "a rule forbids this")


def write(harness, text, key="user.toml", **other_keys):
    """Store a version of the ConfigMap, and return its generation."""
    data = {key: text, **other_keys}
    source = {"metadata": {"name": "settings", "resourceVersion": str(data)}, "data": data}
    harness.api.objects["configmaps"]["shop/settings"] = source
    watched = {"shop/settings": ObjectVersion("shop", "settings", str(data))}
    harness.rings.configuration.sources.watched = {"ConfigMap": watched}
    return generation("ConfigMap", source)


def pod(number, version="old", **fields):
    return numbered_pod(number, has_peers_file=False, config_map="settings", config_generation=version, **fields)


def copying_pod(number, version, template="abc"):
    owner = Owner("apps/v1", "ReplicaSet", f"web-{template}", "u")
    member = pod(number, version, config_by_rollout=True, config_copied_at=1.0, owner=owner, template_hash=template)
    return replace(member, created=float(number))


def patched(harness):
    return [name for name, _ in harness.api.patches]


def notes(harness, reason):
    return [event.note for event in harness.events if event.reason == reason and event.regarding != "Service"]


@pytest.mark.parametrize("ring", [RING, None])
def test_waves_go_on_although_other_steps_fail(harness, clock, ring):
    harness.api.refusals["create"] = REFUSAL
    old, young = pod(2, ring=ring), pod(3, ring=ring)
    updated = with_fields(young, config_generation=write(harness, "a = 1"))
    steps = (0, young, 1), (1, updated, 1), (5, replace(updated, ready=False), 1), (1, updated, 1), (9, updated, 2)
    for seconds, member, waves in steps:
        clock.now += seconds
        harness.reconcile(old, member)
        assert patched(harness) == ["web-3", "web-2"][:waves]


def test_crash_that_a_supervisor_reports_stops_the_waves_with_one_event(harness, clock):
    updated = pod(3, write(harness, "a = 1"))
    harness.reconcile(pod(2), pod(3))
    for member, outcome in ((pod(3), Outcome.UP), (updated, Outcome.CRASHED), (updated, Outcome.CRASHED)):
        harness.rings.configuration.waves.observe(RING, [LiveSupervisor(member, "id", reconfiguration=outcome)])
        clock.now += 10
        harness.reconcile(pod(2), updated)
    assert patched(harness) == ["web-3"]
    [note] = notes(harness, "ConfigurationStalls")
    assert note.startswith("The service in web-3 has not stayed up since the ConfigMap settings changed.")


@pytest.mark.parametrize("member", [pod(2), copying_pod(2, "a" * 16)])
@pytest.mark.parametrize(
    ("content", "reason", "cause"),
    [
        (('a = "b',), "InvalidConfiguration", "is not valid TOML at line 1, column 7"),
        (("a = {b = 1,}",), "InvalidConfiguration", "at line 1, column 11, which Supervisor 1.6 cannot read"),
        (("a = 1", "renamed"), "ConfigurationMissing", "has no key user.toml"),
        ((), "ConfigurationMissing", "does not exist"),
    ],
)
def test_unusable_source_gets_one_event_and_reaches_no_pod(clock, member, content, reason, cause):
    harness = Harness(start_rollouts=True)
    state = {member.service_group: service_state.GroupSummary(supervisors=frozenset({1}))}
    harness.api.add_service(RING, {service.SERVICE_STATE: service_state.to_text(state)})
    if content:
        write(harness, *content)
    for _ in range(3):
        harness.reconcile(member)
        clock.now += 60
    [note] = notes(harness, reason)
    assert f"{cause}. Running pods keep what they have" in note
    assert patched(harness) == []


def settle(harness, clock, *pods):
    """Reconcile until a rollout is due, and return the checksums that were written meanwhile."""
    harness.api.patches.clear()
    for _ in range(3):
        harness.reconcile(*pods)
        clock.now += DEBOUNCE_SECONDS
    return [{last["path"].rpartition("/")[2]: last["value"]} for _, [*_, last] in harness.api.patches]


def test_rollout_starts_once_for_each_change_and_only_with_the_setting(clock):
    harness, disabled = Harness(start_rollouts=True), Harness()
    first = copying_pod(2, write(harness, "a = 1"))
    assert settle(harness, clock, first) == []
    write(disabled, "a = 2")
    assert settle(disabled, clock, first) == []
    second = copying_pod(3, write(harness, "a = 2"), "def")
    [checksum] = settle(harness, clock, first)
    assert (list(checksum), patched(harness)) == (["checksum~1habitat-config"], ["web"])
    assert notes(harness, "ConfigurationChanged") == ["Started a rollout for the ConfigMap settings."]
    assert settle(harness, clock, first, second) == []
    assert settle(harness, clock, first) == [], "another tool has removed the annotation, or undone the rollout"
    write(harness, "a = 1")
    assert settle(harness, clock, first, second) not in ([], [checksum]), "the revert replaces the new pod"
    write(harness, "a = 2")
    assert settle(harness, clock, first) == [checksum]


def test_pod_that_has_started_with_a_reverted_change_is_replaced(clock):
    harness = Harness(start_rollouts=True)
    first = copying_pod(2, write(harness, "a = 1"))
    second = copying_pod(3, write(harness, "a = 2"), "def")
    [checksum] = settle(harness, clock, first)
    broken = copying_pod(4, write(harness, "invalid"), "def")
    assert settle(harness, clock, second, broken) == []
    write(harness, "a = 2")
    assert settle(harness, clock, second, broken) not in ([], [checksum])


@pytest.mark.parametrize("text", ["k.a.b.c.d.e.f.g.h.i.j=1\n" * 4000, "#\n" * 300_000], ids=["many keys", "long"])
def test_file_that_is_too_large_to_check_still_reaches_its_pods(clock, text):
    harness = Harness(start_rollouts=True)
    copying = copying_pod(2, write(harness, "a = 1"))
    write(harness, text)
    assert len(settle(harness, clock, copying)) == 1
    harness.reconcile(copying, pod(3))
    assert patched(harness) == ["web", "web-3"]
    [note] = notes(harness, "ConfigurationNotChecked")
    assert "was not checked, because it" in note


def test_other_key_of_the_config_map_starts_no_rollout(clock):
    harness = Harness(start_rollouts=True)
    member = copying_pod(2, write(harness, "a = 1"))
    harness.reconcile(member)
    renewed = write(harness, "a = 1", other="b")
    for _ in range(3):
        harness.reconcile(member)
        clock.now += DEBOUNCE_SECONDS
    assert set(patched(harness)) == {member.name}
    assert renewed in str(harness.api.patches)


def test_event_says_that_a_workload_with_on_delete_replaces_no_pod(clock):
    harness = Harness(start_rollouts=True)
    first = copying_pod(2, write(harness, "a = 1"))
    write(harness, "a = 2")
    harness.api["deployments/web"] = {"metadata": {"uid": "1"}, "spec": {"updateStrategy": {"type": "OnDelete"}}}
    settle(harness, clock, first)
    assert notes(harness, "ConfigurationChanged")[0].endswith("so delete the pods one at a time.")


def test_argo_rollout_gets_one_event_instead_of_a_patch(clock):
    harness = Harness(start_rollouts=True)
    first = replace(copying_pod(2, write(harness, "a = 1")), template_label=ARGO_HASH)
    write(harness, "a = 2")
    assert settle(harness, clock, first) == settle(harness, clock, first) == []
    [note] = notes(harness, "RolloutNotStarted")
    assert "To use the ConfigMap settings, release a new revision of Rollout/web" in note


def test_rollout_that_another_tool_starts_is_enough(clock):
    harness = Harness(start_rollouts=True)
    first = copying_pod(2, write(harness, "a = 1"))
    second = copying_pod(3, write(harness, "a = 2"), "def")
    harness.reconcile(first)
    assert settle(harness, clock, first, second) == []


def test_refused_rollout_is_quoted_and_retried(clock):
    harness = Harness(start_rollouts=True)
    first = copying_pod(2, write(harness, "a = 1"))
    write(harness, "a = 2")
    harness.api.refusals["patch deployments"] = REFUSAL
    assert settle(harness, clock, first) == []
    assert notes(harness, "RolloutNotStarted")[0].endswith("a rule forbids this")
    harness.api.refusals.clear()
    assert len(settle(harness, clock, first)) == 1
