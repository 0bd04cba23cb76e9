"""Test which probes would end the wait for a ring."""

import pytest

from tests.admission.workloads import review_workload, waiting_for_ring

PORT = {"tcpSocket": {"port": 80}}


@pytest.mark.parametrize(
    ("name", "probe", "options", "threshold"),
    [
        ("startupProbe", PORT, {}, 7),
        ("startupProbe", PORT | {"periodSeconds": 1, "failureThreshold": 30}, {}, 63),
        ("startupProbe", PORT | {"failureThreshold": 7}, {}, None),
        ("startupProbe", PORT | {"initialDelaySeconds": 20}, {}, None),
        ("startupProbe", PORT, {"wait-for-ring": "false"}, None),
        ("startupProbe", PORT, {"discovery": "services"}, None),
        ("startupProbe", {"httpGet": {"port": 9631, "path": "/services"}}, {}, None),
        ("startupProbe", {"httpGet": {"port": 9631, "path": "/services/web/default/health"}}, {}, 7),
        ("startupProbe", {"tcpSocket": {"port": "hab-http"}}, {}, None),
        ("startupProbe", {"tcpSocket": {"port": 9638}}, {}, None),
        ("startupProbe", {"exec": {"command": ["hab", "sup", "status"]}}, {}, None),
        ("startupProbe", {"exec": {"command": ["sh", "-c", "hab sup status | grep up"]}}, {}, 7),
        ("livenessProbe", PORT, {}, None),
        ("livenessProbe", PORT, {"probes": "none"}, 7),
    ],
)
def test_probe_gets_a_warning_only_if_it_can_end_the_wait(name, probe, options, threshold):
    warnings = review_workload(waiting_for_ring(options | {"gateway-auth": "none"}, **{name: probe})).decision.warnings
    advice = [(text.split()[0], int(text.split()[-1])) for text in warnings if "failureThreshold" in text]
    assert advice == ([(name, threshold)] if threshold else [])
