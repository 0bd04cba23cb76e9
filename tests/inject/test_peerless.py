"""Which pods get `discovery: services`, and what keeps the members of their ring from reaching them."""

import pytest

from testbed.samples.pods import a_pod, in_shop, with_redis
from webhook.inject.annotations.context import InjectionContext, Layer, Rules
from webhook.inject.engine import inject
from webhook.inject.patch import apply
from webhook.rings.core.pod_parser import ring_pod

NEEDS_PEERS = [
    ({"topology": "leader"}, {}, "elect a leader"),
    ({}, {"args": ["--topology", "leader"]}, "elect a leader"),
    ({"bind": "a:service/web,b:redis.default"}, {}, "bind to a service group"),
    ({}, {"args": ["--bind", "b:redis.default"]}, "bind to a service group"),
    ({"update-strategy": "rolling", "channel": "stable"}, {}, "rolling update"),
    ({}, {"args": ["-I"]}, "permanent peer"),
]
LACKS_THE_PORT = [
    ({}, {"args": ["--listen-gossip=0.0.0.0:9638"]}, "sets its own"),
    ({}, {"env": [{"name": "HAB_LISTEN_GOSSIP", "value": "0.0.0.0:9638"}]}, "sets its own"),
    ({"http-port": "9639"}, {}, "9639 is the http-port"),
    ({"gossip-port": "65535"}, {}, "65536 is no port"),
    ({}, {"ports": [{"containerPort": 9639}]}, "declares 9639"),
]


def parsed(pod, context):
    status = {"podIP": "10.0.0.1"}
    return ring_pod(apply(pod, inject(pod, context).operations) | {"status": status})


@pytest.mark.parametrize(("annotations", "address"), [({}, "10.0.0.1:9639"), ({"gossip-port": "70"}, "10.0.0.1:71")])
def test_pod_belongs_to_its_ring_but_listens_where_no_member_does(annotations, address):
    pod = a_pod(with_redis(**annotations))
    member, peerless = parsed(pod, in_shop()), parsed(pod, in_shop(discovery="services"))
    assert (peerless.address, peerless.gossips, peerless.has_peers_file) == (address, False, False)
    assert member.address != address
    assert (peerless.ring, peerless.key) == (member.ring, member.key)


@pytest.mark.parametrize(("annotations", "container", "_reason"), NEEDS_PEERS)
def test_default_leaves_a_pod_that_needs_peers_as_it_is_without_a_warning(annotations, container, _reason):
    pod = a_pod(with_redis(**annotations), **container)
    before, after = inject(pod, in_shop()), inject(pod, in_shop(discovery="services"))
    assert before.operations
    assert (after.operations, after.warnings) == (before.operations, before.warnings)


@pytest.mark.parametrize(("annotations", "container", "reason"), LACKS_THE_PORT)
def test_default_is_ignored_with_a_warning_if_the_port_is_not_free(annotations, container, reason):
    pod = a_pod(with_redis(**annotations), **container)
    outcome = inject(pod, in_shop(discovery="services"))
    assert outcome.operations == inject(pod, in_shop()).operations
    assert any("the default discovery" in warning for warning in outcome.warnings), reason


@pytest.mark.parametrize(("annotations", "container", "reason"), NEEDS_PEERS + LACKS_THE_PORT)
def test_pod_is_refused_if_it_or_a_policy_demands_what_cannot_work(annotations, container, reason):
    forced = InjectionContext(namespace="shop", rules=Rules(forced=(Layer("rule", {"discovery": "services"}),)))
    for own, context in ({"discovery": "services"}, in_shop()), ({}, forced):
        (problem,) = inject(a_pod(with_redis(**annotations, **own), **container), context).problems
        assert (problem.where, reason in problem.what) == ("habitat.sh/discovery", True)
