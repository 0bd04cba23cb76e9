"""Test when a service counts as up after a change of its configuration."""

from dataclasses import replace

import pytest

from testbed.rings.model.pods import numbered_pod
from tests.rings.binds.application import Application
from webhook.rings.gossip.reported import Crashes, Process, SupervisorIdentity
from webhook.rings.gossip.reported_services import LoadedService
from webhook.rings.observation.container_state import ContainerState
from webhook.rings.observation.crash_loops import CrashCounter
from webhook.rings.observation.reconfiguration import Outcome, Reconfiguration


def report(digest, pid, crashed_at=None):
    crashes = None if crashed_at is None else Crashes(1, "run", crashed_at)
    process, service = Process(pid, 0, has_ended_before=False), LoadedService("web.default", digest=digest)
    return SupervisorIdentity("id", "web", frozenset(), crashes, process, service=service)


def test_start_of_a_service_changes_only_with_its_pid():
    container, starts = ContainerState(numbered_pod(1), 0, CrashCounter(0)), []
    for since, pid in enumerate((7, None, 7, 8), start=1):
        container.record(replace(report(1, pid), process=Process(pid, since, has_ended_before=True)), since)
        starts.append(container.service_started_at)
    assert starts == [1, 1, 1, 4]


@pytest.mark.parametrize(
    ("reports", "outcomes"),
    [
        pytest.param({2: (1, 30)}, "ppppuuuuuuuu", id="a hook reloads it"),
        pytest.param({2: (1, None), 4: (1, 31)}, "pppppppppuuu", id="it restarts"),
        pytest.param({2: (1, None), 4: (1, 31), 8: (1, None, 8)}, "ppppppppcccc", id="it crashes after four seconds"),
        pytest.param({}, "ppppppppppuu", id="only a comment has changed"),
        pytest.param({1: (0, None, 1), 2: (1, None, 1), 3: (1, 31)}, "ppppppppuuuu", id="it is corrected"),
        pytest.param({1: (0, None, 1)}, "ppppppppppcc", id="it crashes without having loaded the change"),
    ],
)
def test_outcome_in_each_second(reports, outcomes):
    identity, seen = report(0, 30), ""
    change = Reconfiguration.begin(identity, 0.0)
    for second in range(len(outcomes)):
        identity = report(*reports[second]) if second in reports else identity
        change.record(identity, second)
        seen += change.outcome.value[0]
        assert (change.next_check(second) is not None) == seen.endswith("p")
    assert seen == outcomes


def test_round_reports_a_crash_after_a_change_although_the_pod_stays_ready():
    application = Application()
    application.lab.clock.epoch = application.now
    address = application.provider(config_generation="good")
    application.run(30)
    service = application.lab.listening[address].service

    def change(port, exits_after):
        service.package = replace(service.package, exits_after=exits_after, hooks=frozenset())
        application.configs[address] = f"port = {port}"
        application.change(address, config_generation=str(port))
        outcomes = []
        for _ in range(20):
            application.run(1)
            outcomes += [supervisor.reconfiguration for supervisor in application.result.supervisors]
        return list(dict.fromkeys(outcomes))

    assert change(1, exits_after=3) == [Outcome.PENDING, Outcome.CRASHED]
    assert change(2, exits_after=None) == [Outcome.PENDING, Outcome.UP]


def test_supervisor_that_reports_no_process_leaves_the_decision_to_readiness():
    container = ContainerState(numbered_pod(1), 0.0, CrashCounter(0.0))
    container.record(replace(report(0, 30), process=None), 1.0)
    assert container.config_outcome is None
