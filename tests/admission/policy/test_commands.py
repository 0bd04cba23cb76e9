"""`habitat-webhook policy check`, `explain` and `test`."""

import json
from pathlib import Path

import pytest

from testbed.processes.command_line import run
from tests.admission.policy.helpers import HEADER, one_rule, text_of


@pytest.fixture
def file(tmp_path: Path) -> Path:
    """Write a policy with RULES and a pod, and return the path of the policy."""
    (tmp_path / "pod.yaml").write_text(POD)
    (tmp_path / "p.yaml").write_text(text_of(RULES))
    return tmp_path / "p.yaml"


def test_check_reports_every_problem_and_exits_with_1(file: Path) -> None:
    file.write_text(one_rule("force: {topology: star}", "acton: warn"))
    result = run("policy", "check", file)
    assert result.exit_code == 1
    assert result.stdout.splitlines() == [
        f'{file}:5:23: error: topology: "star" is not a valid value; allowed: standalone, leader',
        f'{file}:6:5: error: a rule has no key "acton"; did you mean action?',
        f"{file}: invalid, 2 errors",
    ]


def test_check_reads_standard_input() -> None:
    assert run("policy", "check", "-", stdin=HEADER + "rules: []\n").stdout == "standard input: valid, 0 rules\n"
    assert run("policy", "check", "-", stdin=one_rule("forse: {}")).stdout.startswith(
        "standard input:5:5: error: a rule has"
    )


def test_check_warns_and_strict_makes_it_an_error(file: Path) -> None:
    file.write_text(text_of("- name: a"))
    assert "4:11: warning: policy rule a: it has no effect" in run("policy", "check", file).stdout
    assert run("policy", "check", file).exit_code == 0
    assert run("policy", "check", "--strict", file).exit_code == 1
    file.write_text(text_of("- {name: a, inject: true}"))
    strict = run("policy", "check", "--strict", file)
    assert (strict.exit_code, "needs policy.optIn" in strict.stdout) == (0, True), "this depends on the chart"
    assert run("policy", "check", file.with_name("none.yaml")).exit_code == 2


POD = """\
apiVersion: v1
kind: Pod
metadata: {name: redis, annotations: {habitat.sh/service: redis, habitat.sh/license: accept, habitat.sh/org: own}}
spec: {containers: [{name: redis, image: core/redis}]}
"""
SHOP = """\
apiVersion: v1
kind: Namespace
metadata: {name: shop, labels: {habitat.sh/injection: enabled}, annotations: {default.habitat.sh/group: ours}}
---
"""
RULES = """
    - {name: base, defaults: {channel: stable}, force: {group: forced}}
    - {name: elsewhere, match: {namespaces: [lab]}, force: {group: lab}}
    - {name: by-label, match: {namespaceSelector: {matchLabels: {tier: web}}}, require: [gateway-auth-secret]}
"""


def test_explain_shows_matching_rules_mismatches_and_sources_of_values(file: Path) -> None:
    result = run("policy", "explain", "-f", "-", "-n", "shop", "--policy", file, stdin=POD)
    assert result.exit_code == 0
    lines = [" ".join(line.split()) for line in result.stdout.splitlines()]
    assert lines[0] == (
        "Pod/redis in shop: Injected: The pod is configured for the Habitat Supervisor, which its image must contain."
    )
    for expected_line in (
        "base applies",
        "elsewhere does not apply: namespaces: lab does not match shop",
        "by-label does not apply: the namespace's labels are not known here",
        "group forced policy rule base",
        "channel stable policy rule base",
        "org own pod",
        "ring redis--forced--own built-in",
    ):
        assert expected_line in lines


def test_explain_exits_with_1_for_a_workload_that_is_refused_and_gives_json(file: Path) -> None:
    labels = "tier=web,habitat.sh/injection=enabled"
    options = ("-f", "-", "--policy", file, "--namespace-labels", labels, "-o", "json")
    result = run("policy", "explain", *options, stdin=POD)
    assert result.exit_code == 1
    [evaluation] = json.loads(result.stdout)
    assert (evaluation["decision"], evaluation["reason"]) == ("deny", "PolicyDenied")
    assert [rule["name"] for rule in evaluation["rules"] if rule["matched"]] == ["base", "by-label"]
    assert evaluation["problems"][0].startswith("habitat.sh/gateway-auth-secret: policy rule by-label: it is missing;")


def test_explain_knows_the_defaults_of_a_namespace_among_the_manifests(file: Path) -> None:
    file.write_text(text_of("- {name: a, require: [group]}"))
    result = run("policy", "explain", "-", "-n", "shop", "--policy", file, stdin=SHOP + POD)
    assert result.exit_code == 0, result.stdout
    assert "group ours namespace shop" in " ".join(result.stdout.split())


def test_explain_does_not_refuse_a_ring_that_the_installation_may_share(file: Path) -> None:
    result = run(
        "policy", "explain", "-", "--policy", file, stdin=POD.replace("habitat.sh/org: own", "habitat.sh/ring: a.b")
    )
    assert result.exit_code == 0
    assert (
        "RingMustBeShared: habitat.sh/ring: the webhook refuses a.b unless the Helm value rings.shared lists it"
        in result.stdout
    )


def test_explain_needs_a_policy_and_a_workload(file: Path) -> None:
    result = run("policy", "explain", "-", stdin=POD)
    assert (result.exit_code, "Missing option '--policy'" in result.stderr) == (2, True)
    result = run("policy", "explain", "--policy", file, file)
    assert (result.exit_code, result.stderr) == (2, f"Error: {file}: it has no workload to explain\n")


def test_inject_applies_a_policy(file: Path) -> None:
    assert "--group=forced" in run("inject", "-f", "-", "--policy", file, stdin=POD).stdout
    refused = run("inject", "-f", "-", "--policy", file, "--namespace-labels", "tier=web", stdin=POD)
    assert refused.stderr.startswith("Pod/redis: skipped: NamespaceNotEnabled")
    file.write_text(one_rule("forse: {}"))
    broken = run("inject", "-f", "-", "--policy", file, stdin=POD)
    assert broken.exit_code == 2
    assert 'p.yaml:5:5: a rule has no key "forse"; did you mean force?' in broken.stderr


def suite(expect: str) -> str:
    head = "apiVersion: policy.habitat.sh/v1\nkind: PolicyTest\npolicy: p.yaml\ncases:\n  - name: the case\n"
    return head + f"    namespace: shop\n    file: pod.yaml\n    expect: {expect}\n"


@pytest.mark.parametrize(
    ("expect", "expected"),
    [
        ("{decision: skip}", ["decision", "- skip", "+ inject"]),
        ("{reason: Invalid}", ["reason", "- Invalid", "+ Injected"]),
        ("{rules: [base, other]}", ["rules", "- base, other", "+ base"]),
        ("{values: {group: mine}}", ["values.group", "- mine", "+ forced (policy rule base)"]),
        ("{values: {binding-mode: strict}}", ["values.binding-mode", "- strict", "+ nothing (not set)"]),
        ("{problems: ['*ring*']}", ["problems", "- *ring*", "+ none"]),
        ("{warnings: []}", ["warnings", "- no such message", "+ policy rule by-label is not applied, because the"]),
    ],
)
@pytest.mark.usefixtures("file")
def test_failing_case_shows_the_difference(tmp_path: Path, expect: str, expected: list[str]) -> None:
    (tmp_path / "suite.yaml").write_text(suite(expect))
    result = run("policy", "test", tmp_path)
    assert result.exit_code == 1
    lines = [line.strip() for line in result.stdout.splitlines()]
    assert lines[0] == f"FAIL  the case  ({tmp_path}/suite.yaml:5)"
    start = lines.index(expected[0])
    assert all(line.startswith(text) for line, text in zip(lines[start : start + 3], expected, strict=True))
    assert lines[-1] == "0 passed, 1 failed"
    assert json.loads(run("policy", "test", "-o", "json", tmp_path).stdout)[0]["differences"][0]["what"] == expected[0]


@pytest.mark.parametrize(
    ("annotation", "patterns", "exit_code"),
    [
        ("habitat.sh/topology: leader", "[]", 0),
        ("habitat.sh/topology: leader", "['a leader needs*']", 0),
        ("habitat.sh/topology: standalone", "['a leader needs*']", 1),
        ("habitat.sh/topolgy: leader", "[]", 1),
        ("habitat.sh/shutdown-timeout: '60'", "[]", 0),
    ],
)
def test_case_may_expect_advice_but_does_not_have_to(
    file: Path, annotation: str, patterns: str, exit_code: int
) -> None:
    file.write_text(one_rule("defaults: {channel: stable}"))
    pod = POD.replace("habitat.sh/org: own", annotation).replace(
        "spec: {", "spec: {terminationGracePeriodSeconds: 10, "
    )
    file.with_name("pod.yaml").write_text(pod)
    file.with_name("suite.yaml").write_text(suite(f"{{warnings: {patterns}}}"))
    assert run("policy", "test", file.with_name("suite.yaml")).exit_code == exit_code


@pytest.mark.parametrize("labels", ["{}", "{team: ''}"])
@pytest.mark.usefixtures("file")
def test_case_can_have_a_namespace_without_labels_or_with_empty_ones(tmp_path: Path, labels: str) -> None:
    text = suite("{reason: NamespaceNotEnabled}") + f"    namespaceLabels: {labels}\n"
    (tmp_path / "suite.yaml").write_text(text, encoding="utf-16")  # as PowerShell saves it
    result = run("policy", "test", tmp_path)
    assert result.exit_code == 0, result.stderr


@pytest.mark.parametrize(
    ("content", "expected"),
    [
        (suite("{decison: skip}"), 'suite.yaml:8:14: a map of expectations has no key "decison"; did you mean'),
        (suite("{values: {chanel: x}}"), "did you mean channel?"),
        (suite("{}"), "nothing is expected"),
        (suite("{decision: skip}").replace("file: pod.yaml", "namespace: x"), 'the key "namespace" is already set'),
        (suite("{decision: skip}").replace("    file: pod.yaml\n", ""), "a case needs either workload or file"),
        (suite("{decision: skip}").replace("pod.yaml", "none.yaml"), "none.yaml: No such file"),
        (suite("{decision: skip}").replace("p.yaml", "none.yaml", 1), "none.yaml: No such file"),
        ("a: 1\n", "no test found"),
    ],
)
@pytest.mark.usefixtures("file")
def test_suite_that_cannot_be_run_exits_with_2(tmp_path: Path, content: str, expected: str) -> None:
    (tmp_path / "suite.yaml").write_text(content)
    result = run("policy", "test", tmp_path)
    assert result.exit_code == 2
    assert expected in result.stderr
