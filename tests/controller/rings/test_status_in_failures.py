"""Test what `status` says while the simulated cluster goes through failures and planned operations."""

from collections.abc import Iterator
from dataclasses import replace

import pytest

from testbed.rings.faults.actions import Actions
from testbed.rings.model.apiserver import Event, Volume, epoch
from testbed.rings.model.cluster import WORKERS, Cluster, Setup
from testbed.supervisor.running.service import HEALTHY
from webhook.cli.output.ring_tree import Style
from webhook.cli.output.status_json import as_json
from webhook.cli.output.status_text import render
from webhook.common.findings.model import Severity
from webhook.common.findings.pod_causes import Cause
from webhook.diagnosis.status.causes import UnreadyReason
from webhook.diagnosis.status.examine import build_report
from webhook.diagnosis.status.report import RingReport, Scope
from webhook.diagnosis.status.services import Evidence
from webhook.rings.core.pod_parser import ring_pod

STATEFUL = Setup(stateful_set=True, volume=Volume.CLAIM)
ABOUT_THE_NETWORK = {"ControllerBlocked", "NotJoined", "RingSplit", "DeadPeer"}


class Watched:
    """A simulated cluster, and what `status` says about it."""

    def __init__(self, setup: Setup) -> None:
        self.cluster = Cluster(setup, seed=1)
        self.actions = Actions(self.cluster)
        self._parsed = {}

    def _parse(self, pod):
        if pod.version not in self._parsed:
            self._parsed[pod.version] = ring_pod(pod.json())
        return self._parsed[pod.version]

    def report(self, **evidence) -> RingReport:
        server = self.cluster.server
        pods, services = [*map(self._parse, server.pods.values())], [*server.objects["services"].values()]
        return build_report(pods, services, {}, Scope(), Evidence(now=epoch(self.cluster.clock.now), **evidence))

    def warnings(self) -> list[Event]:
        return [event for event in self.cluster.server.events if event.type == "Warning"]

    def run(self, seconds: float) -> dict[str, str]:
        """Return the errors that `status` shows at any time, with their first message."""
        errors, steps = {}, min(int(seconds * 2), 120)
        for _ in range(steps):
            self.cluster.run(seconds / steps)
            findings = self.report().all_findings
            errors = {f.kind.code: f.message for f in findings if f.kind.severity is Severity.ERROR} | errors
        return errors

    def lines(self) -> list[str]:
        text = render(self.report(), Style(epoch(self.cluster.clock.now)))
        print(text)
        return text.split("\n")

    def codes(self) -> list[str]:
        return [finding.kind.code for finding in self.report().all_findings]


@pytest.fixture
def start() -> Iterator:
    started = []

    def start(setup: Setup = STATEFUL) -> Watched:
        started.append(watched := Watched(setup))
        assert watched.run(45) == {}, "the first start shows an error"
        return watched

    yield start
    for watched in started:
        watched.cluster.close()


@pytest.mark.parametrize("failure", ["power_off", "cut_off"])
def test_lost_node_of_the_leader_is_named_until_it_is_back(start, failure):
    watched = start()
    leader = watched.cluster.labeled
    name, node = leader.stored.name, leader.stored.node
    getattr(watched.actions, failure)(leader, 400)
    errors = watched.run(11)
    finding, advice, *rest = watched.lines()
    assert not any(line.endswith("3 ready") for line in rest)
    assert finding.startswith("error NodeLost: Ring/default in namespace apps: ")
    assert finding.endswith(f"node {node} does not answer. Pods on it: {name} (leader of web.default)")
    assert "A follower that has the data takes over" in advice
    assert "about 50 seconds" in advice
    assert not any(f"{name} leads" in line or "all know each other" in line for line in rest)
    errors |= watched.run(60)
    assert "evicts its pods at about" in watched.lines()[1]
    errors |= watched.run(300)
    assert watched.codes() == ["NodeLost"]
    assert watched.lines()[1].endswith(f"kubectl delete pod {name} -n apps --force")
    assert errors.keys() <= {"NodeLost", "NoAnswer", "ElectionHeld", "NoLeader"}
    [event] = watched.warnings()
    assert (event.reason, f"node {node} does not answer" in event.note) == ("NodeLost", True)
    assert not watched.run(100).keys() & {"ControllerBlocked"}
    assert watched.codes() == []


def test_pod_that_waits_for_a_held_election_gets_no_advice_about_ports(start):
    watched = start()
    watched.actions.power_off(watched.cluster.labeled, 400)
    watched.run(13)
    waiting = UnreadyReason(Cause.NO_QUORUM, "the election of a leader is not over")
    report = watched.report(reasons={pod.uid: waiting for pod in watched.cluster.server.pods.values()})
    errors = {finding.kind.code for finding in report.all_findings if finding.kind.severity is Severity.ERROR}
    assert errors == {"NodeLost", "ElectionHeld"}


def test_pod_may_still_wait_for_an_election_that_has_just_ended(start):
    watched = start()
    former, waiting = watched.cluster.labeled, UnreadyReason(Cause.NO_QUORUM, "the election of a leader is not over")
    watched.actions.power_off(former, 400)
    assert watched.cluster.wait(lambda: watched.cluster.labeled not in (None, former))
    for seconds, is_reported in ((5, False), (15, True)):
        watched.cluster.run(seconds)
        report = watched.report(reasons={pod.uid: waiting for pod in watched.cluster.server.pods.values()})
        assert any(finding.kind is Cause.NO_QUORUM for finding in report.all_findings) is is_reported


def test_pod_on_a_lost_node_is_no_follower_and_only_a_note_once_it_is_replaced(start):
    watched = start(Setup())
    follower = next(pod for pod in watched.cluster.nodes.pods if pod is not watched.cluster.labeled)
    assert follower.stored.labels == {"habitat.sh/follower": "true"}
    watched.actions.power_off(follower, 1000)
    errors = watched.run(12)
    [ring] = as_json(watched.report(), 0)["rings"]
    [pod] = [pod for pod in ring["pods"] if pod["name"] == follower.stored.name]
    assert (pod["state"], pod["role"], ring["gossip"]["lostNodes"]["first"]) == ("node lost", None, [pod["node"]])
    assert (errors | watched.run(400)).keys() <= {"NodeLost", "NoAnswer"}
    assert watched.codes() == ["EvictedFromLostNode"]


def test_hanging_kubelet_is_not_a_lost_node(start):
    watched = start()
    leader = watched.cluster.labeled
    watched.actions.hang_kubelet(leader, 1000)
    watched.run(53)
    assert watched.run(30).keys() == {"KubeletHangs"}
    assert f"the kubelet of node {leader.stored.node} does not report, but its pods still run" in watched.lines()[0]
    assert [event.reason for event in watched.warnings()] == ["KubeletHangs"]


def test_group_of_two_waits_for_the_mark_and_says_so(start):
    watched = start(replace(STATEFUL, placement=WORKERS[:2]))
    watched.actions.power_off(watched.cluster.labeled, 1000)
    errors = watched.run(35)
    finding, advice, waiting, force, *_ = watched.lines()
    [survivor] = [pod.stored.name for pod in watched.cluster.nodes.pods if pod.running]
    assert "NodeLost" in finding
    assert "a few seconds after Kubernetes marks the node" in advice
    assert "WaitingForMajority" in waiting
    assert force.endswith(f"switchover statefulset/web -n apps --to {survivor} --force")
    assert not (errors | watched.run(40)).keys() & ABOUT_THE_NETWORK
    assert watched.codes() == ["NodeLost"]


def test_group_of_one_gets_no_advice_about_network_policies(start):
    watched = start(replace(STATEFUL, placement=WORKERS[:1]))
    watched.actions.power_off(watched.cluster.labeled, 1000)
    errors = watched.run(20)
    assert any("NoAnswer: Ring/default in namespace apps: web-0" in line for line in watched.lines()[:3])
    assert not (errors | watched.run(70)).keys() & ABOUT_THE_NETWORK
    assert watched.codes()[:2] == ["NotServing", "NodeLost"]
    advice = watched.lines()[3]
    assert "web.default has no other member" in advice
    assert advice.endswith("kubectl delete pod web-0 -n apps --force")


def test_label_that_is_briefly_missing_is_no_outage_of_a_group_with_passive_followers(start):
    watched = start(replace(STATEFUL, package=replace(HEALTHY, replicates=False)))
    watched.run(60)
    leader = watched.cluster.labeled.stored
    watched.cluster.server.update(leader, labels={k: v for k, v in leader.labels.items() if k != "habitat.sh/leader"})
    assert "NotServing" not in watched.codes()


def test_crash_loop_of_the_leader_comes_first(start):
    watched = start()
    watched.actions.crash_loop(watched.cluster.labeled, 1000)
    watched.run(25)
    assert "error ServiceCrashLoop" in watched.lines()[0]


def test_split_is_reported_while_it_lasts_and_not_long_after(start):
    watched = start()
    restore = watched.cluster.nodes.cut(WORKERS[:1], WORKERS[1:])
    watched.run(20)
    for _ in range(60):
        assert "RingSplit" in watched.run(1)
    restore()
    watched.run(19)
    assert watched.run(20) == {}


OPERATIONS = {
    "rollout": lambda watched: watched.actions.roll_out(),
    "drain": lambda watched: watched.actions.drain(watched.cluster.labeled, 0),
    "scale up": lambda watched: watched.actions.scale(None, 5),
    "scale down": lambda watched: watched.actions.scale(None, 1),
    "switchover": lambda watched: watched.actions.switch_over(None, 0),
}
SETUPS = {
    "StatefulSet": STATEFUL,
    "Deployment": Setup(package=replace(HEALTHY, copy_seconds=8)),
    "one pod": replace(STATEFUL, placement=WORKERS[:1]),
}


@pytest.mark.parametrize(
    ("operation", "setup"),
    [*((operation, "StatefulSet") for operation in OPERATIONS), ("rollout", "Deployment"), ("drain", "one pod")],
)
def test_planned_operation_shows_no_error(start, operation, setup):
    watched = start(SETUPS[setup])
    OPERATIONS[operation](watched)
    assert watched.run(60) | watched.run(40) == {}
    assert watched.cluster.workload.is_complete


def _stop_controllers(watched):
    watched.actions.kill_standby(None, 200)
    watched.actions.kill_controller(None, 200)


def _silence_followers(watched):
    for pod in watched.cluster.nodes.pods[1:]:
        watched.actions.panic(pod, 200)


def _slow_down_supervisors(watched):
    """Let nine in ten requests of the controllers time out."""
    watched.cluster.losses.rate = 0.9


@pytest.mark.parametrize("fault", [_stop_controllers, _silence_followers, _slow_down_supervisors])
@pytest.mark.parametrize("synchronous", [False, True])
def test_handover_that_does_not_end_is_an_error(start, fault, synchronous):
    """A synchronous leader keeps its label while it steps down, and stays Ready as a follower."""
    hooks = frozenset({"health-check", "reconfigure"})
    package = replace(HEALTHY, hooks=hooks, prints_position=synchronous, synchronous=synchronous)
    watched = start(replace(STATEFUL, package=package))
    cluster, former = watched.cluster, watched.cluster.labeled
    watched.actions.switch_over(None, 0)
    assert cluster.wait(lambda: not former.running.service.accepts_writes or not cluster.labeled, 10, 0.05)
    fault(watched)
    cluster.run(65)
    for _ in range(30):
        leader = cluster.labeled
        serves = leader and leader.stored.ready and leader.running.service.write(cluster.clock.now)
        assert watched.run(1) or serves
