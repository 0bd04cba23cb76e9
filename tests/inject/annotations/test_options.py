"""Valid and invalid values of every annotation, and the messages about them."""

import re

import pytest

from testbed.samples.pods import a_pod, problems, with_redis
from tests.support.annotation_sets import BAD
from webhook.common.findings.links import DOCS_URL
from webhook.inject.annotations.declaration import Option
from webhook.inject.annotations.kinds import BOOLEAN
from webhook.inject.annotations.options import REGISTRY
from webhook.inject.annotations.problems import MAX_PROBLEMS
from webhook.inject.engine import inject
from webhook.inject.workloads import workload_settings

MALFORMED = (" ", "\n", "a\nb", "\0", "-x", "--group=x", "a b", "💥", "x" * 5000, "../..", "$(HOME)", "a\tb")


@pytest.mark.parametrize("option", REGISTRY, ids=lambda o: o.name)
def test_example_is_valid_and_matches_the_schema(option: Option) -> None:
    option.kind.parse(option.example)
    pattern = option.kind.schema.get("pattern")
    assert pattern is None or re.search(pattern, option.example)
    assert option.example in option.kind.schema.get("enum", [option.example])
    assert option.doc
    assert option.kind is not BOOLEAN or option.scope == ("pod",), 'a policy needs kinds.choice("true", "false")'
    assert option.becomes
    assert option.kind.allowed


@pytest.mark.parametrize("option", REGISTRY, ids=lambda o: o.name)
def test_invalid_value_is_refused_in_one_short_line(option: Option) -> None:
    exempt = {"config": MALFORMED, "peer": ("a\nb", "a b", "a\tb")}.get(option.name, ())  # any TOML, or two valid peers
    for value in (*BAD[option.name], *(value for value in MALFORMED if value not in exempt)):
        reported = [p for p in problems(a_pod(with_redis() | {option.name: value})) if p.startswith(option.key + ":")]
        assert reported, value
        assert all(len(problem) < 600 and problem.isprintable() for problem in reported), (value, reported)
        assert option.kind.allowed in reported[0] or "set it to one of: app" in reported[0], value


def test_all_problems_are_reported_at_once_with_links() -> None:
    invalid = {o.name: "-" for o in REGISTRY if o.name not in ("config", "container", "inject")} | {"inject": "perhaps"}
    names = list(invalid)
    for start in range(0, len(names), MAX_PROBLEMS // 2):  # There are more options than a message has room for.
        part = {name: invalid[name] for name in names[start : start + MAX_PROBLEMS // 2]}
        message = inject(a_pod({"service": "web"} | part)).message()
        for name in part:
            assert f"habitat.sh/{name}:" in message
            assert f"{DOCS_URL}/reference/annotations.md#{name}" in message


def test_problems_of_a_workload_have_a_stable_order() -> None:
    _, reported = workload_settings({"habitat.sh/follow-window": "-", "habitat.sh/follow": "-"})
    assert [problem.where for problem in reported] == ["habitat.sh/follow", "habitat.sh/follow-window"]
