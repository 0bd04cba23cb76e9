"""The annotation that lets the cluster autoscaler discard the injected scratch volumes."""

import pytest

from testbed.samples.pods import a_pod, injected, patched, with_redis
from webhook.common.names.keys import EVICTABLE_VOLUMES
from webhook.inject.engine import inject
from webhook.inject.uninject import uninject

READ_ONLY = {"readOnlyRootFilesystem": True}
OWN_VOLUME = {"volumes": [{"name": "data", "emptyDir": {}}]}


def blocking_volumes(pod):
    """Return the volumes because of which the autoscaler keeps the pod's node."""
    listed = pod["metadata"]["annotations"].get(EVICTABLE_VOLUMES, "").split(",")
    return [
        volume["name"] for volume in pod["spec"]["volumes"] if "emptyDir" in volume and volume["name"] not in listed
    ]


@pytest.mark.parametrize(
    ("annotations", "security", "spec", "blocking"),
    [
        ({}, READ_ONLY, {}, []),
        ({"files_secret": "f"}, {}, {}, []),
        ({"topology": "leader"}, READ_ONLY, {}, ["habitat-svc"]),
        ({"stateless": "false"}, READ_ONLY, {}, ["habitat-svc"]),
        ({"topology": "leader", "stateless": "true"}, READ_ONLY, {}, []),
        ({"topology": "leader", "data_claim": "d"}, {"runAsUser": 42}, {}, []),
        ({"topology": "leader", "files_secret": "f"}, {"runAsUser": 42}, {}, ["habitat-svc"]),
        ({"data_volume": "data"}, READ_ONLY, OWN_VOLUME, ["data"]),
    ],
)
def test_only_a_volume_with_data_keeps_the_node(annotations, security, spec, blocking) -> None:
    assert blocking_volumes(patched(a_pod(with_redis(**annotations), spec=spec, securityContext=security))) == blocking


def test_list_of_the_user_stays_with_a_warning() -> None:
    pod = a_pod(with_redis() | {EVICTABLE_VOLUMES: "mine"}, securityContext=READ_ONLY)
    assert patched(pod)["metadata"]["annotations"][EVICTABLE_VOLUMES] == "mine"
    assert "lacks injected emptyDirs" in injected(pod)[1].warnings[0]


@pytest.mark.parametrize(("listed", "is_extended"), [("agent", True), ("agent,habitat-tmp", False), ("", False)])
def test_list_of_a_webhook_is_extended_unless_it_omits_volumes_on_purpose(listed, is_extended) -> None:
    pod = a_pod(with_redis() | {EVICTABLE_VOLUMES: listed}, securityContext=READ_ONLY)
    pod["metadata"]["managedFields"] = [{"fieldsV1": {"f:metadata": {"f:annotations": {"f:habitat.sh/service": {}}}}}]
    assert ("habitat-svc" not in blocking_volumes(patched(pod))) is is_extended


def test_list_follows_the_volumes_when_the_pod_is_injected_again() -> None:
    pod = patched(a_pod())
    for security, is_listed in ((READ_ONLY, True), ({}, False)):
        pod["spec"]["containers"][0]["securityContext"] = security
        pod = patched(pod)
        assert (EVICTABLE_VOLUMES in pod["metadata"]["annotations"], blocking_volumes(pod)) == (is_listed, [])
        assert EVICTABLE_VOLUMES not in uninject(pod)["metadata"]["annotations"]
        assert inject(pod).operations == []
