"""Stop the active controller together with the leader of a group, as a drain of their node does."""

import threading
from contextlib import closing

import pytest

from testbed.rings.model.cluster import Cluster, Setup
from webhook.common.runtime.signals import delay_stop


def test_only_the_active_controller_is_busy_until_the_successor_has_the_label():
    with closing(Cluster(Setup(), 0)) as cluster:

        def busy() -> list[bool]:
            with cluster._time.installed():
                return [controller.rings.leaders.is_changing_a_leader() for controller in cluster.controllers.values()]

        assert cluster.wait(lambda: cluster.workload.is_available)
        assert busy() == [False, False]
        former = cluster.labeled
        cluster.workload.delete(former)
        cluster.run(1)
        assert busy() == [True, False]
        assert cluster.wait(lambda: not any(busy()), step=0.05)
        assert cluster.labeled not in (None, former)


@pytest.mark.parametrize("seed", [0, 14, 24])
def test_next_controller_begins_a_handover_in_its_first_round(seed, monkeypatch):
    """Its watch counts as current here. With one that lags, it rightly holds the election for a round."""
    monkeypatch.setattr("webhook.controller.leaders.feature.match_api_server", lambda *_, **__: True)
    phases = []
    with closing(Cluster(Setup(), seed, lambda *_, phase="", **__: phases.append(phase))) as cluster:
        cluster.run(50)
        cluster.workload.delete(cluster.labeled)
        cluster.run(0.5)
        cluster.shut_down(cluster.active.link.node)
        phases.clear()
        assert cluster.wait(lambda: any(phases))
        assert next(filter(None, phases)) == "HandingOver"


@pytest.mark.parametrize(("max_seconds", "checks_left"), [(3600, 0), (0, 2)])
def test_stop_is_delayed_until_the_work_is_done_or_the_time_is_over(max_seconds, checks_left):
    stop, busy = threading.Event(), [False, True, True]
    delayed = delay_stop(stop, busy.pop, max_seconds)
    assert not delayed.is_set()
    stop.set()
    assert delayed.wait(60)
    assert len(busy) == checks_left
