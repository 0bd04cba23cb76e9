"""The preStop hook that keeps a service running until its pod has left its Services."""

from typing import Any

import pytest

from testbed.samples.pods import a_pod, injected, patched, with_redis
from tests.admission.policy.helpers import inject_with_rule
from tests.support.script_facts import hook_facts, launch_facts
from webhook.inject.engine import inject
from webhook.inject.patch import apply
from webhook.inject.uninject import uninject

OWN_HOOK = {"exec": {"command": ["drain"]}}


@pytest.mark.parametrize(
    ("annotations", "spec", "seconds"),
    [
        ({}, {}, 2),
        ({"topology": "leader", "probes": "none"}, {}, 4),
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
    assert hook_facts(patched(a_pod(with_redis(**annotations), spec=spec))).sleep_seconds == (seconds or 0)
    without_shell = a_pod(
        with_redis(**annotations, entrypoint="custom", gateway_auth="none"), spec=spec, command=["/a"]
    )
    container, outcome = injected(without_shell)
    assert container.get("lifecycle") == (seconds and {"preStop": {"sleep": {"seconds": seconds}}})
    assert not any("pre-stop-sleep" in warning for warning in outcome.warnings)


def test_sleep_that_the_grace_period_cuts_short_gets_a_warning() -> None:
    container, outcome = injected(a_pod(with_redis(pre_stop_sleep="40")))
    assert container["lifecycle"]["preStop"]["exec"]["command"][-1].startswith("sleep 21\n")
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
    assert [warning.rpartition(": ")[2] for warning in outcome.warnings if "s to stop" not in warning] == advice


def test_hooks_of_the_user_stay() -> None:
    assert injected(a_pod(lifecycle={"preStop": OWN_HOOK}))[0]["lifecycle"] == {"preStop": OWN_HOOK}
    assert injected(a_pod(lifecycle={"postStart": OWN_HOOK}))[0]["lifecycle"].keys() == {"postStart", "preStop"}


def test_hook_that_was_edited_after_the_injection_is_the_users() -> None:
    pod = patched(a_pod())
    pod["spec"]["containers"][0]["lifecycle"]["preStop"] = OWN_HOOK
    for result in (patched(pod), uninject(pod)):
        assert result["spec"]["containers"][0]["lifecycle"] == {"preStop": OWN_HOOK}


@pytest.mark.parametrize(
    ("grace", "field", "action"),
    [
        (30, "preStop", OWN_HOOK),
        (60, "preStop", {"sleep": {"seconds": 55}}),
        (30, "startupProbe", {"tcpSocket": {"port": 80}}),
        (30, "readinessProbe", OWN_HOOK),
    ],
)
def test_injected_action_gives_way_to_one_that_is_merged_into_it(grace: int, field: str, action: Any) -> None:
    def part_of(pod: dict[str, Any]) -> dict[str, Any]:
        return hook_of(pod) if field == "preStop" else pod["spec"]["containers"][0][field]

    pod = patched(with_grace(grace))
    part_of(pod).update(action)
    for result in (patched(pod), uninject(pod)):
        assert {key: value for key, value in part_of(result).items() if isinstance(value, dict)} == action
    assert inject(patched(pod)).operations == []


def with_grace(seconds: int | None, **annotations: str) -> dict[str, Any]:
    return a_pod(with_redis(**annotations), spec={"terminationGracePeriodSeconds": seconds})


def hook_of(pod: dict[str, Any]) -> dict[str, Any]:
    return pod["spec"]["containers"][0].get("lifecycle", {}).get("preStop", {})


@pytest.mark.parametrize(
    ("pod", "times"),
    [
        (with_grace(None), (2, 30)),
        (with_grace(5), (0, 5)),
        (with_grace(31), (2, 31)),
        (with_grace(2**40), (2, 2**32 - 1)),
        (with_grace(60, pre_stop_sleep="0"), (0, 60)),
        (with_grace(60, shutdown_timeout="20"), (2, 20)),
        (with_grace(None, shutdown_timeout="60", topology="leader"), (4, 30)),
        (with_grace(0, shutdown_timeout="5"), None),
        (a_pod(args=["--shutdown-timeout=20"]), (2, 20)),
    ],
)
def test_service_gets_the_grace_period_or_its_timeout(pod: dict[str, Any], times: tuple[int, int] | None) -> None:
    result = patched(pod)
    facts = hook_facts(result)
    assert ((facts.sleep_seconds, facts.stop_seconds) if facts.stop_seconds else None) == times
    assert (inject(pod).warnings, inject(result).operations, uninject(result)) == ((), [], pod)


@pytest.mark.parametrize(
    ("pod", "times"),
    [
        (with_grace(None, topology="leader"), (4, 17)),
        (with_grace(None, topology="leader", probes="none", shutdown_timeout="60"), (4, 17)),
        (with_grace(3600, topology="leader"), (4, 30)),
        (with_grace(30, topology="leader", pre_stop_sleep="10"), (10, 11)),
        (with_grace(13, topology="leader"), None),
        (with_grace(30, topology="leader", pre_stop_sleep="1"), None),
        (with_grace(30, topology="leader", leader_appointment="none"), None),
        (a_pod(with_redis(topology="leader"), args=["--http-disable"]), None),
        (with_grace(60), None),
    ],
)
def test_leader_may_wait_for_its_handover_as_long_as_its_service_still_gets_time_to_stop(pod, times) -> None:
    result = patched(pod)
    facts = hook_facts(result)
    assert ((facts.sleep_seconds, facts.handover_seconds) if facts.handover_seconds else None) == times
    assert (inject(result).operations, uninject(result)) == ([], pod)


def test_hook_follows_an_edited_grace_period() -> None:
    pod = patched(with_grace(30))
    for seconds in (60, 90, 30):
        pod["spec"]["terminationGracePeriodSeconds"] = seconds
        pod = patched(pod)
        assert hook_of(pod) == hook_of(patched(with_grace(seconds)))


LONG, LONG_GRACE = with_redis(shutdown_timeout="45"), {"terminationGracePeriodSeconds": 60}
SIDECAR = {"name": "redis", "image": "i", "restartPolicy": "Always"}
CUSTOM = with_redis(entrypoint="custom", gateway_auth="none")
OWN_LAUNCHER = {"name": "HAB_LAUNCH_BINARY", "value": "/launcher"}
UNLOAD = {"exec": {"command": ["sh", "-c", "hab svc unload core/redis"]}}


def with_own_hook(hook: Any, grace: int = 60, **annotations: str) -> dict[str, Any]:
    hook = {"exec": {"command": hook}} if isinstance(hook, list) else hook
    return a_pod(with_redis(**annotations), spec={"terminationGracePeriodSeconds": grace}, lifecycle={"preStop": hook})


@pytest.mark.parametrize(
    ("pod", "advice"),
    [
        (a_pod(LONG), "set terminationGracePeriodSeconds to 48"),
        (with_own_hook(["sleep", "25"], shutdown_timeout="45"), "set terminationGracePeriodSeconds to 71"),
        (a_pod(CUSTOM, spec=LONG_GRACE, command=["/start"]), "no shell"),
        (a_pod(CUSTOM | LONG, spec=LONG_GRACE, command=["/start"], lifecycle={"preStop": OWN_HOOK}), "[/init.sh]"),
        (a_pod(CUSTOM | LONG, spec=LONG_GRACE, command=["/start"], lifecycle={"preStop": UNLOAD}), None),
        (a_pod(LONG, spec=LONG_GRACE, env=[OWN_LAUNCHER], lifecycle={"preStop": OWN_HOOK}), "HAB_LAUNCH_BINARY"),
    ],
)
def test_service_that_does_not_get_its_time_gets_advice(pod: dict[str, Any], advice: str | None) -> None:
    assert [advice in text for text in inject(pod).advice] == ([True] if advice else [])


@pytest.mark.parametrize(
    ("pod", "seconds"),
    [
        (with_own_hook(["sleep", "5"], 30), 30),
        (with_own_hook({"sleep": {"seconds": 25}}), 60),
        (with_own_hook({"httpGet": {"port": 80}}, shutdown_timeout="20"), 20),
        (with_own_hook(UNLOAD), 60),
        (with_own_hook(["sleep", "25"], topology="leader", shutdown_timeout="60"), 60),
        (a_pod(with_redis(container="redis"), image="app", spec={"initContainers": [SIDECAR]}), 30),
        (with_own_hook(["true"], 0), 0),
        (with_grace(60, topology="leader"), 0),
    ],
)
def test_launch_script_stops_the_service_if_the_hook_cannot(pod: dict[str, Any], seconds: int) -> None:
    result = patched(pod)
    assert launch_facts(result).stop_seconds == seconds
    assert (inject(pod).advice, inject(result).operations, uninject(result)) == ((), [], pod)


@pytest.mark.parametrize("grace", [30, 60])
def test_rule_that_limits_the_timeout_refuses_no_pod_with_its_own_hook(grace: int) -> None:
    pod = with_own_hook(["sleep", "5"], grace)
    outcome = inject_with_rule("allow: {shutdown-timeout: {max: 8}}", pod)
    assert (outcome.problems, launch_facts(apply(pod, outcome.operations)).stop_seconds) == ((), 0)


@pytest.mark.parametrize(("action", "seconds"), [("enforce", 0), ("warn", 30)])
def test_rule_that_limits_the_timeout_refuses_no_pod_for_the_default(action, seconds):
    pod = a_pod()
    outcome = inject_with_rule(f"action: {action}, allow: {{shutdown-timeout: {{max: 8}}}}", pod)
    assert (outcome.problems, outcome.warnings) == ((), ())
    assert hook_facts(apply(pod, outcome.operations)).stop_seconds == seconds


def test_native_sidecar_keeps_its_service_for_the_other_containers() -> None:
    pod = patched(a_pod(with_redis(container="redis"), spec={"initContainers": [SIDECAR], **LONG_GRACE}))
    assert pod["spec"]["initContainers"][0]["lifecycle"] == {"preStop": {"sleep": {"seconds": 2}}}
