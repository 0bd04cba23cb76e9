"""What admits the user's container admits the injected init containers."""

import pytest

from testbed.samples.pods import a_pod, patched, with_redis
from webhook.inject.annotations.context import EngineSettings, InjectionContext
from webhook.inject.engine import inject

FILES = with_redis(files_secret="f")
RESIZED = {"resizePolicy": [{"resourceName": "cpu", "restartPolicy": "NotRequired"}]}


def of_both(field, pod, context=None):
    first, second = (container[field] for container in patched(pod, context)["spec"]["initContainers"])
    assert first == second
    return first


@pytest.mark.parametrize(
    ("annotations", "fields"),
    [({}, RESIZED), ({"autoscaling.x-k8s.io/startup-cpu-boost": "{}"}, {}), ({"vpaCpuStartupBoost/redis": "{}"}, {})],
)
def test_pod_that_may_be_resized_keeps_the_resources_that_a_limit_range_has_admitted(annotations, fields):
    resources = {"requests": {"cpu": "500m"}, "limits": {"cpu": "2"}}
    assert of_both("resources", a_pod(FILES | annotations, resources=resources, **fields)) == resources


def test_inherited_security_context_has_every_field_but_no_privileges():
    own = {"privileged": True, "appArmorProfile": {"type": "RuntimeDefault"}, "seLinuxOptions": {"level": "s0:c1"}}
    context = InjectionContext(settings=EngineSettings(inherits_security_context=True))
    assert of_both("securityContext", a_pod(FILES, securityContext=own), context) == own | {"privileged": False}


def test_restricted_security_context_names_the_capabilities_that_the_container_drops():
    pod = a_pod(FILES, securityContext={"capabilities": {"drop": ["CAP_NET_RAW"]}})
    assert of_both("securityContext", pod)["capabilities"] == {"drop": ["ALL", "CAP_NET_RAW"]}


def test_user_that_the_cluster_or_the_image_supplies_gets_no_warning():
    assert inject(a_pod(securityContext={"runAsNonRoot": True})).warnings == ()


@pytest.mark.parametrize(
    ("own", "policy"), [({}, "OnRootMismatch"), ({"fsGroupChangePolicy": "Always"}, "Always"), ({"fsGroup": 7}, None)]
)
def test_injected_fs_group_does_not_make_the_kubelet_visit_every_file(own, policy):
    pod = patched(a_pod(with_redis(data_claim="d"), spec={"securityContext": own}))
    assert pod["spec"]["securityContext"].get("fsGroupChangePolicy") == policy
