"""Test the search domain of habitat.sh/resolve-members."""

import pytest

from testbed.samples.pods import a_pod, patched, with_redis
from webhook.inject.annotations.context import EngineSettings, InjectionContext
from webhook.inject.annotations.shape import type_problems
from webhook.inject.engine import inject
from webhook.inject.uninject import uninject

SHOP = InjectionContext("shop")
DOMAIN = "members.shop.svc.cluster.local"


def member(**fields):
    pod = a_pod(with_redis(resolve_members="true"))
    pod["spec"] |= {"subdomain": "members", **fields}
    return pod


@pytest.mark.parametrize(
    "config",
    [None, {}, {"searches": []}, {"searches": ["a.test"]}, {"searches": [DOMAIN]}, {"options": [{"name": "a"}]}],
)
def test_domain_is_added_once_and_removed_exactly(config):
    injected = patched(member(dnsConfig=config), SHOP)
    assert injected["spec"]["dnsConfig"]["searches"].count(DOMAIN) == 1
    assert inject(injected, SHOP).operations == []
    assert uninject(injected) == member(dnsConfig=config)


def test_injected_pod_gets_the_domain_of_the_place_that_it_is_moved_to():
    elsewhere = InjectionContext("test", settings=EngineSettings(cluster_domain="corp.test"))
    moved = patched(patched(member(), SHOP), elsewhere)
    assert moved["spec"]["dnsConfig"] == {"searches": ["members.test.svc.corp.test"]}


def test_domain_that_another_webhook_adds_keeps_its_place():
    injected = patched(member(), SHOP)
    injected["spec"]["dnsConfig"]["searches"].append("mesh.test")
    assert inject(injected, SHOP).operations == []


@pytest.mark.parametrize(
    ("fields", "cure"),
    [
        ({"subdomain": ""}, "with a serviceName"),
        ({"hostNetwork": True}, "remove hostNetwork"),
        ({"dnsPolicy": "Default"}, "remove dnsPolicy"),
        ({"dnsConfig": {"searches": ["a.test"] * 32}}, "remove one"),
        ({"dnsConfig": {"searches": ["a" * 253] * 8}}, "remove one"),
    ],
)
def test_pod_whose_names_cannot_resolve_is_admitted_with_a_warning(fields, cure):
    assert any(text.endswith(cure) for text in inject(member(**fields), SHOP).advice)
    assert patched(member(**fields), SHOP)["spec"].get("dnsConfig") == fields.get("dnsConfig")


@pytest.mark.parametrize("config", [[], {"searches": "${DOMAINS}"}])
def test_malformed_dns_config_matters_only_with_the_option(config):
    assert inject(member(dnsConfig=config)).problems[0].where.startswith("spec.dnsConfig")
    assert not type_problems(a_pod(spec={"dnsConfig": config}), "")
