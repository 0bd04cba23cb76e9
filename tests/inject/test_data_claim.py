"""Test that a pod names each claim once."""

import pytest

from testbed.samples.pods import a_pod, mounts, patched, with_redis
from webhook.common.findings.pod_warnings import PodWarning
from webhook.common.findings.warning import kinds_of
from webhook.inject.engine import inject
from webhook.inject.uninject import uninject

DATA = "/hab/svc/redis/data"


def claim(name, claim_name="d", **more):
    return {"name": name, "persistentVolumeClaim": {"claimName": claim_name, **more}}


@pytest.mark.parametrize(
    ("own", "mounted", "added"),
    [
        ([claim("own")], "own", []),
        ([claim("own", readOnly=False)], "own", []),
        ([claim("reader", readOnly=True), claim("own")], "own", []),
        ([claim("own"), claim("habitat-data")], "habitat-data", []),
        ([claim("own", "other")], "habitat-data", [claim("habitat-data")]),
        ([claim("own", readOnly=True)], "habitat-data", [claim("habitat-data")]),
    ],
    ids=str,
)
def test_data_claim_uses_the_writable_volume_that_the_pod_has_for_it(own, mounted, added):
    pod = a_pod(with_redis(data_claim="d"), spec={"volumes": own})
    result = patched(pod)
    assert mounts(result["spec"]["containers"][0])[DATA] == mounted
    assert [volume for volume in result["spec"]["volumes"] if "persistentVolumeClaim" in volume] == own + added
    assert (patched(result), uninject(result)) == (result, pod)


@pytest.mark.parametrize("is_read_only", [True, False])
def test_data_claim_warns_if_the_pod_has_only_a_read_only_volume_for_it(is_read_only):
    outcome = inject(a_pod(with_redis(data_claim="d"), spec={"volumes": [claim("own", readOnly=is_read_only)]}))
    assert (PodWarning.CLAIM_NAMED_TWICE in kinds_of(outcome.advice)) is is_read_only


def test_second_volume_goes_when_an_injected_manifest_gets_its_own():
    pod = patched(a_pod(with_redis(data_claim="d")))
    pod["spec"]["volumes"].append(claim("own"))
    result = patched(pod)
    assert mounts(result["spec"]["containers"][0])[DATA] == "own"
    assert claim("habitat-data") not in result["spec"]["volumes"]
