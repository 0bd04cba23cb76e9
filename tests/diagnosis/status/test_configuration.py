"""Test the findings about configuration that is invalid, breaks new pods, or has not reached running ones."""

from __future__ import annotations

import pytest

from testbed.samples.ring_pods import a_ring_pod, with_fields
from webhook.diagnosis.status.configuration import configuration_findings
from webhook.diagnosis.status.services import Evidence
from webhook.rings.config_sources import Source, SourceVersion
from webhook.rings.pods import Owner

OLD, NEW = "a" * 16, "b" * 16
CURRENT = SourceVersion(NEW, 100.0)


def pod(name, generation, mode="rollout", kind="ReplicaSet", template="1", **fields):
    owner = Owner("apps/v1", kind, f"web-{template}" if kind == "ReplicaSet" else "web", "u")
    fields = {"running_since": 1.0, "created": float(template), "config_copied_at": 0.0} | fields
    member = a_ring_pod(name, config_map="web", config_update=mode, generation=generation)
    return with_fields(member, owner=owner, template_hash=template, **fields)


def findings(*pods, version=CURRENT, crashing=()):
    evidence = Evidence(now=200.0, config_versions={Source("ConfigMap", "shop", "web"): version})
    return list(configuration_findings(pods, evidence, crashing, lambda member: member.name))


@pytest.mark.parametrize("mode", ["live", "rollout"])
def test_invalid_toml_is_the_only_finding(mode):
    [finding] = findings(pod("a", OLD, mode), version=SourceVersion(NEW, 100.0, "is not valid TOML"))
    assert finding.kind.code == "InvalidConfiguration"
    assert finding.message == "user.toml in the ConfigMap shop/web is not valid TOML"


@pytest.mark.parametrize(
    ("member", "command"),
    [
        (pod("a", OLD), "rollout restart deployment/web"),
        (pod("a", OLD, kind="StatefulSet"), "rollout restart statefulset/web"),
        (pod("a", OLD, kind="StatefulSet", ready=False), "delete pod a"),
        (pod("a", OLD, kind="Job"), "delete pod a"),
    ],
)
def test_outdated_pods_are_named_with_the_command_that_renews_them(member, command):
    [finding] = findings(member)
    assert finding.message == "a: started before the last change of the ConfigMap web"
    assert finding.advice.endswith(f"kubectl -n shop {command}")


@pytest.mark.parametrize("mode", ["live", "rollout"])
def test_change_is_blamed_only_if_pods_fail_with_it_beside_pods_without_it(mode):
    old, new = pod("a", OLD, mode), pod("b", NEW, mode, template="2")
    assert findings(old, new) == findings(new, crashing=["b"]) == []
    assert findings(with_fields(old, ready=False), new, crashing=["b"]) == []
    assert findings(old, with_fields(new, ready=False, running_since=190.0)) == []
    for found in (findings(old, new, crashing=["b"]), findings(old, with_fields(new, ready=False))):
        assert [(f.kind.code, f.message) for f in found] == [
            ("ConfigurationStalls", "b: failing with the current ConfigMap web")
        ]
