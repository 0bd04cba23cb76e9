"""A ring with many former members works as a young one does, and a young one needs no copies."""

import pytest

from tests.rings.binds.application import Application
from webhook.rings.messages import MessageKind

FORMER_MEMBERS = 1000


def started(former_members, seed=1):
    application = Application(seed)
    for _ in range(2):
        application.provider()
    consumer = application.consumer()
    application.run(15)
    application.make_old(former_members)
    return application, consumer


def times(application, consumer):
    """Return the seconds until a new consumer has its bind, and a provider's start, change, and end are known."""
    new = application.consumer()
    seconds = [application.seconds_until(lambda: len(application.members(new)) == 2)]
    provider = application.provider()
    seconds.append(application.seconds_until(lambda: all(provider in application.members(c) for c in (consumer, new))))
    application.configs[provider] = "port = 8081"
    application.change(provider, config_generation="new")
    seconds.append(application.seconds_until(lambda: application.members(consumer).get(provider) == {"port": 8081}))
    application.delete(provider)
    return [*seconds, application.seconds_until(lambda: provider not in application.members(consumer))]


def test_old_ring_is_slow_without_the_controller():
    application, consumer = started(FORMER_MEMBERS)
    application.stop_controller()
    assert sum(times(application, consumer)) > 90


@pytest.mark.parametrize("seed", range(3))
def test_old_ring_is_about_as_fast_as_a_young_one(seed):
    young, old = times(*started(0, seed)), times(*started(FORMER_MEMBERS, seed))
    assert max(after - before for before, after in zip(young, old, strict=True)) <= 5


def test_copy_is_the_same_as_the_original():
    application, _ = started(FORMER_MEMBERS)
    consumer = application.consumer()
    application.run(3)
    for copy in application.bind(consumer).members:
        original = application.lab.listening[copy.sys["ip"]].rumors[copy.member]["web.default"]
        assert (copy.incarnation, copy.package, copy.exports) == (
            original.incarnation,
            original.package,
            original.exports,
        )
        assert original.sys.items() <= copy.sys.items()
    renderings = len(application.rendered[consumer])
    application.run(FORMER_MEMBERS / 5 + 30)
    assert len(application.rendered[consumer]) == renderings


def test_members_of_a_leader_group_learn_of_each_other_in_an_old_ring():
    application, _ = started(FORMER_MEMBERS)
    for address in application.providers():
        application.delete(address)
    members = [application.lab.listening[application.provider(has_leader_topology=True)] for _ in range(3)]
    assert application.seconds_until(lambda: all(len(m.electorate(m.group).alive) == 3 for m in members)) <= 10


@pytest.mark.parametrize("former_members", [0, FORMER_MEMBERS])
def test_quiet_ring_gets_no_message_and_one_request_for_a_report_in_each_sweep(former_members):
    application, _ = started(former_members)
    application.run(30)
    application.client.reset_mock()
    application.run(150)
    assert (application.client.send.call_count, application.client.fetch_state.call_count) == (0, 10)
    assert application.result.age.members == former_members


def test_young_ring_gets_no_copies():
    application, consumer = started(0)
    application.roll_out()
    times(application, consumer)
    assert not [repair for repair in application.sent if repair.kind is MessageKind.COPY]


def test_copies_grow_with_the_change_and_not_with_the_age():
    counts = []
    for former_members in (100, FORMER_MEMBERS):
        application, _ = started(former_members)
        application.sent.clear()
        application.provider()
        application.run(30)
        counts.append(sum(repair.kind is MessageKind.COPY for repair in application.sent))
    assert max(counts) <= 5, "the new pod needs two rumors, and three pods need its rumor"


def test_old_ring_learns_of_each_departure_in_a_long_rollout():
    """A Supervisor announces its own departure to ten listed members, and in an old ring those are former ones."""
    application, consumer = started(0)
    for _ in range(8):
        application.provider()
    application.make_old(FORMER_MEMBERS)
    for old in application.providers()[1:]:
        application.delete(old)
        assert application.seconds_until(lambda old=old: old not in application.members(consumer)) <= 3
        application.run(4)
