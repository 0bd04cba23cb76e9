"""A new member gets its group's applied configuration and files, and one that waits has them when it starts."""

from dataclasses import replace

import pytest

from testbed.supervisor.running.gossip import AppliedEntry
from tests.rings.binds.application import Application
from webhook.inject.ring_wait import WAIT_SECONDS
from webhook.rings.gossip.reported_applied import MAX_CONTENT_BYTES
from webhook.rings.messages import MessageKind

VALUE = "\ngreeting = 'applied'"
CONFIG, FILE = AppliedEntry("web.default", 7, VALUE.encode()), AppliedEntry("web.default", 3, b"\0\xff", "page")
OF_PROXY = [replace(entry, group="proxy.default") for entry in (CONFIG, FILE)]
OLD = 1000


def ring(former_members=0, entries=(CONFIG, FILE), size=3, seed=1, **options):
    application = Application(seed)
    addresses = [application.provider(**options) for _ in range(size)]
    application.run(15)
    for address in addresses:
        for entry in entries:
            application.lab.listening[address].receive_applied(entry)
    application.make_old(former_members)
    application.sent.clear()
    return application


def first_process(application, create=Application.provider, **options):
    """Add a pod, and return its Supervisor as soon as the service runs, and the seconds until then."""
    new = application.lab.listening[create(application, ready_after=None, **options)]
    seconds = application.seconds_until(lambda: new.service.runs)
    assert new.service.runs
    return new, seconds


def has_everything(supervisor):
    return VALUE in supervisor.service.config and supervisor.applied_census.files.get("page") == FILE.content


def copies(application):
    return [message for message in application.sent if message.kind is MessageKind.APPLIED]


def test_pod_of_an_old_ring_serves_the_old_value_without_the_controller():
    application = ring(OLD)
    application.stop_controller()
    new, _ = first_process(application)
    assert application.seconds_until(lambda: has_everything(new)) > 10


@pytest.mark.parametrize("former_members", [0, OLD])
def test_pod_that_does_not_wait_gets_everything_within_seconds(former_members):
    application = ring(former_members)
    new, _ = first_process(application)
    assert application.seconds_until(lambda: has_everything(new)) <= 1


@pytest.mark.parametrize(("former_members", "size"), [(0, 1), (0, 3), (OLD, 1), (OLD, 3), (50, 12)])
def test_pod_that_waits_starts_with_everything_and_all_members(former_members, size):
    application = ring(former_members, size=size)
    running = set(application.pods)
    new, seconds = first_process(application, waits_for_ring=True)
    assert has_everything(new)
    assert new.addresses_in_census() >= running
    assert seconds <= first_process(application)[1] + 3


@pytest.mark.parametrize("waits", [True, False])
def test_only_a_pod_that_waits_starts_with_everything_without_the_controllers_gossip(waits):
    application = ring()
    application.stop_controller()
    new, seconds = first_process(application, waits_for_ring=waits)
    assert (has_everything(new), seconds < WAIT_SECONDS) == (waits, True)


@pytest.mark.parametrize("seed", range(3))
def test_new_follower_starts_with_everything(seed):
    application = ring(OLD, seed=seed, has_leader_topology=True)
    new, _ = first_process(application, has_leader_topology=True)
    assert has_everything(new)


@pytest.mark.parametrize("waits", [True, False])
def test_first_pod_of_a_group_gets_its_file_although_its_bind_comes_late(waits):
    application = ring(OLD, OF_PROXY)
    application.lab.clock.after(6, application.service)
    new, seconds = first_process(application, Application.consumer, bind="backend:service/web", waits_for_ring=waits)
    assert (has_everything(new), seconds < 12) == (True, True)


@pytest.mark.parametrize("has_probe", [True, False])
def test_file_follows_the_export_that_a_bind_waits_for(has_probe):
    application = ring(OLD, OF_PROXY, size=1, config="")
    [provider] = application.providers()
    new = application.consumer(has_readiness_probe=has_probe, ready_after=None if has_probe else 0)
    application.run(6)
    application.configs[provider] = "port = 80"
    application.change(provider, config_generation="new")
    assert application.seconds_until(lambda: has_everything(application.lab.listening[new])) < 20


def test_new_member_of_another_group_keeps_everything_while_the_group_has_no_pod():
    application = ring(OLD, size=1)
    application.consumer()
    application.run(5)
    application.delete(application.providers()[0])
    assert has_everything(first_process(application, waits_for_ring=True)[0])


def test_rumors_arrive_unchanged_before_the_start_even_if_they_need_several_rounds():
    large = [replace(FILE, file=f"é {n}", content=bytes([n]) * MAX_CONTENT_BYTES) for n in range(34)]
    entries = [replace(CONFIG, encrypted=True, incarnation=2**64 - 1, sender="a"), *large]
    application = ring(OLD, entries, size=1)
    new, seconds = first_process(application, waits_for_ring=True)
    assert (set(new.applied.values()), len(copies(application)), seconds < 10) == (set(entries), 4, True)


@pytest.mark.parametrize("options", [{"key": b"k" * 32}, {"gossips": False}])
def test_pod_with_another_key_or_without_peers_gets_nothing(options):
    application = ring()
    new, _ = first_process(application, **options)
    application.run(20)
    assert (new.applied, copies(application)) == ({}, [])


def test_newest_version_wins_and_a_ring_that_has_it_gets_no_more_messages():
    application = ring(OLD)
    newer = replace(CONFIG, incarnation=8, content=b"a = 1")
    application.lab.listening[application.providers()[-1]].receive_applied(newer)
    application.run(2)
    new, _ = first_process(application, waits_for_ring=True)
    assert new.applied[newer.name] == newer
    assert "a = 1" not in repr(application.sent)
    application.sent.clear()
    application.run(120)
    assert copies(application) == []


def test_member_that_keeps_no_copy_gets_fewer_and_fewer():
    application = ring(entries=[CONFIG])
    application.lab.listening[application.provider()].receive_applied = lambda _: None
    application.run(300)
    assert 2 <= len(copies(application)) <= 10


@pytest.mark.parametrize(
    ("entries", "expected"),
    [([CONFIG, FILE], [("web.default", True, 1)]), ([replace(CONFIG, content=b"\n")], []), (OF_PROXY, [])],
)
@pytest.mark.parametrize("size", [1, 3])
def test_round_says_what_only_the_ring_stores(entries, size, expected):
    assert ring(entries=entries, size=size).result.applied == expected
