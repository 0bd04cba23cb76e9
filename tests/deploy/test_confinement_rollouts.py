"""With rings.startRollouts, the admission policy lets the controller set one annotation of a pod template."""

import pytest

from testbed.installation.rights import FOLLOW_AND_START_ROLLOUTS, RIGHTS, START_ROLLOUTS
from tests.deploy.confined import PASSED, add, remove, with_confinement
from tests.deploy.test_confinement_workloads import KINDS, LABEL, NEW, REFUSED, STATUS, image, workload
from webhook.common.names.keys import CONFIG_CHECKSUM
from webhook.controller.core.writes import CONFIG_MANAGER

ANNOTATIONS = "/spec/template/metadata/annotations/"
QUERY = f"?fieldManager={CONFIG_MANAGER}"


def checksum(value="0123456789abcdef"):
    return add(ANNOTATIONS + CONFIG_CHECKSUM.replace("/", "~1"), value)


@pytest.fixture(scope="module", params=[START_ROLLOUTS, FOLLOW_AND_START_ROLLOUTS])
def part(request):
    return request.param


@pytest.fixture(scope="module")
def controller(cluster, part):
    with with_confinement(cluster, RIGHTS, part) as confined:
        yield confined


def create(controller, namespace, resource="deployments", source="habitat.sh/config-map"):
    body, path = workload(KINDS[resource]), f"/apis/apps/v1/namespaces/{namespace}/{resource}"
    body["spec"]["template"]["metadata"]["annotations"][source] = "settings"
    controller.create(path, body)
    return f"{path}/web"


def test_checksum_is_set_repeated_and_changed(controller, namespace):
    for resource in KINDS:
        path = create(controller, namespace, resource)
        for patch in (checksum(), checksum(), checksum("f" * 16)):
            assert controller.request("PATCH", path + QUERY, patch) == PASSED
    assert controller.type_warnings() == [{}]


def test_nothing_else_changes_with_the_checksum(controller, namespace):
    path = create(controller, namespace) + QUERY
    others = [patch for patch, _ in REFUSED.values()] + [image(0, NEW), add(STATUS, "{}"), add(LABEL, "a")]
    others += [
        checksum("text"),
        remove(ANNOTATIONS + "habitat.sh~1service"),
        add(ANNOTATIONS + "habitat.sh~1service", "x"),
    ]
    others += [add("/spec/template/metadata/labels/a", "b"), add("/spec/template/metadata/finalizers", ["a.b/c"])]
    for patch in others:
        assert controller.refused("PATCH", path, checksum() + patch).endswith("change nothing else with it")


def test_allowed_key_may_change_with_the_checksum(controller, namespace, part):
    touched = [add(f"/metadata/{kind}/example.com~1touched", "1")[0] for kind in ("labels", "annotations")]
    status, _ = controller.request("PATCH", create(controller, namespace) + QUERY, checksum() + touched)
    assert status == (200 if part == START_ROLLOUTS else 403), "only that render has the value"


def test_workload_without_configuration_gets_no_rollout(controller, namespace):
    path = create(controller, namespace, source="example.com/other") + QUERY
    assert "may start a rollout only if" in controller.refused("PATCH", path, checksum())


def test_release_changes_only_with_follow(controller, namespace, part):
    status, _ = controller.request("PATCH", create(controller, namespace), image(0, NEW))
    assert status == (200 if part == FOLLOW_AND_START_ROLLOUTS else 403)
