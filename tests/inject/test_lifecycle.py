"""The preStop hook that keeps a service running until its pod has left its Services."""

from __future__ import annotations

from typing import Any

import pytest

from testbed.samples.pods import a_pod, injected, patched, with_redis
from webhook.inject import uninject

OWN_HOOK = {"exec": {"command": ["drain"]}}


@pytest.mark.parametrize(
    ("annotations", "spec", "seconds"),
    [
        ({}, {}, 2),
        ({"topology": "leader"}, {}, 4),
        ({"topology": "leader", "leader_appointment": "none"}, {}, 2),
        ({"pre_stop_sleep": "15"}, {}, 15),
        ({"pre_stop_sleep": "0"}, {}, None),
        ({}, {"terminationGracePeriodSeconds": 10}, 1),
        ({}, {"terminationGracePeriodSeconds": 5}, None),
        ({}, {"terminationGracePeriodSeconds": 0}, None),
        ({}, {"restartPolicy": "Never"}, None),
    ],
)
def test_sleep_leaves_the_service_its_time_to_stop(
    annotations: dict[str, str], spec: dict[str, Any], seconds: int | None
) -> None:
    container, outcome = injected(a_pod(with_redis(**annotations), spec=spec))
    assert container.get("lifecycle") == (seconds and {"preStop": {"sleep": {"seconds": seconds}}})
    assert not any("pre-stop-sleep" in warning for warning in outcome.warnings)


def test_sleep_that_the_grace_period_cuts_short_gets_a_warning() -> None:
    container, outcome = injected(a_pod(with_redis(pre_stop_sleep="40")))
    assert container["lifecycle"]["preStop"]["sleep"]["seconds"] == 21
    assert outcome.warnings[0].endswith("set terminationGracePeriodSeconds to 49")


GRACE, SLEEP = "set terminationGracePeriodSeconds to 13", "let the container's preStop hook begin with `sleep 4`"


@pytest.mark.parametrize(
    ("annotations", "grace", "hook", "advice"),
    [
        ({}, 13, None, []),
        ({}, 12, None, [GRACE]),
        ({}, 0, None, [GRACE]),
        ({"stateless": "true"}, 10, None, []),
        ({"leader_appointment": "none"}, 10, OWN_HOOK, []),
        ({"pre_stop_sleep": "3"}, 30, None, ["set habitat.sh/pre-stop-sleep to 4"]),
        ({"pre_stop_sleep": "6"}, 10, None, ["set terminationGracePeriodSeconds to 15"]),
        ({}, 30, OWN_HOOK, [SLEEP]),
        ({}, 10, OWN_HOOK, [SLEEP, GRACE]),
        ({}, 30, {"httpGet": {"path": "/drain", "port": 80}}, [SLEEP]),
        ({}, 30, {"sleep": {"seconds": 3}}, [SLEEP]),
        ({}, 30, {"sleep": {"seconds": 4}}, []),
        ({}, 30, {"exec": {"command": ["/bin/sleep", "5"]}}, []),
        ({}, 30, {"exec": {"command": ["sh", "-c", "sleep 4 && drain"]}}, []),
    ],
)
def test_leader_without_time_for_its_handover_gets_a_warning(annotations, grace, hook, advice) -> None:
    hooks = {"preStop": hook} if hook else {}
    spec = {"terminationGracePeriodSeconds": grace}
    _, outcome = injected(a_pod(with_redis(topology="leader", **annotations), spec=spec, lifecycle=hooks))
    assert [warning.rpartition(": ")[2] for warning in outcome.warnings] == advice


def test_hooks_of_the_user_stay() -> None:
    assert injected(a_pod(lifecycle={"preStop": OWN_HOOK}))[0]["lifecycle"] == {"preStop": OWN_HOOK}
    assert injected(a_pod(lifecycle={"postStart": OWN_HOOK}))[0]["lifecycle"].keys() == {"postStart", "preStop"}


def test_hook_that_was_edited_after_the_injection_is_the_users() -> None:
    pod = patched(a_pod())
    pod["spec"]["containers"][0]["lifecycle"]["preStop"] = OWN_HOOK
    for result in (patched(pod), uninject(pod)):
        assert result["spec"]["containers"][0]["lifecycle"] == {"preStop": OWN_HOOK}
