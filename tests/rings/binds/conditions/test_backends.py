"""Only the pods to which a Service sends traffic give their exports to a bind."""

from dataclasses import replace

import pytest

from tests.rings.binds.conditions.members import (
    HTTP,
    METRICS,
    WEB,
    labels,
    member,
    rumor,
    service,
    unprobed,
    views_of,
)
from webhook.rings.binds.backends import Backend, exporters_of, find_backend


def backend(*supervisors, port="", **spec):
    return find_backend(
        service(**spec), port, [s.pod for s in supervisors], exporters_of(supervisors, views_of(*supervisors))
    )


def test_missing_service_has_no_pods():
    assert find_backend(None, "", [member(1).pod], []) == Backend(None)


def test_exports_of_the_newest_pod_come_first_and_pods_that_are_not_ready_are_apart():
    found = backend(*(member(n, exports={"release": n}, ready=n != 3) for n in (1, 2, 3)))
    assert (found.ready, found.others) == ([{"release": 2}, {"release": 1}], [{"release": 3}])


@pytest.mark.parametrize("worker", [labels("other"), labels(app="worker")], ids=["no target port", "other labels"])
def test_pod_that_gets_no_traffic_does_not_count(worker):
    assert backend(member(1, selectable=worker)) == Backend(service(), [], [])


def test_pod_that_gets_only_the_traffic_of_another_port_does_not_count_if_the_bind_names_one():
    worker = member(1, selectable=labels("other"))
    assert [len(backend(worker, port=port, ports=[HTTP, METRICS]).ready) for port in ("", "http")] == [1, 0]


def test_follower_gives_its_exports_while_a_leader_service_selects_no_pod():
    found = backend(member(1), selector={"app": "web", "habitat.sh/leader": "true"})
    assert (found.ready, found.others) == ([], [{"port": 80}])


@pytest.mark.parametrize(
    "fields",
    [
        {"address": "", "ready": False},
        {"terminating_or_finished": True},
        {"gateway_has_token": True, "gateway_managed_token": True},
    ],
    ids=["pending", "being replaced", "managed token"],
)
def test_provider_is_starting_until_it_has_announced_its_exports(fields):
    assert backend(unprobed(member(1, **fields))).is_starting


@pytest.mark.parametrize("fields", [{"injected": False}, {"finished": True}, {"gateway_has_token": True}], ids=str)
def test_pod_whose_exports_can_never_be_read_is_not_waited_for(fields):
    assert not backend(unprobed(member(1, **fields))).is_starting


@pytest.mark.parametrize("ready", [True, False])
def test_pod_that_is_stuck_does_not_hide_the_exports_of_another(ready):
    assert not backend(member(1, ready=ready), unprobed(member(2, ready=False))).is_starting


def test_exports_that_were_too_large_to_keep_count_as_none():
    assert backend(member(1, knows=[replace(rumor(1, WEB), exports=b"")])).ready == [{}]


def test_only_numbers_and_strings_whose_name_says_port_are_translated():
    exports = {"port": "1", "admin_port": 8080, "other_port": 1, "workers": 8080, "ports": [8080]}
    assert backend(member(1, exports=exports)).ready == [exports | {"port": "80", "admin_port": 80}]
    assert backend(member(1, exports={"port": {"http": 8080}})).ready == [{"port": {"http": 8080}}]


@pytest.mark.parametrize(("port", "number"), [("", 80), ("metrics", 9100), ("9100", 9100)])
def test_port_that_a_bind_names_wins_over_the_one_that_leads_to_the_exported_port(port, number):
    assert backend(member(1), port=port, ports=[HTTP, METRICS]).ready == [{"port": number}]
