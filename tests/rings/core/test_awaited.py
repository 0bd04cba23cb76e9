"""For which members a starting pod waits."""

import pytest

from testbed.rings.model.pods import NOW, numbered_pod
from webhook.rings.core.awaited import MAX_AWAITED, plan_awaited

STARTING = {"waits_for_ring": True, "ready": False, "running_since": NOW - 1}
OTHER_GROUP = {"service_group": "db.default"}


def written(others, **own):
    pod = numbered_pod(250, **STARTING | own)
    return plan_awaited([pod, *(numbered_pod(n, **fields) for n, fields in enumerate(others, 1))], NOW).get(pod.uid)


@pytest.mark.parametrize(
    ("others", "expected"),
    [
        ([STARTING, STARTING | {"waits_for_ring": False}], "none"),
        ([STARTING | {"ready": True, "has_readiness_probe": False}], "none"),
        ([{"node_lost": True}, {"terminating_or_finished": True}, {"gossips": False}, {"running_since": None}], "none"),
        ([{}, {"ready": False, "address": "10.0.0.2:9640"}, OTHER_GROUP], "10.0.0.2 10.0.0.1"),
        ([STARTING | {"running_since": NOW - 60}], "10.0.0.1"),
        ([OTHER_GROUP, OTHER_GROUP], "10.0.0.2"),
    ],
)
def test_pod_waits_only_for_services_that_run(others, expected):
    assert written(others) == expected


@pytest.mark.parametrize(
    ("own", "expected"),
    [
        ({"awaited_members": "10.0.0.1"}, None),
        ({"awaited_members": "10.0.0.1 10.0.0.9"}, "10.0.0.2 10.0.0.1"),
        ({"awaited_members": "none", "ready": True}, ""),
        ({"awaited_members": "none", "running_since": None}, ""),
        ({"awaited_members": "", "running_since": NOW - 600}, None),
        ({"running_since": NOW - 60}, "10.0.0.2 10.0.0.1"),
        ({"waits_for_ring": False}, None),
    ],
)
def test_list_changes_only_if_a_member_has_gone_or_the_start_is_over(own, expected):
    assert written([{}, {}], **own) == expected


def test_list_of_a_large_group_is_limited():
    assert len(written([{}] * 200).split()) == MAX_AWAITED
