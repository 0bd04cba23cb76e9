"""Defaults of namespaces and policies yield to the pod's own settings (docs/reference/policy.md#who-wins)."""

import pytest

from testbed.samples.pods import a_pod, in_shop, injected, with_redis
from webhook.inject.annotations.context import InjectionContext, Layer, Rules
from webhook.inject.annotations.declaration import Option
from webhook.inject.annotations.options import BY_NAME, REGISTRY
from webhook.inject.annotations.problems import Problem
from webhook.inject.defaults import drop_conflicting
from webhook.inject.engine import inject
from webhook.inject.outcome import Outcome
from webhook.inject.reasons import Reason


@pytest.mark.parametrize(
    ("pod", "name", "value", "reason"),
    [
        ({"peer": "10.0.0.1"}, "ring-key", "managed", "managed keys are not available with discovery external"),
        ({"discovery": "none"}, "ring-key", "managed", "managed keys are not available with discovery none"),
        ({"discovery": "none"}, "topology", "leader", "a Supervisor with discovery none has no peers to elect"),
        ({"http-port": "7000"}, "gossip-port", "7000", "7000 is also the value of habitat.sh/http-port"),
        ({}, "discovery", "external", "external requires peers, and none are set"),
        ({}, "ring", "shared.infra", '"shared.infra" is a ring in namespace infra that is not shared'),
        ({}, "event-stream-url", "automate:4222", "it conflicts with the pod's own settings"),
    ],
)
def test_default_that_would_make_the_pod_fail_is_ignored_and_others_apply(
    pod: dict[str, str], name: str, value: str, reason: str
) -> None:
    defaults = {"channel": "stable", name: value, "org": "acme"}
    _, outcome = injected(a_pod(with_redis() | pod), in_shop(**defaults))
    assert outcome.spec is not None
    assert (outcome.spec.options.channel, outcome.spec.options.org) == ("stable", "acme")
    assert BY_NAME[name].field not in {
        field for field, source in outcome.spec.sources.items() if source == "namespace shop"
    }
    [warning] = outcome.warnings
    assert warning.startswith(f"the default {name} of namespace shop is ignored: {reason}")


def test_policy_default_takes_the_place_of_a_namespace_default_that_is_ignored() -> None:
    layers = (Layer("namespace shop", {"ring-key": "managed"}), Layer("policy rule a", {"ring-key": "infra-key"}))
    _, outcome = injected(a_pod(with_redis(peer="10.0.0.1")), InjectionContext(rules=Rules(defaults=layers)))
    assert outcome.spec is not None
    assert (outcome.spec.options.ring_key, outcome.spec.sources["ring_key"]) == ("infra-key", "policy rule a")


@pytest.mark.parametrize("option", [o for o in REGISTRY if o.name not in ("service", "inject")], ids=lambda o: o.name)
def test_empty_value_turns_every_weaker_default_off(option: Option) -> None:
    """Charts render unset values as empty strings."""
    strong, weak = (Layer(source, {option.name: option.example}) for source in ("namespace shop", "policy rule a"))
    plain, empty = a_pod(), a_pod(with_redis() | {option.name: ""})
    if option.name == "license":
        del plain["metadata"]["annotations"][option.key]
    for pod, layers in ((empty, (strong, weak)), (plain, (Layer("namespace shop", {option.name: ""}), weak))):
        _, outcome = injected(pod, InjectionContext(rules=Rules(defaults=layers)))
        assert outcome.spec is not None
        assert option.field not in outcome.spec.sources


def test_refusal_names_only_the_pods_own_problems() -> None:
    outcome = inject(a_pod(with_redis(discovery="none", group="a b")), in_shop(topology="leader"))
    assert [problem.where for problem in outcome.problems] == ["habitat.sh/group"]


def test_defaults_that_need_each_other_stay_together() -> None:
    events = {"url": "automate:4222", "application": "shop", "environment": "lab", "token_secret": "token"}
    defaults = {f"event_stream_{name}": value for name, value in events.items()}
    pod = a_pod(with_redis(discovery="none", http_port="7000"))
    _, outcome = injected(pod, in_shop(gossip_port="7000", **defaults, topology="leader"))
    assert outcome.spec is not None
    assert outcome.spec.options.event_stream_url == "automate:4222"


@pytest.mark.parametrize(
    ("size", "text", "max_attempts"),
    [(1000, "x", 12), (100_000, "x", 1), (1000, "x" * 10_000, 1)],
    ids=["small", "large pod", "long defaults"],
)
def test_search_for_conflicts_is_bounded(size: int, text: str, max_attempts: int) -> None:
    """Each attempt costs as much as an injection, and a tenant can choose how many defaults a namespace has."""
    attempts = []

    def attempt(layers: tuple[Layer, ...]) -> Outcome:
        attempts.append(layers)
        names = [name for layer in layers for name in layer.values]
        return Outcome(Reason.INVALID, [], problems=tuple(Problem(name, "it is wrong", "") for name in names))

    all_defaults = (Layer("namespace shop", dict.fromkeys(BY_NAME, text)),)
    assert drop_conflicting(attempt(all_defaults), all_defaults, size, attempt).problems == ()
    assert len(attempts) <= 1 + max_attempts
