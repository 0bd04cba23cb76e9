"""Test how long the injected liveness probe waits before it restarts a container."""

import pytest

from testbed.samples.pods import a_pod, injected, with_redis
from webhook.common.plans.catalog import PLANS

VOLUMES = [{"name": "claim", "persistentVolumeClaim": {"claimName": "data-0"}}, {"name": "scratch", "emptyDir": {}}]


def mounted(name: str, path: str, **fields):
    return {"volumeMounts": [{"name": name, "mountPath": path, **fields}]}


def seconds_until_restart(options, **container) -> int:
    pod = a_pod(with_redis(**({"service": "web"} | options)), spec={"volumes": VOLUMES}, **container)
    probe = injected(pod)[0]["livenessProbe"]
    return probe["periodSeconds"] * probe["failureThreshold"]


@pytest.mark.parametrize(
    ("options", "container", "seconds"),
    [
        ({}, {}, 30),
        ({"gateway_auth": "none"}, {}, 30),
        ({}, mounted("scratch", "/tmp"), 30),
        ({}, mounted("claim", "/assets", readOnly=True), 30),
        ({"topology": "leader", "stateless": "true"}, {}, 30),
        ({"topology": "leader"}, {}, 300),
        ({"topology": "leader", "gateway_auth": "none"}, {}, 300),
        ({"stateless": "false"}, {}, 300),
        ({"data_volume": "scratch"}, {}, 300),
        ({"data_claim": "other"}, {}, 300),
        ({}, mounted("scratch", "/hab/svc/web/data"), 300),
        ({}, mounted("claim", "/var/lib/web"), 300),
    ],
)
def test_liveness_probe_waits_for_minutes_in_a_pod_with_data(options, container, seconds):
    assert seconds_until_restart(options, **container) == seconds


@pytest.mark.parametrize(
    "service", ["mariadb", *(plan.names[-1] for plan in PLANS if plan.is_database or plan.cluster)]
)
def test_known_database_has_data_without_a_volume(service):
    assert seconds_until_restart({"service": service}) == 300


def test_own_liveness_probe_stays():
    own = {"tcpSocket": {"port": 80}, "periodSeconds": 2, "failureThreshold": 1}
    assert seconds_until_restart({"topology": "leader"}, livenessProbe=own) == 2
