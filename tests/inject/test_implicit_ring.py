"""A pod that names no ring gets that of its service group, unless its namespace keeps the ring default."""

import json

import pytest
from hypothesis import given
from hypothesis import strategies as st

from testbed.processes import command_line
from testbed.samples.pods import a_pod, patched, variable, with_redis
from tests.admission.policy.helpers import policy
from webhook.common.names.rings import RING, Ring, own_ring_name
from webhook.inject.annotations.context import EngineSettings, InjectionContext
from webhook.inject.engine import inject
from webhook.rings.core import service
from webhook.rings.core.pod_parser import ring_pod

NAMES = st.from_regex(r"[abA1]([-_ab]{0,3}[ab])?|default|a{45,50}", fullmatch=True)
GROUPS = st.tuples(NAMES, NAMES, st.none() | NAMES)


def in_shop(*implicit: str) -> InjectionContext:
    return InjectionContext("shop", implicit_rings=frozenset(implicit))


def ring_of(pod, context) -> tuple[str, bool]:
    member = ring_pod(patched(pod, context))
    return member.ring_label, member.has_implicit_ring


@given(st.lists(GROUPS, unique=True, min_size=20))
def test_each_group_gets_a_valid_name_of_its_own(groups):
    names = {own_ring_name(*group) for group in groups}
    assert (len(names), "default" in names) == (len(groups), False)
    assert not any(RING.describe_problem(name) or "." in name for name in names)


@pytest.mark.parametrize(
    ("annotations", "implicit", "expected"),
    [
        ({}, [], ("redis", True)),
        ({"group": "cache", "discovery": "services"}, [], ("redis--cache", True)),
        ({}, ["default"], ("default", True)),
        ({}, ["default", "web"], ("default", True)),
        ({}, ["default", "redis"], ("redis", True)),
        ({"ring": "redis"}, ["default"], ("redis", False)),
        ({"ring": "default"}, [], ("default", False)),
        ({"bind": "a:redis.default, b:service/web"}, [], ("redis", True)),
        ({"bind": "a:web.default", "discovery": "dns"}, ["default"], ("default", True)),
        ({"bind": "a:web.default", "peer": "10.0.0.1"}, [], ("", False)),
    ],
)
def test_ring_follows_the_pod_and_then_its_namespace(annotations, implicit, expected):
    assert ring_of(a_pod(with_redis(**annotations)), in_shop(*implicit)) == expected


@pytest.mark.parametrize(
    ("pod", "advice"),
    [
        (a_pod(with_redis(bind="db:postgresql.main")), "add `habitat.sh/ring: postgresql--main` to share that ring"),
        (a_pod(with_redis(bind="a:b.default, c:d.default")), "`habitat.sh/ring: b` here and to the other groups"),
        (a_pod(args=["--bind=a:$(B).default"], env=[variable("B", "hunter2")]), "with the ring of that group"),
        (a_pod(with_redis(discovery="dns")), "name a ring that has pods with discovery managed"),
    ],
)
def test_pod_that_needs_other_members_is_refused_with_the_line_to_add(pod, advice):
    [problem] = inject(pod, in_shop()).problems
    assert (problem.where, advice in problem.allowed, "hunter2" in str(problem)) == ("habitat.sh/ring", True, False)


def test_pod_joins_a_ring_of_several_namespaces_only_if_it_names_that():
    context = InjectionContext(
        "shop", settings=EngineSettings(shared_rings=frozenset({"redis.shop:other", "redis.shop:shop"}))
    )
    assert "add `habitat.sh/ring: redis` to share its secrets" in inject(a_pod(), context).message()
    assert ring_of(a_pod(with_redis(ring="redis")), context) == ("redis", False)


def test_only_a_pod_that_names_no_ring_waits_while_the_rings_are_unknown():
    unknown = InjectionContext("shop", implicit_rings=None)
    assert "it is not known which rings namespace shop uses" in inject(a_pod(), unknown).message()
    assert ring_of(a_pod(with_redis(ring="a")), unknown) == ("a", False)


@pytest.mark.parametrize(("before", "now"), [(["default"], []), ([], ["default"])])
def test_pod_from_a_backup_stays_in_its_ring_but_another_copy_does_not(before, now):
    pod = patched(a_pod(), in_shop(*before))
    ring = ring_pod(pod).ring_label
    assert ring_of(pod, in_shop(*now))[0] != ring
    pod["metadata"]["labels"]["velero.io/restore-name"] = "r"
    assert ring_of(pod, in_shop(*now)) == (ring, True)


@pytest.mark.parametrize(
    ("rule", "expected"),
    [
        ("deny: {ring: [default]}", "redis"),
        ("allow: {ring: [default, 'team-*']}", None),
        ("deny: {ring: [redis]}", None),
        ("allow: {ring: [default]}, defaults: {ring: default}", "default"),
        ("allow: {ring: ['team-*']}", None),
        ("require: [ring]", None),
    ],
)
def test_rule_holds_for_the_ring_that_takes_effect(rule, expected):
    outcome = inject(a_pod(), policy(f"- {{name: a, {rule}}}").apply_to(in_shop(), a_pod()))
    assert (outcome.spec and outcome.spec.options.ring) == expected


@pytest.mark.parametrize(("in_input", "expected"), [("default", "default"), ("web", "redis"), ("", None)])
def test_inject_keeps_a_workload_from_a_cluster_in_its_ring(in_input, expected):
    metadata = {"name": "redis", "namespace": "shop", "uid": "1"}
    items = [{"apiVersion": "apps/v1", "kind": "Deployment", "metadata": metadata, "spec": {"template": a_pod()}}]
    items += [service.desired_service(Ring("shop", in_input))] if in_input else []
    result = command_line.inject(json.dumps({"apiVersion": "v1", "kind": "List", "items": items}), "-o", "json")
    if expected is None:
        assert (result.exit_code, "add the Service of the workload's ring" in result.stderr) == (1, True)
    else:
        template = json.loads(result.stdout)["items"][0]["spec"]["template"]
        assert template["metadata"]["labels"]["habitat.sh/ring"] == expected
