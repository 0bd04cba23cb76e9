"""Test for how long a pod's service can outlast a Supervisor that hangs."""

import math

import pytest

from tests.rings.core.test_pod_parser import injected
from webhook.rings.core.pod_parser import ring_pod

GATEWAY = {"httpGet": {"path": "/", "port": 9631}}


@pytest.mark.parametrize(
    ("annotations", "seconds"),
    [({}, 335), ({"gateway_auth": "managed"}, 335), ({"stateless": "true"}, 65), ({"probes": "readiness"}, math.inf)],
    ids=["open gateway", "closed gateway", "without data", "without a liveness probe"],
)
def test_time_follows_the_injected_probe_and_the_grace_period(annotations, seconds):
    assert ring_pod(injected(topology="leader", **annotations)).hang_seconds == seconds


@pytest.mark.parametrize(
    ("probe", "seconds"),
    [
        (GATEWAY, 61),
        ({"httpGet": {"path": "/", "port": "hab-http"}, "failureThreshold": 6, "terminationGracePeriodSeconds": 1}, 62),
        (GATEWAY | {"periodSeconds": 1, "timeoutSeconds": 20}, 110),
        ({"httpGet": {"path": "/", "port": 8080}}, math.inf),
        ({"tcpSocket": {"port": 9631}}, math.inf),
        ({"exec": {"command": ["redis-cli", "ping"]}}, math.inf),
    ],
    ids=["defaults", "own grace period", "long timeout", "the service", "the kernel", "a client of the service"],
)
def test_own_probe_counts_only_if_it_needs_a_response_of_the_supervisor(probe, seconds):
    assert ring_pod(injected({"livenessProbe": probe}, topology="leader", gateway_auth="none")).hang_seconds == seconds
