from datetime import timedelta
from typing import Any

import pytest

from testbed.processes.command_line import run
from webhook.common.runtime.settings import SettingError
from webhook.controller.settings import ControllerSettings


def test_certificate_policy_has_the_service_names_and_additional_names() -> None:
    settings = ControllerSettings(service="hooks", cluster_domain="k8s.example", tls_names="127.0.0.1, a.example ,")
    settings.validate()
    policy = settings.certificate_policy("habitat")
    assert list(policy.names) == ["hooks.habitat.svc", "hooks.habitat.svc.k8s.example", "127.0.0.1", "a.example"]
    assert (policy.ca_lifetime, policy.leaf_lifetime, policy.settle_time) == (
        timedelta(365),
        timedelta(30),
        timedelta(seconds=60),
    )


@pytest.mark.parametrize(
    ("values", "problem"),
    [
        ({"service": "a.b"}, "--service is 'a.b'; allowed: at most 63 lowercase letters"),
        ({"ca_secret": ""}, "--ca-secret is ''"),
        ({"tls_secret": "A"}, "--tls-secret is 'A'"),
        ({"tls_secret": "habitat-webhook-ca"}, "--ca-secret and --tls-secret are both 'habitat-webhook-ca'"),
        ({"tls_names": "a b"}, "--service, --tls-names: neither a DNS name nor an IP address: 'a b'"),
        ({"cluster_domain": "x_y"}, "--cluster-domain is 'x_y'"),
        ({"ca_days": 89}, "--ca-days 89 and --leaf-days 30: a CA must live at least three times"),
        ({"leaf_days": 91}, "--leaf-days is 91; allowed: 1 to 90"),
        ({"ca_settle": 0.5}, "--ca-settle is 0.5; allowed: 1 to 3600"),
        ({"object_labels": "team=a"}, "--object-labels is 'team=a'; allowed: a JSON object of strings"),
        ({"object_labels": '{"team": 1}'}, "allowed: a JSON object of strings"),
        ({"object_annotations": '{"habitat.sh/ring-state": ""}'}, "has the key habitat.sh/ring-state"),
        ({"lease_retry": 20.0}, "--lease-retry 20"),
        ({"follow_builder": "https://me:s3cret@bldr.example.com"}, "contains a user name or password"),
        ({"follow_builder": "https://me:s3/cret@bldr example.com"}, "contains a user name or password"),
        ({"follow_builder": "bldr.example.com"}, '"bldr.example.com" is not a URL; allowed: an http:// or https://'),
        ({"follow_registries": "http://me:s3cret@registry.example.com"}, "has …@registry.example.com; allowed: host"),
        ({"follow_registries": "docker.io, a/b"}, "has a/b; allowed: host"),
    ],
    ids=lambda value: ",".join(value) if isinstance(value, dict) else "",
)
def test_validate_refuses_an_invalid_setting(values: dict[str, Any], problem: str) -> None:
    with pytest.raises(SettingError) as caught:
        ControllerSettings(**values).validate()
    assert problem in str(caught.value)
    assert str(caught.value).startswith("--")
    assert "s3" not in str(caught.value)


def test_controller_refuses_an_unknown_choice() -> None:
    refused = run("controller", "--certificates=some")
    assert refused.exit_code == 2
    assert "'some' is not one of 'managed', 'none'" in refused.stderr
