"""Test the findings about configuration that is unusable, breaks new pods, or has not reached running ones."""

from dataclasses import replace

import pytest

from testbed.samples.ring_pods import a_ring_pod, with_fields
from webhook.common.objects.owners import ARGO_HASH, DEPLOYMENT_HASH
from webhook.diagnosis.status.configuration import configuration_findings
from webhook.diagnosis.status.services import Evidence
from webhook.diagnosis.status.update_strategy import UpdateStrategy
from webhook.inject.annotations.toml_syntax import check_user_toml
from webhook.rings.configuration.sources import Source, SourceVersion
from webhook.rings.core.pods import LEADS, Owner
from webhook.rings.reporting.health import NameSample
from webhook.rings.reporting.service_state import CrashingPods, GroupSummary

OLD, NEW = "a" * 16, "b" * 16
CURRENT = SourceVersion(NEW, 100.0, toml_digest=b"toml")
ROLLING, ON_DELETE, PARTITIONED = {}, {"type": "OnDelete"}, {"rollingUpdate": {"partition": 1}}


def pod(name, generation, mode="rollout", kind="ReplicaSet", template="1", **fields):
    owner = Owner("apps/v1", kind, f"web-{template}" if kind == "ReplicaSet" else "web", "u")
    fields = {"running_since": 1.0, "created": float(template), "config_copied_at": 0.0} | fields
    fields.setdefault("template_label", DEPLOYMENT_HASH)
    member = a_ring_pod(name, config_map="web", config_update=mode, generation=generation)
    return with_fields(member, owner=owner, template_hash=template, **fields)


def findings(*pods, version=CURRENT, crashing=(), supervisors=(), strategy=None):
    read = None if strategy is None else UpdateStrategy.read({"spec": {"updateStrategy": strategy}})
    evidence = Evidence(
        now=200.0,
        config_versions={Source("ConfigMap", "shop", "web"): version},
        update_strategies={pods[0].workload: read} if read else {},
    )
    loop = CrashingPods(NameSample(len(crashing), tuple(crashing)), "run", 3)
    state = {pods[0].service_group: GroupSummary(crashing=loop, supervisors=frozenset(supervisors))}
    return list(configuration_findings(pods, evidence, state, lambda member: member.name))


def with_content(content):
    return replace(CURRENT, toml_problem=check_user_toml(content))


@pytest.mark.parametrize("mode", ["live", "rollout"])
@pytest.mark.parametrize(
    ("version", "code", "cause"),
    [
        (with_content(b"a"), "InvalidConfiguration", "is not valid TOML at line 1, column 2"),
        (replace(CURRENT, toml_digest=b""), "ConfigurationMissing", "has no key user.toml"),
        (None, "ConfigurationMissing", "does not exist"),
    ],
)
def test_source_with_which_no_pod_starts_is_the_only_finding(mode, version, code, cause):
    [finding] = findings(pod("a", OLD, mode), version=version)
    assert finding.kind.code == code
    assert f"the ConfigMap shop/web {cause}. Running pods keep what they have, but no new pod" in finding.message


@pytest.mark.parametrize(("mode", "effect"), [("live", "get the package's defaults"), ("rollout", "no new pod can")])
def test_wrong_encoding_is_reported_with_its_effect(mode, effect):
    [finding] = findings(pod("a", OLD, mode), version=with_content(b"# caf\xe9"))
    assert effect in finding.message


@pytest.mark.parametrize(
    ("supervisors", "codes"),
    [
        ([1], ["InvalidConfiguration"]),
        ([2], []),
        ([1, 2], ["ConfigurationNeedsSupervisor2"]),
        ([], ["ConfigurationNeedsSupervisor2"]),
    ],
)
def test_toml_1_1_is_judged_by_the_supervisors_that_read_it(supervisors, codes):
    found = findings(pod("a", NEW), version=with_content(b"a = {b = 1,}"), supervisors=supervisors)
    assert [finding.kind.code for finding in found] == codes


def test_source_is_not_missed_by_an_older_template_or_a_new_workload():
    assert findings(pod("a", OLD), pod("b", None, template="2", config_map="other"), version=None) == []
    assert findings(pod("a", None, has_started=False), version=None) == []


@pytest.mark.parametrize(
    ("member", "strategy", "command"),
    [
        (pod("a", OLD), None, "rollout restart deployment/web"),
        (pod("a", OLD, kind="StatefulSet"), ROLLING, "rollout restart statefulset/web"),
        (pod("a", OLD, kind="StatefulSet", ready=False), ROLLING, "delete pod a"),
        (pod("a", OLD, kind="StatefulSet"), PARTITIONED, "delete pod a"),
        (pod("a", OLD, kind="StatefulSet"), None, "delete pod a"),
        (pod("a", OLD, kind="DaemonSet"), ON_DELETE, "delete pod a"),
        (pod("a", OLD, kind="Job"), None, "delete pod a"),
    ],
)
def test_outdated_pods_are_named_with_the_command_that_renews_them(member, strategy, command):
    [finding] = findings(member, strategy=strategy)
    assert finding.message == "a: started before the last change of the ConfigMap web"
    assert finding.advice.endswith(f"kubectl -n shop {command}")


@pytest.mark.parametrize(
    ("strategy", "command"), [(ON_DELETE, "delete pod b"), (ROLLING, "rollout status statefulset/web")]
)
def test_outdated_pods_stay_named_after_one_is_replaced_and_the_leader_goes_last(strategy, command):
    leader, follower = pod("a", OLD, kind="StatefulSet", leader_label=LEADS), pod("b", OLD, kind="StatefulSet")
    [finding] = findings(leader, follower, pod("c", NEW, kind="StatefulSet", template="2"), strategy=strategy)
    assert finding.pods == ("shop/a", "shop/b")
    assert finding.advice.endswith(f"kubectl -n shop {command}")


@pytest.mark.parametrize("mode", ["live", "rollout"])
def test_change_is_blamed_only_if_pods_fail_with_it_beside_pods_without_it(mode):
    old, new = pod("a", OLD, mode), pod("b", NEW, mode, template="2")
    for found in (
        findings(old, new),
        findings(new, crashing=["b"]),
        findings(with_fields(old, ready=False), new, crashing=["b"]),
        findings(old, with_fields(new, ready=False, running_since=190.0)),
    ):
        assert "ConfigurationStalls" not in [finding.kind.code for finding in found]
    for found in (findings(old, new, crashing=["b"]), findings(old, with_fields(new, ready=False))):
        assert [(f.kind.code, f.message) for f in found] == [
            ("ConfigurationStalls", "b: failing with the current ConfigMap web")
        ]


def test_only_pod_of_an_argo_rollout_is_replaced_by_a_release():
    [finding] = findings(pod("a", OLD, template_label=ARGO_HASH))
    assert "release a new revision of Rollout/web" in finding.advice
