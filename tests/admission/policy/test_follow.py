"""A policy limits the channels that workloads follow, at admission and on the command line."""

import json
from pathlib import Path
from typing import Any

import pytest

from testbed.processes.command_line import run
from testbed.samples.reviews import encode_json, review
from tests.admission.policy.helpers import one_rule, policy, policy_errors, text_of
from tests.admission.workloads import workload
from webhook.admission.request import parse_workload_review
from webhook.admission.workloads import validate_workload
from webhook.inject.annotations.context import InjectionContext

STABLE_ONLY = "allow: {follow: [stable]}"


def following(channel: str) -> dict[str, Any]:
    return workload(own={"habitat.sh/follow": channel} if channel else {})


def validate(rule: str, channel: str, before: str | None = None) -> dict[str, Any]:
    update = {} if before is None else {"operation": "UPDATE", "oldObject": following(before)}
    request = parse_workload_review(encode_json(review(following(channel), **update)))
    context = policy(f"- {{name: a, {rule}}}").apply_to(InjectionContext(namespace="shop"), request.pod)
    return json.loads(validate_workload(request, context).body)["response"]


@pytest.mark.parametrize(
    ("rule", "channel", "before", "allowed"),
    [
        (STABLE_ONLY, "stable", None, True),
        (STABLE_ONLY, "", None, True),
        (STABLE_ONLY, "unstable", None, False),
        (STABLE_ONLY, "unstable", "stable", False),
        (STABLE_ONLY, "unstable", "nightly", False),
        ("deny: {follow: ['un*']}", "unstable", None, False),
        ("deny: {follow: ['un*']}", "stable", None, True),
        (f"{STABLE_ONLY}, match: {{namespaces: [other]}}", "unstable", None, True),
    ],
)
def test_workload_is_refused_if_it_begins_to_follow_a_forbidden_channel(
    rule: str, channel: str, before: str | None, allowed: bool
) -> None:
    response = validate(rule, channel, before)
    assert response["allowed"] is allowed
    assert allowed or f'policy rule a: "{channel}" is not allowed' in response["status"]["message"]


def test_workload_that_already_followed_a_forbidden_channel_gets_a_warning() -> None:
    response = validate(STABLE_ONLY, "unstable", before="unstable")
    assert response["allowed"]
    assert "shop/Deployment/web: habitat.sh/follow: policy rule a does not allow this channel" in response["warnings"]


def test_rule_that_is_not_enforced_warns_or_audits() -> None:
    text = "habitat.sh/follow: policy rule a: its value is not allowed; allowed: stable"
    warned = validate(f"action: warn, {STABLE_ONLY}", "unstable")
    assert f"shop/Deployment/web: {text}" in warned["warnings"]
    assert warned["auditAnnotations"]["policy-workload"] == "shop/Deployment/web"
    assert validate(f"action: audit, {STABLE_ONLY}", "unstable")["auditAnnotations"]["policy-audit"] == text


@pytest.mark.parametrize("command", [("inject",), ("policy", "explain")])
def test_command_line_agrees_with_the_webhook(tmp_path: Path, command: tuple[str, ...]) -> None:
    (tmp_path / "policy.yaml").write_text(text_of(f"- {{name: a, {STABLE_ONLY}}}"))
    for channel, exit_code in (("stable", 0), ("unstable", 1)):
        result = run(*command, "-", "--policy", tmp_path / "policy.yaml", stdin=json.dumps(following(channel)))
        assert result.exit_code == exit_code
    assert 'habitat.sh/follow: policy rule a: "unstable" is not allowed; allowed: stable' in result.output


@pytest.mark.parametrize("line", ["force: {follow: stable}", "defaults: {follow: stable}", "require: [follow]"])
def test_policy_cannot_set_the_channel(line: str) -> None:
    [problem] = policy_errors(one_rule(line))
    assert "a policy can only limit it; use allow or deny" in problem
