"""Test which claim counts as the one with a pod's data."""

import pytest

from webhook.rings.core.data_volume import DataVolume, data_volume


@pytest.mark.parametrize(("in_mount", "in_source"), [({"readOnly": True}, {}), ({}, {"readOnly": True})])
def test_claim_that_is_read_only_has_no_data_of_the_pod(in_mount, in_source):
    volumes = [{"name": "seed", "persistentVolumeClaim": {"claimName": "seed"} | in_source}]
    volumes += [{"name": "own", "persistentVolumeClaim": {"claimName": "own"}}]
    mounts = [{"name": "seed", "mountPath": "/seed"} | in_mount, {"name": "own", "mountPath": "/own"}]
    assert data_volume({"volumes": volumes}, {"volumeMounts": mounts}, "web") == DataVolume("own")
    assert data_volume({"volumes": volumes}, {"volumeMounts": mounts[:1]}, "web") is None
