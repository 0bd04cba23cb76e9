"""Test `serve --policy`. The file is read at startup and when it is replaced, and an invalid one never takes effect."""

import json
from base64 import b64decode
from pathlib import Path
from typing import Any

from testbed.controlplane.client import wait_for
from testbed.processes.server import WebhookServer, repeating
from testbed.samples.pods import a_pod, with_redis
from testbed.samples.reviews import encode_json, review
from tests.admission.policy.helpers import text_of
from tests.admission.policy.test_loaded import BAD, Mounted
from tests.admission.workloads import workload


def generation(name: str) -> str:
    """Return a policy that puts its name into every part of a response that it can affect."""
    return text_of(f"""
        - {{name: one-{name}, force: {{group: {name}}}, defaults: {{org: {name}}}}}
        - {{name: two-{name}, force: {{channel: {name}}}, require: [service]}}
        - {{name: three-{name}, action: warn, deny: {{topology: [standalone]}}, message: {name}}}
    """)


def generations_in(response: dict[str, Any], names: tuple[str, ...]) -> set[str]:
    """Return the names of the policies that have affected a response."""
    args = next(op["value"] for op in json.loads(b64decode(response["patch"])) if op["path"].endswith("/args"))
    texts = [*(arg for arg in args if arg.startswith(("--group", "--org", "--channel")))]
    texts.append("; ".join(response["warnings"]))
    texts.append(response["auditAnnotations"]["policy-rules"])
    assert len(texts) == 5, texts
    return {name for name in names for text in texts if name in text}


def test_every_effect_of_a_policy_is_in_the_response(tmp_path: Path) -> None:
    file = tmp_path / "policy.yaml"
    file.write_text(
        text_of("""
            - {name: forced, force: {group: forced}}
            - {name: warned, action: warn, deny: {channel: [unstable]}, message: Ask Ann.}
            - {name: audited, action: audit, deny: {org: [sword*]}}
            - {name: denied, match: {namespaces: [strict]}, require: [license]}
        """)
    )
    with WebhookServer(tmp_path, "--policy", str(file)) as server:
        reply = server.review(a_pod(with_redis(channel="unstable", org="swordfish")), namespace="shop")
        assert reply["allowed"]
        audit = reply["auditAnnotations"]
        workload = audit["policy-workload"]
        assert workload == "shop/Pod/p"
        problem = "habitat.sh/channel: policy rule warned: its value is not allowed"
        advice = "use any value except unstable; Ask Ann."
        assert reply["warnings"] == [f"{workload}: {problem}; {advice}"]
        long = server.review(a_pod(with_redis(channel="unstable")), namespace="a-namespace-with-a-long-name")
        assert long["warnings"] == [f"a-namespace-with-a-long-name/Pod/p: {text}" for text in (problem, advice)]
        assert audit["policy-rules"] == "forced,warned,audited"
        assert audit["policy-audit"].startswith(
            "habitat.sh/org: policy rule audited: its value is not allowed; use any value except sword*"
        )
        assert len(audit["policy"]) == 12

        refused = server.review(a_pod({"service": "redis"}), namespace="strict")
        assert not refused["allowed"]
        assert refused["status"]["code"] == 422
        assert "habitat.sh/license: policy rule denied: it is missing" in refused["status"]["message"]
        assert refused["auditAnnotations"]["reason"] == "PolicyDenied"

        unmet = [server.metric("policy_unmet_total", action=action) for action in ("enforce", "warn", "audit")]
        assert unmet == [1, 2, 1]
        line = server.wait_for_line("review", namespace="shop")
        assert line["rules"] == ["forced", "warned", "audited"]
        assert line["unmet"] == [["policy rule warned", "warn"], ["policy rule audited", "audit"]]
        assert "swordfish" not in str(server.lines())


def test_update_that_makes_a_rule_match_is_refused_and_recorded(tmp_path: Path) -> None:
    """The previous pod template is evaluated with the rules that matched it, not with those of the new one."""
    file = tmp_path / "policy.yaml"
    match = "match: {podSelector: {matchLabels: {tier: production}}}"
    file.write_text(text_of(f"- {{name: strict, {match}, require: [group]}}"))
    lab, production = workload(), workload()
    production["spec"]["template"]["metadata"]["labels"]["tier"] = "production"
    labeled = production | {"metadata": {"name": "web", "labels": {"more": "yes"}}}
    with WebhookServer(tmp_path, "--policy", str(file)) as server:

        def review_update(before: dict[str, Any], after: dict[str, Any]) -> dict[str, Any]:
            body = encode_json(review(after, operation="UPDATE", oldObject=before))
            reply: dict[str, Any] = server.post(body, path="/validate")[1]["response"]
            return reply

        refused = review_update(lab, production)
        assert not refused["allowed"]
        assert "policy rule strict: it is missing" in refused["status"]["message"]
        assert refused["auditAnnotations"]["policy-rules"] == "strict"
        line = server.wait_for_line("workload review")
        assert (line["rules"], line["unmet"]) == (["strict"], [["policy rule strict", "enforce"]])
        assert review_update(production, labeled)["allowed"]
        assert server.metric("policy_unmet_total", action="enforce") == 0, "the metric counts pods, not workloads"


def test_server_that_has_no_good_policy_yet_is_not_ready_and_decides_nothing(tmp_path: Path) -> None:
    file = tmp_path / "policy.yaml"
    file.write_text(BAD)
    with WebhookServer(tmp_path, "--policy", str(file)) as server:
        status, text = server.get("/readyz")
        assert status == 503
        assert f'[-] policy: {file}:4:15: a rule has no key "forse"' in text
        assert server.get("/livez")[0] == 200
        assert server.post(encode_json(review(a_pod(), namespace="shop")))[0] == 500
        assert (server.metric("policy_generation"), server.metric("policy_last_error")) == (0, 1)
        file.write_text(generation("alpha"))
        server.wait_ready()
        assert server.review(a_pod(), namespace="shop")["allowed"]
        assert (server.metric("policy_generation"), server.metric("policy_last_error")) == (1, 0)
        assert server.metric("policy_rules") == 3


def test_reload_under_load_mixes_no_generations_and_an_invalid_one_changes_nothing(tmp_path: Path) -> None:
    mounted, names, observed = Mounted(tmp_path), ("alpha", "bravo", "cecil"), list[set[str]]()
    mounted.show(generation("alpha"))

    def send_review() -> None:
        observed.append(generations_in(server.review(a_pod(), namespace="shop"), names))

    with (
        WebhookServer(tmp_path, "--policy", str(mounted.file)) as server,
        repeating(send_review, send_review) as wait_for_more_calls,
    ):
        for count, name in enumerate(names[1:], start=1):
            mounted.show(BAD)
            wait_for("the refusal", lambda n=count: server.metric("policy_loads_total", result="refused") == n)
            assert (server.metric("policy_last_error"), server.get("/readyz")[0]) == (1, 200)
            mounted.show(generation(name))
            wait_for("the reload", lambda n=count: server.metric("policy_generation") == n + 1)
            wait_for_more_calls()
        assert "did you mean force?" in server.wait_for_line("policy not loaded, the last good one stays")["message"]
    assert all(len(result) == 1 for result in observed)
    assert set().union(*observed) == set(names)
