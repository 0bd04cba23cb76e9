"""The record of an injection comes from the pod, so it must not carry anything past a rule."""

from __future__ import annotations

import json
from typing import Any

import pytest

from tests.policy.making import decided
from tests.unit.making import a_pod, env, with_redis
from webhook.inject import Pod, apply

FROM = {"envFrom": [{"secretRef": {"name": "s", "optional": True}}]}
EVIL = {"name": "HAB_BLDR_URL", "value": "http://evil"}
MAYBE = {"secretKeyRef": {"name": "token", "key": "token", "optional": True}}
GOOD_URL = "- {name: a, allow: {builder-url: ['https://good']}}"
TOKEN = "- {name: a, require: [gateway-auth-secret]}"


def claiming(pod: Pod, *names: str) -> Pod:
    """Return the pod with a record that claims some of its variables, without checksums."""
    record = {"version": "1", "container": "app", "digest": "", "added": {"env": names}, "created": [], "sums": {}}
    pod["metadata"]["annotations"]["habitat.sh/injected"] = json.dumps(record)
    return pod


@pytest.mark.parametrize(
    ("rule", "annotations", "variable", "wanted"),
    [
        (GOOD_URL, {}, EVIL, None),
        (TOKEN, {"gateway_auth_secret": "token"}, {"name": "HAB_SUP_GATEWAY_AUTH_TOKEN", "valueFrom": MAYBE}, MAYBE),
    ],
    ids=["a value where the rule wants none", "a reference that may be missing"],
)
def test_claimed_variable_is_replaced_by_the_one_that_the_rule_has_seen(
    rule: str, annotations: dict[str, str], variable: dict[str, Any], wanted: dict[str, Any] | None
) -> None:
    pod = claiming(a_pod(with_redis(**annotations), env=[variable], **FROM), variable["name"])
    after = apply(pod, decided(rule, pod).operations)
    sure = wanted and {"secretKeyRef": {"name": "token", "key": "token"}}
    assert env(after["spec"]["containers"][0])[variable["name"]] == sure
    assert decided(rule, after).reason.code == "AlreadyCurrent"
