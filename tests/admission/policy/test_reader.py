"""Invalid policies are refused with the line and column of every problem, in bounded time and memory."""

import re
from pathlib import Path

import pytest

from tests.admission.policy.helpers import HEADER, one_rule, policy, policy_errors, text_of
from webhook.admission.policy.grammar import MAX_RULES
from webhook.admission.policy.policy import Policy
from webhook.admission.policy.reader import MAX_BYTES, MAX_NODES, PolicyError
from webhook.admission.policy.shapes import MAX_FILE_PROBLEMS
from webhook.inject.annotations.globs import Glob


def selecting(expression: str) -> str:
    return one_rule(f"match: {{podSelector: {{matchExpressions: [{{key: a, {expression}}}]}}}}")


BY_SCHEMA = {
    "rules no list": (HEADER + "rules: none\n", '3:8: expected a list, got the string "none"'),
    "rule no map": (HEADER + "rules: [a]\n", '3:9: expected a rule, got the string "a"'),
    "force no map": (one_rule("force: stable"), "5:12: expected a map of options"),
    "value a list": (one_rule("force: {channel: [a]}"), "5:22: expected a single value; write a string or a number"),
    "name a number": (HEADER + "rules: [{name: 7}]\n", "3:16: expected a rule name, got the number 7"),
    "namespaces a text": (one_rule("match: {namespaces: shop}"), "5:25: expected a list"),
    "unknown key": (one_rule("forced: {channel: stable}"), '5:5: a rule has no key "forced"; did you mean force?'),
    "unknown top key": (HEADER + "rule: []\n", "did you mean rules?"),
    "unknown option": (one_rule("force: {chanel: stable}"), "did you mean channel?"),
    "unknown action": (one_rule("action: enforced"), "did you mean enforce?"),
    "unknown operator": (selecting("operator: in, values: [b]"), "In"),
    "other version": ("apiVersion: policy.habitat.sh/v2\nkind: Policy\nrules: []\n", "1:13: "),
    "other kind": ("apiVersion: policy.habitat.sh/v1\nkind: ConfigMap\nrules: []\n", "2:7: "),
    "no header": ("rules: []\n", "1:1: a policy needs the key apiVersion; write apiVersion: policy.habitat.sh/v1"),
    "no name": (HEADER + "rules: [{force: {channel: stable}}]\n", "3:9: a rule needs the key name"),
    "bad choice": (
        one_rule("force: {topology: star}"),
        '5:23: topology: "star" is not a valid value; allowed: standalone',
    ),
    "required option unknown": (one_rule("require: [licence]"), "did you mean license?"),
    "bad shared ring": (HEADER + "sharedRings: [shared]\nrules: []\n", "3:15: "),
    "bad sidecar": (HEADER + "sidecars: [Log]\nrules: []\n", "3:12: "),
    "size without a unit": (HEADER + "emptyDirSizeLimit: 100m\nrules: []\n", "a whole number with Mi"),
    "regular expression": (one_rule("match: {namespaces: ['^shop-.+$']}"), "* stands for any characters"),
    "name with a space": (HEADER + "rules: [{name: a b, inject: never}]\n", "is not a rule name"),
}
"""Problems that the JSON Schema also finds."""

INVALID = BY_SCHEMA | {
    # wrong types
    "value a boolean": (one_rule("force: {channel: yes}"), "5:22: the value is not a string; quote it"),
    "value empty": (one_rule("force:", "  channel:"), "6:"),
    "label a number": (one_rule("match: {podSelector: {matchLabels: {a: 1}}}"), "quote it"),
    "key no text": (HEADER + "rules: []\n7: 8\n", "4:1: expected a string as the key, got the number 7; quote it"),
    "key a list": (HEADER + "rules: []\n? [a]\n: 8\n", "expected a string as the key"),
    "match empty": (one_rule("match:"), "5:11: expected a match, got no value"),
    # unknown
    "option with prefix": (one_rule("force: {habitat.sh/channel: stable}"), "5:13: "),
    "option inject": (one_rule("force: {inject: true}"), "write inject: true or inject: never in the rule itself"),
    # values, by the kinds of the annotations
    "bad port": (one_rule("defaults: {http-port: 99999}"), "allowed: a whole number from 1 to 65535"),
    "bad in allow": (one_rule("allow: {ring: [Shop]}"), '5:20: ring: "Shop" is not the name of a ring'),
    "pattern of no value": (one_rule("allow: {topology: ['star*']}"), "matches none of its values"),
    "pattern of a number": (one_rule("deny: {http-port: ['80*']}"), "is a number"),
    "excluded word": (one_rule("deny: {channel: ['!stable']}"), '5:22: channel: "!stable"'),
    "range of a text": (one_rule("allow: {channel: {min: 1}}"), "expected a list"),
    "range backwards": (one_rule("allow: {http-port: {min: 9, max: 8}}"), "min 9 is greater than max 8"),
    "range of nothing": (one_rule("allow: {http-port: {}}"), "a range needs min, max or both"),
    # selectors
    "In without values": (selecting("operator: In"), "In needs values"),
    "Exists with values": (selecting("operator: Exists, values: [b]"), "Exists takes no values"),
    "bad label": (one_rule("match: {podSelector: {matchLabels: {'a b': c}}}"), "is not a label key"),
    "selector empty": (one_rule("match: {podSelector: {}}"), "the selector is empty"),
    # names
    "name twice": (text_of("- name: a\n- name: a"), '5:5: the rule "a" already exists on line 4'),
    "name twice after an error": (text_of("- x\n- name: a\n- name: a"), '6:5: the rule "a" already exists on line 5'),
    "sentence with a line break": (one_rule("inject: never", "message: >", "  Ask Ann."), "write >- before it"),
    # YAML
    "duplicate key": (one_rule("force: {channel: a, channel: b}"), '5:25: the key "channel" is already set on line 5'),
    "duplicate top key": (HEADER + "kind: Policy\nrules: []\n", '3:1: the key "kind" is already set on line 2'),
    "anchor": (one_rule("force: &x {channel: a}"), "5:12: anchors, aliases and tags are not allowed here"),
    "alias": (
        one_rule("force: &x {channel: a}", "defaults: *x"),
        "6:15: anchors, aliases and tags are not allowed here",
    ),
    "merge key": (one_rule("<<: {inject: never}"), "5:5: << is not allowed here"),
    "tag": (one_rule("force: !!python/object/apply:os.system [ls]"), "5:12: Kubernetes does not support the tag"),
    "exclamation mark unquoted": (
        one_rule("match: {namespaces: [!shop]}"),
        "5:31: did not find expected whitespace or line break; this is not YAML: indent with spaces, and quote",
    ),
    "exclamation mark unquoted in a block": (
        one_rule("match:", "  namespaces:", "    - !shop"),
        "7:11: Kubernetes does not support the tag !shop; quote it if it is a string",
    ),
    "star unquoted": (
        one_rule("match:", "  namespaces:", "    - *-prod"),
        "7:11: the alias *-prod has no anchor before it; quote it if it is a string",
    ),
    "no YAML": (HEADER + "rules: [\n", "3:8: the [ is not closed"),
    "a tab": (HEADER + "rules:\n\t- a\n", "4:1: "),
    "two documents": (HEADER + "rules: []\n---\n" + HEADER + "rules: []\n", "4:1: the file has 2 documents"),
    "empty": ("# nothing\n", "1:1: the file is empty"),
    "nothing": ("", "1:1: the file is empty; write a policy"),
    "not UTF-8": ((HEADER + "rules: []\n# ").encode() + b"\xff\n", "4:3: byte 0xFF is not UTF-8"),
    "a control character": (HEADER + "rules: []\n# \x07\n", "4:3: the character U+0007"),
}


@pytest.mark.parametrize(("content", "message"), INVALID.values(), ids=INVALID.keys())
def test_invalid_policy_is_refused_with_line_and_column(content: str | bytes, message: str) -> None:
    problems = policy_errors(content)
    assert any(message in problem for problem in problems), problems
    assert all(re.match(r"[1-9]\d*:[1-9]\d*: .+; .+", problem) for problem in problems), problems


def test_all_problems_are_reported_at_once_in_the_order_of_the_file() -> None:
    problems = policy_errors(
        one_rule("force: {topology: star}", "acton: warn", "require: [licence]", "deny: {http-port: [x]}")
    )
    assert [problem.split(":")[0] for problem in problems] == ["5", "6", "7", "8"]


def test_problems_beyond_the_limit_are_only_counted() -> None:
    rules = "".join(f"  - {{name: r{n}, oops: 1}}\n" for n in range(MAX_FILE_PROBLEMS + 7))
    with pytest.raises(PolicyError) as caught:
        Policy.from_bytes((HEADER + "rules:\n" + rules).encode(), "p.yaml")
    assert (len(caught.value.issues), caught.value.left_out) == (MAX_FILE_PROBLEMS, 7)
    assert str(caught.value).endswith("p.yaml: and 7 more errors")


OVERSIZED = {
    "laughs": "a: &a [x, x]\n"
    + "".join(f"{chr(98 + n)}: &{chr(98 + n)} [*{chr(97 + n)}, *{chr(97 + n)}]\n" for n in range(24)),
    "depth": HEADER + "rules: " + "[" * 100_000,
    "depth of maps": HEADER + "rules: " + "{a: " * 50_000,
    "many values": HEADER + "rules: [" + "a," * (MAX_NODES + 1) + "]\n",
    "many keys": HEADER + "".join(f"k{n}: 1\n" for n in range(20 * MAX_FILE_PROBLEMS)),
    "long text": HEADER + "rules: [{name: " + "a" * 900_000 + "}]\n",
    "long number": HEADER + "rules: [{name: a, allow: {http-port: {max: 4" + "0" * 900_000 + "}}}]\n",
    "long key": HEADER + "a" * 900_000 + ": 1\n",
}


@pytest.mark.parametrize("content", OVERSIZED.values(), ids=OVERSIZED.keys())
def test_oversized_input_is_refused_with_a_short_message(content: str) -> None:
    problems = policy_errors(content)
    assert problems
    assert max(map(len, problems)) < 1000


LOADS_WITH_A_WARNING = {
    "force: {shutdown-timeout: 010}": '5:31: YAML reads "010" as the number 8; write it in decimal, without',
    "allow: {shutdown-timeout: {max: 010}}": '5:37: YAML reads "010" as the number 8; write it in decimal, without',
    "allow: {channel: ['*', '!team-*']}": '5:28: channel: "!team-*" has no effect, because ! does not exclude here',
    "deny: {channel: ['!team-*']}": '5:22: channel: "!team-*" has no effect',
    "allow: {probes: ['readiness,startup']}": '5:22: probes: "readiness,startup" has no effect, because it is several',
    "deny: {bind: ['a:*, b:*']}": '5:19: bind: "a:*, b:*" has no effect',
}


@pytest.mark.parametrize(("line", "expected"), LOADS_WITH_A_WARNING.items())
def test_entry_without_effect_loads_with_a_warning_about_its_line(line: str, expected: str) -> None:
    """Otherwise new webhook pods would not become ready after an upgrade."""
    warnings = [str(problem) for problem in Policy.from_bytes(one_rule(line).encode()).warnings]
    assert any(expected in text for text in warnings), warnings


@pytest.mark.parametrize("size", [MAX_BYTES + 1, 10 * 1024 * 1024])
def test_file_larger_than_a_config_map_is_refused(tmp_path: Path, size: int) -> None:
    file = tmp_path / "policy.yaml"
    file.write_bytes(HEADER.encode() + b"#" * (size - len(HEADER)))
    with pytest.raises(PolicyError, match=f"larger than {MAX_BYTES} bytes"):
        Policy.load(file)


def test_policy_with_too_many_rules_is_refused_before_they_are_read() -> None:
    [problem] = policy_errors(HEADER + "rules:\n" + "- a\n" * (MAX_RULES + 1))
    assert f"the list has {MAX_RULES + 1} entries; allowed: at most {MAX_RULES}" in problem


def test_value_of_a_label_may_be_empty() -> None:
    match = "{matchLabels: {a: ''}, matchExpressions: [{key: b, operator: In, values: ['', c]}]}"
    [rule] = policy(f"- {{name: a, match: {{podSelector: {match}}}, inject: never}}").document.rules
    assert rule.match.pod_selector is not None
    assert rule.match.pod_selector.matches({"a": "", "b": ""})


def test_value_of_an_option_may_be_a_number_or_a_list() -> None:
    [rule] = policy("- {name: a, force: {http-port: 9700, probes: [readiness, startup]}}").document.rules
    assert rule.force == {"http-port": "9700", "probes": "readiness,startup"}


# patterns -------------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("pattern", "matching", "others"),
    [
        ("shop", ["shop"], ["shop2"]),
        ("*", [""], []),
        ("prod-*", ["prod-"], ["xprod-1"]),
        ("*-prod", ["a-prod"], []),
        ("a*b*c", ["a-b-c"], ["acb"]),
        ("ab*ba", [], ["aba"]),
        ("a**c", ["abc"], []),
        ("[a].c", [], ["a.c", "[a]bc"]),
    ],
)
def test_glob_has_only_the_star_as_a_special_character(pattern: str, matching: list[str], others: list[str]) -> None:
    assert [text for text in (*matching, *others) if Glob.parse(pattern).matches(text)] == matching


def test_pattern_that_blows_up_a_backtracking_matcher_is_matched_at_once() -> None:
    """A matcher that tries every way would take 2**300 steps here, and the test would never end."""
    assert not Glob.parse("*a" * 300 + "*b").matches("a" * 100_000)
    assert Glob.parse("*a" * 300).matches("a" * 100_000)
