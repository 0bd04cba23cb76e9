"""`first` moves only if it must, and to a pod that serves."""

from dataclasses import replace

import pytest

from testbed.rings.model.pods import NOW
from tests.rings.binds.conditions.members import (
    WEB,
    entry,
    group_consumer,
    labels,
    member,
    rumor,
    service,
    view_of,
    views_of,
)
from webhook.common.objects.owners import ARGO_HASH
from webhook.rings.binds.first import GRACE_SECONDS, BoundGroup, FirstPlan
from webhook.rings.binds.providers import providers_by_group
from webhook.rings.core.pods import Owner
from webhook.rings.gossip.rumors import STAND_IN, Health, SysInfo

UNREADY = {"ready": False, "unready_since": NOW - GRACE_SECONDS}


def stand_in(number, **fields):
    return rumor(number, member=STAND_IN, **fields)


def plan(first, *answering, others=(), silent=(), services=None, **consumer_options):
    """Decide for a consumer that has reported this `first`. The pods in `others` have not announced their service."""
    consumer = group_consumer(knows=[first] if first else [], **consumer_options)
    providers = providers_by_group(answering, views_of(*answering)).get(WEB, ())
    pods, found = [s.pod for s in (*answering, *others)], services or {}
    group = BoundGroup(pods, providers, [s.pod.uid for s in silent], NOW, lambda _, name: found.get(name))
    return group.plan(consumer, view_of(consumer), WEB)


def outcome(decided):
    """Return the name of the pod that is `first` afterward, and whether that takes a stand-in."""
    return decided.pod and decided.pod.name, decided.repair is not None


def test_group_without_members_has_no_first():
    assert plan(None) == FirstPlan()


def test_group_with_a_leader_needs_no_stand_in():
    assert plan(rumor(1), member(2, has_leader_topology=True)) == FirstPlan()


@pytest.mark.parametrize("first", [None, rumor(1), rumor(2)], ids=["none", "the same", "a higher id"])
def test_ready_member_with_the_lowest_id_has_become_first_since_the_report(first):
    assert outcome(plan(first, member(1), member(2))) == ("web-1", False)


def test_member_that_starts_becomes_first_if_none_is_ready():
    assert outcome(plan(None, member(1, ready=False, running_since=NOW))) == ("web-1", False)


def test_member_that_starts_does_not_take_first_from_a_ready_one():
    assert outcome(plan(rumor(2), member(1, ready=False, running_since=NOW), member(2))) == ("web-2", True)


@pytest.mark.parametrize(("first", "incarnation"), [(rumor(1, incarnation=5), 1), (stand_in(1, incarnation=5), 6)])
def test_dead_first_is_replaced_by_the_newest_ready_pod(first, incarnation):
    decided = plan(first, member(2), member(3), member(4, **UNREADY))
    assert (outcome(decided), decided.is_dead) == (("web-3", True), True)
    assert decided.repair.preceded_by[0].incarnation == incarnation


@pytest.mark.parametrize("fields", [UNREADY, {"terminating_or_finished": True}], ids=["not Ready", "terminating"])
def test_dead_first_is_no_fault_of_the_bind_while_no_pod_could_replace_it(fields):
    assert plan(rumor(1), others=[member(2, **fields)]) == FirstPlan()


def test_dead_first_is_reported_while_the_ready_pod_cannot_be_read():
    assert plan(rumor(1), others=[member(2)]) == FirstPlan(is_dead=True)


def test_live_member_outside_the_cluster_stays_first():
    assert plan(rumor(1), member(2), members=entry(1)) == FirstPlan()


@pytest.mark.parametrize(
    ("fields", "is_dead"),
    [({"terminating_or_finished": True}, True), ({"running_since": None}, False), (UNREADY, False)],
    ids=["terminating", "container has ended", "not Ready"],
)
def test_first_leaves_a_pod_that_does_not_serve_although_the_ring_lists_it_as_alive(fields, is_dead):
    decided = plan(rumor(1), member(2), others=[member(1, **fields)], members=entry(1))
    assert (outcome(decided), decided.is_dead) == (("web-2", True), is_dead)


def test_first_leaves_a_ready_pod_that_no_longer_answers():
    assert outcome(plan(rumor(1), member(2), others=[member(1)], silent=[member(1)])) == ("web-2", True)


@pytest.mark.parametrize("fields", [{"unready_since": NOW - 1}, {"running_since": NOW - 1}], ids=str)
def test_first_stays_at_a_pod_that_has_only_just_started_or_failed_its_probe(fields):
    assert outcome(plan(rumor(1), member(2), others=[member(1, ready=False, **fields)])) == ("web-1", False)


def test_address_belongs_to_the_live_pod_that_has_it_now():
    ended = member(3, address=member(2).pod.address, terminating_or_finished=True)
    assert outcome(plan(stand_in(2), member(2), others=[ended])) == ("web-2", False)


def test_pod_without_an_address_is_not_taken_for_first():
    assert outcome(plan(rumor(1), member(2), others=[member(2, address="", ready=False)])) == ("web-2", True)
    assert outcome(plan(rumor(2), others=[member(2), member(3, address="")])) == ("web-2", False)


def test_pod_is_found_by_its_gossip_address_if_templates_read_its_ipv6_address():
    first = rumor(1, sys=SysInfo("fd00::1", "web-1"))
    decided = plan(first, member(2), others=[member(1)], members=entry(1, Health.DEPARTED))
    assert outcome(decided) == ("web-1", False)


@pytest.mark.parametrize(
    "first",
    [
        stand_in(1, exports={"port": 1}),
        stand_in(1, sys=SysInfo("10.0.0.1", "former")),
        rumor(1, sys=SysInfo("10.9.0.1", "web-1")),
    ],
    ids=["other exports", "former pod at that address", "address before a reboot"],
)
def test_outdated_first_is_replaced_once_its_pod_is_ready(first):
    assert outcome(plan(first, member(1), member(2))) == ("web-1", True)
    assert outcome(plan(first, member(1, ready=False, running_since=NOW))) == ("web-1", False)


def test_member_that_has_announced_a_new_address_needs_no_stand_in():
    moved = member(1, knows=[rumor(1, incarnation=2)])
    assert outcome(plan(rumor(1, sys=SysInfo("10.9.0.1", "web-1")), moved)) == ("web-1", False)


@pytest.mark.parametrize(
    "first",
    [stand_in(1), rumor(1, exports={"port": 1}, incarnation=2), replace(stand_in(1), exports=b"")],
    ids=["current", "newer than the provider's report", "too large to compare"],
)
def test_first_that_is_not_known_to_be_outdated_restarts_no_consumer(first):
    assert outcome(plan(first, member(1))) == ("web-1", False)


def deployed(number, color, template="5d8", **fields):
    """Return a member of the Deployment shop-COLOR."""
    owner = Owner("apps/v1", "ReplicaSet", f"shop-{color}-{template}", "u")
    return member(number, owner=owner, template_hash=template, selectable=labels(color=color), **fields)


def rolled(number, color, **fields):
    """Return a member of the Argo Rollout shop. The color is the hash of its template."""
    fields |= {"owner": Owner("apps/v1", "ReplicaSet", f"shop-{color}", "u"), "template_label": ARGO_HASH}
    return member(number, template_hash=color, selectable=labels(color=color), **fields)


ENDING = {"terminating_or_finished": True}
BLUE, GREEN = (service(selector={"color": color}) for color in ("blue", "green"))


@pytest.mark.parametrize("make", [deployed, rolled])
@pytest.mark.parametrize("services", [{}, {"shop": BLUE, "shop-preview": GREEN}], ids=["no Service", "Services"])
def test_first_moves_to_a_preview_only_if_no_pod_of_its_version_is_ready(make, services):
    old, blue, preview = make(1, "blue", **ENDING), make(2, "blue"), make(3, "green")

    def moves_to(*answering, others=(), silent=()):
        return outcome(plan(stand_in(1), *answering, others=[old, *others], silent=silent, services=services))[0]

    assert moves_to(blue, preview) == "web-2"
    assert moves_to(preview, others=[blue]) is None
    assert moves_to(preview, others=[blue], silent=[blue]) == "web-3"
    assert moves_to(preview, make(2, "blue", ready=False, running_since=NOW)) == "web-3"


@pytest.mark.parametrize(("make", "name"), [(deployed, "shop-blue-5d8-x2x7k"), (rolled, "shop-blue-x2x7k")])
def test_version_of_a_deleted_first_is_known_from_its_name(make, name):
    first = stand_in(1, sys=SysInfo("10.0.0.1", name))
    assert outcome(plan(first, make(2, "blue"), make(3, "green"))) == ("web-2", True)


@pytest.mark.parametrize("make", [deployed, rolled])
@pytest.mark.parametrize(
    ("services", "expected"),
    [
        ({"shop": GREEN, "shop-blue": BLUE, "web": BLUE}, "web-2"),
        ({"web": GREEN, "shop": service(selector={"app": "other"})}, "web-2"),
        ({"shop-active": GREEN}, "web-2"),
        ({"shop-stable": GREEN, "shop": service()}, "web-2"),
        ({"shop": service()}, "web-1"),
        ({"shop-preview": GREEN, "shop-green": GREEN}, "web-1"),
    ],
)
def test_first_follows_the_service_of_its_group(make, services, expected):
    assert outcome(plan(stand_in(1), make(1, "blue"), make(2, "green"), services=services))[0] == expected


def test_first_keeps_its_grace_period_beside_a_preview():
    pods = deployed(1, "blue", ready=False, unready_since=NOW - 1), deployed(2, "blue"), deployed(3, "green")
    assert outcome(plan(stand_in(1), *pods, services={"shop": BLUE})) == ("web-1", False)


@pytest.mark.parametrize(
    "pods",
    [
        [deployed(1, "blue", **ENDING), deployed(2, "blue"), deployed(3, "blue", "77f"), deployed(4, "canary")],
        [rolled(1, "blue", **ENDING), rolled(2, "blue"), rolled(3, "green")],
    ],
    ids=["Deployment beside a canary", "Rollout"],
)
def test_rolling_update_moves_first_straight_to_the_new_template(pods):
    assert outcome(plan(stand_in(1), *pods[1:], others=pods[:1], services={"shop": service()})) == ("web-3", True)


@pytest.mark.parametrize(
    ("other", "is_pinned"),
    [
        (deployed(2, "green", address="", ready=False), True),
        (deployed(2, "green", **ENDING), False),
        (deployed(2, "blue", "77f"), False),
        (member(2, owner=Owner("v1", "Pod", "web-2", "u")), False),
    ],
    ids=["preview", "former version", "rolling update", "no owner"],
)
def test_first_is_pinned_before_a_preview_can_announce_a_lower_id(other, is_pinned):
    assert outcome(plan(rumor(1), deployed(1, "blue"), others=[other])) == ("web-1", is_pinned)
    assert outcome(plan(stand_in(1), deployed(1, "blue"), others=[other])) == ("web-1", False)


def test_first_of_a_single_version_ignores_what_the_service_selects():
    pods = member(1, selectable=labels(color="blue")), member(2, selectable=labels(color="green"))
    assert outcome(plan(stand_in(1), *pods, services={"web": GREEN})) == ("web-1", False)
