"""A controller without the Lease restores binds to Services, and never replaces a newer one."""

from dataclasses import replace

import pytest

from tests.rings.binds.application import CLUSTER_IP, Application
from webhook.rings.binds.neighbors import Neighbors
from webhook.rings.binds.repeater import REPORT_SECONDS
from webhook.rings.gossip import reported, reported_services
from webhook.rings.gossip.rumors import ElectionRumor
from webhook.rings.rounds.runner import RoundRunner

OLD, NEW = (CLUSTER_IP, {"port": 80}), ("10.96.0.81", {"port": 80})


class Outage:
    """A provider, a consumer with its bind, and a standby whose cache of pods and Services no longer changes."""

    def __init__(self, **options):
        self.app = app = Application()
        app.lab.clock.epoch = app.now
        app.service()
        app.provider(**options)
        self.consumer = app.consumer("backend:service/web", **options)
        app.run(10)
        self.pods, services, self.sent = list(app.pods.values()), dict(app.services), []
        self.standby = RoundRunner(
            app.client, allowed=lambda: False, neighbors=Neighbors(lambda *name: services.get(name))
        )

    @property
    def bind(self):
        return self.app.first(self.consumer)

    def run(self, seconds):
        for _ in range(seconds):
            self.result = self.standby.run(self.pods, self.app.now, standby=True, repeats_binds=True)
            self.sent += self.result.sent
            self.app.run(1)

    def restart(self, **options):
        """Stop the active controller, and restart the consumer's container."""
        self.app.stop_controller()
        self.app.restart_container(self.consumer, **options)

    def requests(self, method):
        return [call.args[0].address for call in getattr(self.app.client, method).call_args_list]


@pytest.mark.parametrize("gossips", [True, False])
@pytest.mark.parametrize("restart", [{"member_id": "next"}, {"stop": "kill"}, {"stop": "terminate"}], ids=str)
@pytest.mark.parametrize("seconds_before", [0, 3])
def test_restarted_consumer_gets_its_bind(gossips, restart, seconds_before):
    outage = Outage(gossips=gossips)
    outage.run(seconds_before)
    outage.restart(**restart)
    outage.run(10)
    assert (outage.bind, outage.app.bind(outage.consumer).leader.sys["ip"]) == (OLD, CLUSTER_IP)
    outage.app.start_controller()
    outage.app.run(10)
    assert outage.app.firsts(outage.consumer) == [OLD]


def test_newer_bind_is_not_replaced_and_is_the_one_that_is_repeated():
    outage = Outage(gossips=False)
    outage.run(3)
    outage.app.service(clusterIP=NEW[0], ports=[{"port": 81, "targetPort": "http"}])
    outage.run(int(REPORT_SECONDS) + 5)
    assert (outage.bind, outage.sent) == ((NEW[0], {"port": 81}), [])
    outage.restart(member_id="next")
    outage.run(10)
    assert outage.bind == (NEW[0], {"port": 81})


def test_active_controller_comes_first():
    outage = Outage(gossips=False)
    outage.app.service(clusterIP=NEW[0])
    outage.restart(member_id="next")
    outage.run(2)
    outage.app.start_controller()
    outage.run(10)
    assert outage.app.firsts(outage.consumer) == [NEW]


def test_first_rumor_of_the_active_controller_outranks_a_repeated_one():
    outage = Outage(gossips=False)
    outage.restart(member_id="next")
    outage.run(10)
    [active], [repeated] = outage.app.sent, outage.sent
    assert repeated.rumor.incarnation < active.rumor.incarnation


@pytest.mark.parametrize(("restart", "is_higher"), [({"member_id": "next"}, True), ({"stop": "terminate"}, False)])
def test_term_rises_only_for_a_consumer_that_is_not_in_the_group_yet(restart, is_higher):
    outage = Outage(gossips=False)
    outage.restart(**restart)
    outage.run(10)
    rumors = (rumor for repair in (*outage.app.sent, *outage.sent) for rumor in repair.rumors)
    before, after = (rumor.term for rumor in rumors if isinstance(rumor, ElectionRumor))
    assert (after > before + 1) is is_higher, "a Supervisor opens the next term by itself"


def test_bind_from_an_earlier_outage_is_not_repeated():
    outage = Outage(gossips=False)
    outage.app.service(clusterIP=NEW[0])
    outage.run(8)
    outage.standby.stop_repeating_binds()
    outage.restart(member_id="next")
    outage.run(10)
    assert outage.bind == OLD, "this is what its cache has"


def test_standby_does_not_move_first():
    outage = Outage()
    app = outage.app
    app.provider()
    consumer = app.consumer()
    app.run(15)
    app.stop_controller()
    first, _ = app.first(consumer)
    outage.pods = [replace(pod, ready=pod.address != first, unready_since=0.0) for pod in app.pods.values()]
    outage.run(20)
    assert outage.sent == []


def test_running_consumer_is_polled_and_its_report_is_read_seldom():
    outage = Outage()
    outage.app.stop_controller()
    del outage.pods[0]
    outage.app.client.reset_mock()
    outage.run(40)
    assert len(outage.requests("fetch_state")) == 2
    assert 20 <= len(outage.requests("identify")) < 30


def test_consumer_that_does_not_answer_is_polled_with_backoff():
    outage = Outage()
    del outage.pods[0]
    outage.run(3)
    outage.app.network.silent.add(outage.consumer)
    outage.run(3)
    assert list(outage.result.unreachable) == [outage.pods[0].uid]


@pytest.mark.parametrize("reports_process", [True, False])
def test_only_the_poll_notices_the_restart_of_a_lone_consumer_with_the_same_id(reports_process, monkeypatch):
    outage = Outage()
    del outage.pods[0]
    if not reports_process:
        monkeypatch.setattr(reported, "_process", lambda _: None)
    outage.run(3)
    outage.restart()
    outage.run(12)
    assert (outage.bind, len(outage.sent)) == (OLD, 1)


def test_exports_that_were_too_large_to_keep_come_from_the_provider(monkeypatch):
    outage = Outage(gossips=False)
    with monkeypatch.context() as patched:
        patched.setattr(reported_services, "MAX_EXPORTS_BYTES", 0)
        outage.run(3)
    outage.restart(member_id="next")
    outage.run(10)
    assert outage.bind == OLD


def test_active_controller_keeps_its_views_although_each_round_stops_the_repetition():
    app = Outage().app
    app.runner.stop_repeating_binds()
    assert all(map(app.runner._deliverer.poller.views.of, app.result.supervisors))
