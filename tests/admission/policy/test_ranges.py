"""Every option whose value is a whole number takes a range."""

import json

import pytest

from testbed.samples.pods import a_pod, with_redis
from webhook.admission.policy.policy import Policy
from webhook.diagnosis.explain.installation_context import InstallationContext
from webhook.inject.annotations.context import EngineSettings
from webhook.inject.annotations.options import BY_NAME, REGISTRY
from webhook.inject.engine import inject


def is_refused(name, value, allowed):
    rule = {"name": "limit", "allow": {name: allowed}}
    text = json.dumps({"apiVersion": "policy.habitat.sh/v1", "kind": "Policy", "rules": [rule]})
    installation = InstallationContext(EngineSettings(), Policy.from_bytes(text.encode(), "policy"))
    pod = a_pod(with_redis(**{name: value}))
    return bool(inject(pod, installation.injection_context("shop", None, pod)).problems)


@pytest.mark.parametrize("name", [option.name for option in REGISTRY if "whole number" in option.kind.allowed])
def test_range_limits_a_whole_number(name):
    value = BY_NAME[name].example
    assert [is_refused(name, value, {"max": int(value) - less}) for less in (0, 1)] == [False, True]


@pytest.mark.parametrize("name", ["restart-delay", "pre-stop-sleep"])
def test_number_that_can_be_zero_takes_a_range_and_still_takes_patterns(name):
    assert [is_refused(name, "0", allowed) for allowed in ({"max": 0}, {"min": 1}, ["1*"])] == [False, True, True]
