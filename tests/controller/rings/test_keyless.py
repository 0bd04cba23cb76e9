"""Test which rings run without a key, and the list of them that the webhook reads."""

import io
import threading
from typing import Any
from unittest.mock import Mock

import pytest

from testbed.controlplane.client import wait_for
from testbed.rings.model.pods import keyed_pod
from webhook.common.kube.errors import ApiError
from webhook.common.names.rings import Ring
from webhook.common.objects import applied_groups, implicit_rings, keyless
from webhook.common.runtime.log import Log
from webhook.controller.core.keyless import KeylessRings
from webhook.controller.healing.feature import Healing
from webhook.controller.metrics import ControllerMetrics
from webhook.rings.core import service
from webhook.rings.core.keys import runs_without_key
from webhook.rings.newcomers.applied import AppliedSummary
from webhook.rings.reporting.health import RingHealth
from webhook.rings.reporting.health_json import to_text

RING = Ring("infra", "shared")
NO_KEY: dict[str, Any] = {"key_secret": "", "key_present": False}
NEW: dict[str, Any] = {"has_started": False, "running_since": None}
TERMINATING = {"terminating_or_finished": True}
FINISHED = {"terminating_or_finished": True, "finished": True}
KEYED = service.with_annotation(service.desired_service(RING), service.KEY_REVISION, "shared.infra-20250101000000")

CASES: dict[str, tuple[list[dict[str, Any]], dict[str, Any] | None, bool]] = {
    "since 0.1.0": ([NO_KEY, NO_KEY], service.desired_service(RING), True),
    "without its Service": ([NO_KEY], None, True),
    "with new pods that wait for a key": ([NO_KEY, NEW], None, True),
    "replaced at once": ([NO_KEY | TERMINATING, NO_KEY | NEW], None, True),
    "whose last pod is being replaced": ([NO_KEY | TERMINATING], None, True),
    "not started": ([NO_KEY | NEW], None, True),
    "with a key": ([{}, {}], KEYED, False),
    "with a key, and one pod that has none": ([{}, NO_KEY], KEYED, False),
    "with a key, while its Service is recreated": ([{}, NO_KEY], None, False),
    "about to get its key": ([NEW, NO_KEY | NEW], None, False),
    "scaled to 0": ([], service.desired_service(RING), False),
    "of pods that have ended": ([NO_KEY | FINISHED], None, False),
    "of guests": ([NO_KEY | {"namespace": "shop"}], None, False),
    "of its owner, with a guest that has no key": ([{}, NO_KEY | {"namespace": "shop"}], None, False),
    "of pods that were not injected": ([NO_KEY | {"injected": False}], None, False),
}


@pytest.mark.parametrize("case", CASES)
def test_runs_without_key_only_if_new_pods_could_not_join(case: str) -> None:
    pods, ring_service, expected = CASES[case]
    assert runs_without_key(RING, [keyed_pod(**pod) for pod in pods], ring_service) == expected


def test_list_always_fits_into_a_config_map() -> None:
    rings = [f"{'r' * 50}.{number:063d}" for number in range(keyless.MAX_RINGS + 1)]
    groups = [applied_groups.entry(ring, group) for ring in rings for group in ("a.b", "c.d", "e.f", "g.h", "i.j")]
    assert len(groups) > applied_groups.MAX_GROUPS
    implicit = implicit_rings.data(Ring(f"{number:063}", "r" * 50) for number in range(2 * implicit_rings.MAX_RINGS))
    assert sum(map(len, (keyless.data(rings) | applied_groups.data(groups) | implicit).values())) < 1024 * 1024


@pytest.mark.parametrize("errors", [[], [ApiError(404, "NotFound", "no"), ApiError(500, "", "no")]])
def test_list_is_written_when_leadership_begins_and_when_it_changes(errors: list[ApiError]) -> None:
    """Even an empty list is written, because new webhook pods wait for it."""
    api, leading = Mock(), threading.Event()
    api.patch.side_effect = [*errors, {}, {}]
    output = io.BytesIO()
    keyless_rings = KeylessRings(api, "home", "keyless", check=60, allowed=leading.is_set, log=Log("info", output))

    def written() -> list[frozenset[str] | None]:
        return [keyless.read(call.args[1]) for call in api.patch.call_args_list[len(errors) :]]

    thread = threading.Thread(target=keyless_rings.run)
    thread.start()
    try:
        keyless_rings.put(RING, listed=True)
        leading.set()
        keyless_rings.reset([], [])
        wait_for("the list", lambda: written() == [frozenset()])
        keyless_rings.put(RING, listed=False)
        keyless_rings.put(RING, listed=True)
        wait_for("the list", lambda: written() == [frozenset(), {"shared.infra"}])
    finally:
        keyless_rings.stop()
        thread.join()
    assert api.patch.call_args.args[0] == "/api/v1/namespaces/home/configmaps/keyless"
    assert (b"upgrade the installation" in output.getvalue()) == bool(errors)


def test_new_controller_lists_the_groups_with_applied_values_before_its_first_round() -> None:
    health = RingHealth(3, applied=(AppliedSummary("web.default", True, 0),))
    stored = service.with_annotation(service.desired_service(RING), service.RING_STATE, to_text(health))
    core, api = Mock(), Mock()
    core.keyless = KeylessRings(api, "home", "keyless", check=60, allowed=lambda: True, log=Log("info", io.BytesIO()))
    core.reconciler.services.configure_mock(rings=lambda: [RING], cached=lambda _: stored)
    Healing(core, Mock(), ControllerMetrics()).on_lease_moved(is_active=True)
    thread = threading.Thread(target=core.keyless.run)
    thread.start()
    try:
        written = wait_for("the list", lambda: api.patch.call_args).args[1]
    finally:
        core.keyless.stop()
        thread.join()
    assert applied_groups.read(written) == {applied_groups.entry("shared.infra", "web.default")}
