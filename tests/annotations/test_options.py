"""Every annotation of the registry: good values, wrong values, and what the error says."""

from __future__ import annotations

import re

import pytest

from tests.unit.making import a_pod, problems, with_redis
from webhook.annotations.options import REGISTRY, Option
from webhook.annotations.situation import DOCS_URL
from webhook.inject import inject

NASTY = (" ", "\n", "a\nb", "\0", "-x", "--group=x", "a b", "💥", "x" * 5000, "../..", "$(HOME)", "a\tb")
FREE_TEXT = {"config"}
"""`config` is TOML: what is refused is what does not parse, tested below."""


@pytest.mark.parametrize("option", REGISTRY, ids=lambda o: o.name)
def test_example_is_valid_and_matches_the_schema(option: Option) -> None:
    option.kind.parse(option.example)
    pattern = option.kind.schema.get("pattern")
    assert pattern is None or re.search(pattern, option.example)
    assert option.example in option.kind.schema.get("enum", [option.example])
    assert option.doc
    assert option.becomes
    assert option.kind.allowed


TWO_GOOD_PEERS = [("peer", "a\nb"), ("peer", "a b"), ("peer", "a\tb")]


@pytest.mark.parametrize("option", [o for o in REGISTRY if o.name not in FREE_TEXT], ids=lambda o: o.name)
def test_nasty_value_is_refused_in_one_short_line(option: Option) -> None:
    for value in NASTY:
        if (option.name, value) not in TWO_GOOD_PEERS:
            said = problems(a_pod(with_redis() | {option.name: value}))
            mine = [p for p in said if p.startswith(option.key + ":")]
            assert mine, (value, said)
            assert all(len(p) < 600 and "\n" not in p and "\0" not in p for p in mine), (value, mine)
            assert option.kind.allowed in mine[0] or "set it to one of: app" in mine[0], value


def test_every_problem_is_said_at_once_each_with_its_link() -> None:
    wrong = {o.name: "-" for o in REGISTRY if o.name not in ("config", "container", "inject")} | {"inject": "perhaps"}
    message = inject(a_pod(wrong)).message()
    for name in wrong:
        assert f"habitat.sh/{name}:" in message
        assert f"{DOCS_URL}/annotations.md#{name}" in message


def test_toml_error_has_line_and_column() -> None:
    [said] = problems(a_pod(with_redis(config="a = 1\nb = [1,\nc = }")))
    assert "line 3" in said
    assert "column" in said
    [at_the_end] = problems(a_pod(with_redis(config="a = 1\nb =")))
    assert "line 2 column" in at_the_end


def test_config_may_be_a_json_object_but_no_other_json() -> None:
    assert inject(a_pod(with_redis(config='{"a": 1}'))).reason.code == "Injected"
    assert inject(a_pod(with_redis(config="[1, 2]"))).reason.code == "Invalid"


def test_config_is_taken_up_to_what_linux_takes_as_a_variable() -> None:
    """execve(2): a variable of 128 KiB or more, and no program starts."""
    taken = "a = '" + "x" * 130_000 + "'"
    assert inject(a_pod(with_redis(config=taken))).reason.code == "Injected"
    [said] = problems(a_pod(with_redis(config="a = '" + "x" * 200_000 + "'")))
    assert "Linux allows 131071 bytes" in said
    assert len(inject(a_pod(with_redis(config="a = '" + "x" * 200_000))).message()) < 1000


def test_many_unknown_annotations_make_few_warnings() -> None:
    outcome = inject(a_pod(with_redis() | {f"zz{i}": "x" for i in range(200)}))
    assert len(outcome.warnings) == 6
    assert "195 more" in outcome.warnings[-1]


def test_list_with_200_bad_entries_is_one_problem() -> None:
    [said] = problems(a_pod(with_redis(bind=",".join(f"bad{i}" for i in range(200)))))
    assert "and 197 more" in said


@pytest.mark.parametrize(
    ("annotations", "field"),
    [
        ({"config-secret": "a", "config-map": "b"}, "habitat.sh/config-map"),
        ({"data-claim": "a", "data-volume": "b"}, "habitat.sh/data-volume"),
        ({"package": "core/postgresql"}, "habitat.sh/service"),
        ({"peer": "10.0.0.1", "discovery": "managed"}, "habitat.sh/peer"),
        ({"peer": "10.0.0.1", "discovery": "none"}, "habitat.sh/peer"),
        ({"peer": "10.0.0.1", "discovery": "dns"}, "habitat.sh/peer"),
        ({"discovery": "external"}, "habitat.sh/discovery"),
        ({"http-port": "7000", "ctl-port": "7000"}, "habitat.sh/ctl-port"),
        ({"gossip-port": "9631"}, "habitat.sh/gossip-port"),
        ({"event-stream-url": "nats://a:4222"}, "habitat.sh/event-stream-application"),
        ({"bind": "db:a.b db:c.d"}, "habitat.sh/bind"),
    ],
)
def test_contradictions_are_problems(annotations: dict[str, str], field: str) -> None:
    assert any(p.startswith(field + ":") for p in problems(a_pod(with_redis() | annotations)))


@pytest.mark.parametrize(
    ("annotations", "field"),
    [
        (
            {
                "event-stream-url": "nats://a:4222",
                "event-stream-application": "my shop",
                "event-stream-environment": "production",
                "event-stream-token-secret": "token",
            },
            "habitat.sh/event-stream-application",
        ),
        ({"discovery": "external", "peer": "[::1]:9638"}, "habitat.sh/peer"),
    ],
)
def test_invalid_value_is_not_also_reported_as_missing(annotations: dict[str, str], field: str) -> None:
    [said] = problems(a_pod(with_redis() | annotations))
    assert said.startswith(field + ":")


def test_config_of_a_package_whose_variable_is_the_supervisors_own() -> None:
    said = problems(a_pod({"service": "license", "license": "accept", "config": "a = 1"}))
    assert any("HAB_LICENSE, which the Supervisor uses itself" in p for p in said)
