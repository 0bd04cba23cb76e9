"""Test that a common mistake in an annotation gets its wrong part and a suggestion."""

import json
import re

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.admission.workloads import SERVICE, review_workload, workload
from webhook.inject.annotations.options import BY_NAME
from webhook.inject.annotations.suggestions import MAX_LENGTH, suggest_value
from webhook.inject.engine import inject

INVALID_VALUES = [
    ("bind", "postgresql.default", "lacks the name", "NAME:postgresql.default"),
    ("bind", "postgres:5432", "not an address", "NAME:service/postgres:5432"),
    ("bind", "db=service/postgres", 'not "="', "db:service/postgres"),
    ("bind", "db:postgresql", "as in postgresql.default", "db:service/postgresql"),
    ("bind", "db:service/postgres;cache:service/redis", 'not ";"', "db:service/postgres, cache:service/redis"),
    ("bind", "db:service/shop/postgres", "the namespace follows", "db:service/postgres.shop"),
    ("bind", "db:service/postgres@shop", 'not "@"', "db:service/postgres.shop"),
    ("bind", '["db:service/postgres"]', "brackets", "db:service/postgres"),
    ("bind", "- a:service/b\n- c:D.e\n", "dashes", "a:service/b, c:D.e"),
    ("bind", "--bind db:redis.default", "omit --bind", "db:redis.default"),
    ("bind", "backend:svc/api:http", 'not "svc/"', "backend:service/api:http"),
    ("bind", "backend:Service/api", 'not "Service/"', "backend:service/api"),
    ("bind", "backend:deployment/api", 'not "deployment/"', "backend:service/api"),
    ("bind", "backend:service/My_Api", "uppercase", "backend:service/my-api"),
    ("bind", "backend:service/api.shop.svc.cluster.local", '".svc.cluster.local"', "backend:service/api.shop"),
    ("bind", "backend:http://api.shop.svc:80", 'not "http://"', "backend:service/api.shop:80"),
    ("bind", "backend:api.shop.svc", 'without ".svc"', "backend:service/api.shop"),
    ("bind", "backend: service/api", 'a space beside ":"', "backend:service/api"),
    ("topology", "Leader", "standalone, leader", "leader"),
    ("topology", "leader-follower", "standalone, leader", "leader"),
    ("update-strategy", "at_once", "none, at-once", "at-once"),
    ("license", "true", "accept", "accept-no-persist"),
    ("inject", "enabled", '"true" or "false"', "true"),
    ("gateway-auth", "unmanaged", "managed, none", "none"),
    ("service", "acme/web", 'the origin "acme"', "web"),
    ("service", "redis.default", 'the group "default"', "redis"),
    ("service", "web\n", "white space", "web"),
    ("group", "web.blue@acme", 'the organization "acme"', "blue"),
    ("package", "core/redis:7.2.4", 'not ":"', "core/redis/7.2.4"),
    ("package", "registry.example.com/acme/web:1.2-20260101000000", "no registry", "acme/web/1.2/20260101000000"),
    ("package", "Core/redis:latest", "needs no tag", "core/redis"),
    ("package", "redis", "lacks the origin", "core/redis"),
    ("health-check-interval", "30s", 'the unit "s"', "30"),
    ("pre-stop-sleep", "2 min", 'the unit "min"', "120"),
    ("ready-port", "8080/TCP", '"/TCP"', "8080"),
    ("http-port", "0.0.0.0:9000", '"0.0.0.0:"', "9000"),
    ("config-secret", "secret/web-config", '"secret/"', "web-config"),
    ("ring", "My_Ring", '"_" is not allowed', "my-ring"),
    ("ring", "infra/shared", "the namespace follows", "shared.infra"),
    ("builder-url", "bldr.example.com", "scheme", "https://bldr.example.com"),
    ("peer", "tcp://bastion:9638", '"tcp://"', "bastion:9638"),
    ("event-meta", "team:a", 'not ":"', "team=a"),
    ("probes", "readinessProbe,Startup", '"probe"', "readiness,startup"),
]


def refusal(name: str, text: str) -> str:
    """Return why the webhook refuses a workload with this annotation, without the link."""
    response = json.loads(review_workload(workload(annotations=SERVICE | {f"habitat.sh/{name}": text})).body)
    [cause] = response["response"]["status"]["details"]["causes"]
    return cause["message"].rpartition(" (")[0]


@pytest.mark.parametrize(("name", "text", "wrong_part", "meant"), INVALID_VALUES)
def test_invalid_value_gets_its_wrong_part_and_a_suggestion(name: str, text: str, wrong_part: str, meant: str) -> None:
    assert re.search(rf'; .*{re.escape(wrong_part)}.*: did you mean "{re.escape(meant)}"\?$', refusal(name, text))


@pytest.mark.parametrize(
    ("text", "advice"),
    [("a = 1\nport: hunter2", 'not ":": write port = …'), ("password = hunter2", 'quotes: write password = "…"')],
)
def test_invalid_toml_is_explained_without_its_value(text: str, advice: str) -> None:
    message = refusal("config", text)
    assert message.endswith(advice)
    assert "hunter2" not in message


@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("topology", "cluster"),
        ("topology", "no-leader"),
        ("license", "false"),
        ("shutdown-timeout", "500ms"),
        ("pre-stop-sleep", "2h"),
        ("bind", "a=b.c " * MAX_LENGTH),
    ],
    ids=lambda text: text[:20],
)
def test_value_without_a_likely_meaning_gets_what_is_allowed(name: str, text: str) -> None:
    assert refusal(name, text).endswith(BY_NAME[name].kind.allowed)


def test_problem_that_tests_of_policies_match_has_no_suggestion() -> None:
    [problem] = inject(workload(annotations=SERVICE | {"habitat.sh/topology": "Leader"})["spec"]["template"]).problems
    assert str(problem) == 'habitat.sh/topology: "Leader" is not a valid value; allowed: standalone, leader'


@given(st.lists(st.sampled_from([*"aB1:/.=@;-_ \n'[\\²", "service", "svc", "s", "line 9"]), max_size=8).map("".join))
def test_suggestion_is_valid_and_printable(text: str) -> None:
    for option in BY_NAME.values():
        if error := option.kind.describe_problem(text):
            suggestion = suggest_value(option.kind, text, error)
            meant = re.search(r'^\S.*: did you mean "(.+)"\?$', suggestion)
            assert suggestion.isprintable()
            assert meant is None or not option.kind.describe_problem(meant[1])


@pytest.mark.parametrize(
    ("key", "correct"),
    [
        ("habitat.sh/binds", "habitat.sh/bind"),
        ("habitat.sh/configMap", "habitat.sh/config-map"),
        ("habitat.sh.topology", "habitat.sh/topology"),
        ("habitat.io/topology", "habitat.sh/topology"),
        ("habiat.sh/config-map", "habitat.sh/config-map"),
        ("Habitat/group", "habitat.sh/group"),
        ("default.habitat.sh/group", "habitat.sh/group"),
    ],
)
def test_misspelled_key_gets_a_suggestion(key: str, correct: str) -> None:
    [warning] = review_workload(workload(annotations=SERVICE | {key: "a"})).decision.warnings
    assert warning.startswith(f"{key} ")
    assert warning.endswith(f" {correct}?")


def test_key_of_another_project_gets_no_warning() -> None:
    keys = ("habitat.example.com/group", "example.com/service", "habitat.io/other", "checksum/habitat-config")
    assert review_workload(workload(annotations=SERVICE | dict.fromkeys(keys, "a"))).decision.warnings == ()


def test_label_in_place_of_the_annotation_gets_a_warning() -> None:
    manifest = workload(annotations={})
    manifest["spec"]["template"]["metadata"]["labels"] |= SERVICE
    expected = "the label habitat.sh/service has no effect: did you mean the annotation habitat.sh/service?"
    assert review_workload(manifest).decision.warnings == (expected, expected.replace("service", "license"))


@pytest.mark.parametrize(("bind", "count"), [("a:service.api", 1), ("a:b.c, d:svc.api", 1), ("a:services.api", 0)])
def test_bind_to_a_group_of_the_package_service_stays_valid_with_a_warning(bind: str, count: int) -> None:
    outcome = inject(
        workload(annotations=SERVICE | {"habitat.sh/bind": bind, "habitat.sh/ring": "a"})["spec"]["template"]
    )
    assert (outcome.problems, len(outcome.advice)) == ((), count)
