"""Test how the settings of an installation are read from its Deployment."""

from typing import Any

import pytest

from testbed.servers.apiserver import webhook_deployment
from webhook.diagnosis.explain.installed import engine_settings, policy_source


def test_settings_are_those_that_serve_is_started_with() -> None:
    env = [{"name": "HABITAT_WEBHOOK_CLUSTER_DOMAIN", "value": "example.org"}]
    settings = engine_settings(webhook_deployment("--own-namespace=infra", "--shared-rings=a.b,c.d", env=env))
    assert (settings.own_namespace, settings.shared_rings, settings.cluster_domain) == (
        "infra",
        {"a.b", "c.d"},
        "example.org",
    )
    assert not settings.ipv6
    assert engine_settings(webhook_deployment("--listen=[::]:10250")).ipv6


@pytest.mark.parametrize(
    ("flag", "volume", "source"),
    [
        ("", None, None),
        ("--policy=/etc/a.yaml", None, ("rules", "a.yaml")),
        ("--policy=/etc/a.yaml", {"configMap": {"name": "x", "items": [{"key": "k", "path": "a.yaml"}]}}, ("x", "k")),
        ("--policy=/etc/a.yaml", {"secret": {"secretName": "x"}}, None),
        ("--policy=/elsewhere/a.yaml", None, None),
    ],
)
def test_policy_source_is_the_mounted_config_map(flag: str, volume: Any, source: tuple[str, str] | None) -> None:
    assert policy_source(webhook_deployment(flag, volume=volume)) == source
