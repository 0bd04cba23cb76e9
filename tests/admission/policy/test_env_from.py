"""Rules about options that envFrom can set, whose variables are not known at admission."""

from typing import Any

import pytest

from testbed.samples.pods import a_pod, left_open, with_redis
from testbed.supervisor.startup import Image, Ready, World, predict_verdict
from testbed.supervisor.startup.expansion import environment
from tests.admission.policy.helpers import inject_with_rule, problems
from webhook.inject.patch import apply
from webhook.inject.reasons import Reason

FROM = {"envFrom": [{"configMapRef": {"name": "common"}}]}
PREFIXED = {"envFrom": [{"prefix": "APP_", "configMapRef": {"name": "common"}}]}


@pytest.mark.parametrize(
    ("rule", "hidden"),
    [
        ("allow: {builder-url: ['https://a']}", ["HAB_BLDR_URL", "HAB_DEPOT_URL"]),
        ("deny: {builder-url: ['https://a']}", ["HAB_BLDR_URL", "HAB_DEPOT_URL"]),
        ("allow: {builder-auth-secret: [a]}", ["HAB_AUTH_TOKEN"]),
        ("deny: {gateway-auth-secret: [a]}", ["HAB_SUP_GATEWAY_AUTH_TOKEN"]),
        ("deny: {config: ['*']}", ["HAB_REDIS"]),
        ("deny: {event-stream-token-secret: [a]}", []),
        ("allow: {channel: [stable]}", []),
        ("force: {builder-url: 'https://a'}", []),
        ("action: warn, allow: {builder-url: ['https://a']}", []),
    ],
)
def test_variable_of_env_from_does_not_bypass_a_rule(rule: str, hidden: list[str]) -> None:
    """An entry of env overrides envFrom, and these variables count as unset when they are empty."""
    pod = left_open(a_pod(**FROM))
    outcome = inject_with_rule(rule, pod)
    assert outcome.reason is Reason.INJECTED, problems(outcome)
    [container] = apply(pod, outcome.operations)["spec"]["containers"]
    assert [entry["name"] for entry in container["env"] if entry.keys() == {"name"}] == hidden
    assert any("its value from envFrom is ignored" in warning for warning in outcome.warnings) is bool(hidden)
    assert inject_with_rule(rule, apply(pod, outcome.operations)).reason is Reason.ALREADY_CURRENT


def test_kubelet_and_supervisor_take_a_hidden_variable_as_not_set() -> None:
    """This uses the model in testbed/supervisor."""
    rule = "deny: {builder-url: ['*'], gateway-auth-secret: ['*'], builder-auth-secret: ['*'], config: ['*']}"
    pod = left_open(a_pod(**FROM))
    after = apply(pod, inject_with_rule(rule, pod).operations)
    common = {"HAB_BLDR_URL": "https://b", "HAB_SUP_GATEWAY_AUTH_TOKEN": "t", "HAB_REDIS": "port = ", "OWN": "1"}
    world = World(config_maps={"common": common})
    known = environment(after["spec"]["containers"][0], after, world)
    assert {name: known[name] for name in common} == dict.fromkeys(common, "") | {"OWN": "1"}
    assert isinstance(predict_verdict(after, "app", Image(ident="core/redis"), world), Ready)


@pytest.mark.parametrize("container", [PREFIXED, {}])
def test_nothing_is_hidden_where_env_from_cannot_set_it(container: dict[str, Any]) -> None:
    pod = a_pod(**container)
    outcome = inject_with_rule("allow: {builder-url: ['https://a'], ring-key: [managed]}", pod)
    assert outcome.spec is not None
    assert outcome.spec.masked_variables == ()


@pytest.mark.parametrize(
    ("rule", "annotations", "variable"),
    [
        ("allow: {ring-key: [managed, none]}", {"license": "accept", "peer": "bastion"}, "HAB_RING_KEY"),
        ("deny: {license: [accept]}", {}, "HAB_LICENSE"),
    ],
)
def test_variable_that_cannot_be_empty_must_be_set_explicitly(
    rule: str, annotations: dict[str, str], variable: str
) -> None:
    pod = a_pod({"service": "redis"} | annotations, **FROM)
    [problem] = problems(inject_with_rule(rule, pod))
    assert f"rule a: envFrom may set {variable}, and its value is not known at admission; set habitat.sh/" in problem
    assert inject_with_rule(rule, a_pod({"service": "redis"} | annotations, **PREFIXED)).problems == ()


@pytest.mark.parametrize(
    ("rule", "annotations", "env"),
    [
        ("allow: {ring-key: [managed]}", {"ring-key": "managed"}, {}),
        ("allow: {ring-key: [managed]}", {"discovery": "none"}, {}),
        ("deny: {license: [accept]}", {}, {}),
        ("deny: {license: [accept]}", {"license": ""}, {"HAB_LICENSE": "accept-no-persist"}),
    ],
    ids=["the webhook sets it", "it has no effect", "the webhook sets the license", "the pod sets the license"],
)
def test_env_from_is_harmless_where_it_cannot_change_the_option(
    rule: str, annotations: dict[str, str], env: dict[str, str]
) -> None:
    non_empty = {name: value for name, value in (with_redis() | annotations).items() if value}
    pod = a_pod(non_empty, env=[{"name": name, "value": value} for name, value in env.items()], **FROM)
    assert not problems(inject_with_rule(rule, pod))
