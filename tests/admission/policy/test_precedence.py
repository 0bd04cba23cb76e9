"""The precedence of each pair of sources, as in the table of docs/reference/policy.md."""

import itertools
import json
from itertools import combinations
from typing import Any

import pytest

from testbed.samples.pods import a_pod, with_redis
from tests.admission.policy.helpers import policy
from webhook.cli.commands.policy.reference import REFUSED, Level
from webhook.inject.annotations.context import InjectionContext, Layer
from webhook.inject.engine import inject
from webhook.inject.outcome import Outcome
from webhook.inject.reasons import Reason

VALUES = {
    "group": {level: level.name.lower() for level in Level} | {Level.BUILT_IN: "default"},
    "http-port": {level: str(9700 + n) for n, level in enumerate(Level)} | {Level.BUILT_IN: "9631"},
}
IN_CONTAINER: dict[str, dict[str, Any]] = {
    "group": {"args": ["--group=container"]},
    "http-port": {"env": [{"name": "HAB_LISTEN_HTTP", "value": "0.0.0.0:9701"}]},
}


def outcome_of(by_level: dict[Level, dict[str, str]], **container: Any) -> Outcome:
    """Inject a pod for which each level sets these options."""
    rules = "- name: idle\n  require: [service]\n"
    for level, key in ((Level.FORCE, "force"), (Level.DEFAULT, "defaults")):
        if level in by_level:
            rules += f"- name: {key}\n  {key}: {json.dumps(by_level[level])}\n"
    volumes = [{"name": "data", "emptyDir": {}}]
    pod = a_pod(with_redis(**by_level.get(Level.POD, {})), spec={"volumes": volumes}, **container)
    combined = (
        policy(rules).rules(pod, "shop", {}).with_defaults(Layer("namespace shop", by_level.get(Level.NAMESPACE, {})))
    )
    return inject(pod, InjectionContext(namespace="shop", rules=combined))


@pytest.mark.parametrize("option", VALUES)
@pytest.mark.parametrize(("stronger", "weaker"), list(combinations(Level, 2)), ids=lambda level: level.title)
def test_stronger_of_two_wins(stronger: Level, weaker: Level, option: str) -> None:
    values = VALUES[option]
    by_level = {level: {option: values[level]} for level in (stronger, weaker)}
    outcome = outcome_of(by_level, **(IN_CONTAINER[option] if Level.CONTAINER in by_level else {}))
    if (stronger, weaker) == REFUSED:
        [problem] = outcome.problems
        assert outcome.reason is Reason.POLICY_DENIED
        assert f'{option} has another value here, but policy rule force forces "{values[Level.FORCE]}"' in problem.what
        return
    assert outcome.spec is not None
    assert str(getattr(outcome.spec.options, option.replace("-", "_"))) == values[stronger]


PAIRS = [("config-secret", "config-map"), ("data-claim", "data-volume"), ("peer", "discovery")]
LAYERS = [Level.FORCE, Level.POD, Level.NAMESPACE, Level.DEFAULT]
ALTERNATIVES = {"peer": "10.0.0.1", "discovery": "services", "data-volume": "data"}


@pytest.mark.parametrize(("option", "other"), [*PAIRS, *(pair[::-1] for pair in PAIRS)])
@pytest.mark.parametrize(("stronger", "weaker"), list(itertools.combinations(LAYERS, 2)), ids=lambda level: level.title)
def test_stronger_of_two_that_exclude_each_other_takes_the_place_of_both(
    stronger: Level, weaker: Level, option: str, other: str
) -> None:
    by_level = {stronger: {option: ALTERNATIVES.get(option, "a")}, weaker: {other: ALTERNATIVES.get(other, "b")}}
    outcome = outcome_of(by_level)
    assert outcome.spec is not None, outcome.problems
    options, name = outcome.spec.options, option.replace("-", "_")
    assert getattr(options, name) in (by_level[stronger][option], (by_level[stronger][option],))
    expected = {"discovery": "external", "peer": ()}.get(other)
    assert getattr(options, other.replace("-", "_")) == expected
