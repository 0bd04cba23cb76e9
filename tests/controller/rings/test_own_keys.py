"""Test that the controller uses a user's ring key exactly where it may, and only for containers that have it."""

import base64
from collections import Counter
from datetime import UTC, datetime
from types import SimpleNamespace
from typing import Any

import pytest

from testbed.rings.model.pods import SHARED, keyed_pod
from testbed.servers.apiserver import Call
from tests.controller.rings.harness import Api, Harness, Object
from webhook.common.kube.client import ApiError
from webhook.common.names.rings import Ring
from webhook.controller.core.reconciliation import Reconciliation
from webhook.controller.rounds import own_keys
from webhook.diagnosis.formatting import finding_lines
from webhook.rings.core.keys import RingKey
from webhook.rings.core.pods import RingPod
from webhook.rings.gossip.reported import Election, ReportedState
from webhook.rings.gossip.rumors import ElectionRumor
from webhook.rings.messages import Message, MessageKind
from webhook.rings.observation.supervisors import LiveSupervisor
from webhook.rings.reporting.health import KeyProblem
from webhook.rings.reporting.health_findings import health_findings
from webhook.rings.reporting.health_json import from_text
from webhook.rings.rounds.result import RoundResult

OLD, NEW = RingKey("ours-20250101000000", bytes(range(32))), RingKey("ours-20260101000000", bytes(range(32, 64)))
CREATED = 1_700_000_000


def timestamp(seconds_after_creation: int) -> str:
    return datetime.fromtimestamp(CREATED + seconds_after_creation, UTC).isoformat()


def pod(namespace: str = "infra", *, started: int | None = 100, **fields: Any) -> RingPod:
    start = {"created": CREATED - 60, "running_since": None if started is None else CREATED + started}
    return keyed_pod(namespace, **({"key_secret": "ours"} | start | fields))


class AuthorizingApi(Api):
    """Lets the controller read only the Secrets in `granted`."""

    def __init__(self) -> None:
        super().__init__()
        self.granted: set[str] = set()

    def store(self, key: RingKey, namespace: str = "infra", *, at: int = 0, entry: str = "ring-key") -> Object:
        manager = {"time": timestamp(at), "fieldsV1": {"f:data": {f"f:{entry}": {}}}}
        labeler = {"time": timestamp(9999), "fieldsV1": {"f:metadata": {"f:labels": {}}}}
        stored = self.objects["secrets"][f"{namespace}/ours"] = {
            "metadata": {"creationTimestamp": timestamp(0), "managedFields": [manager, labeler]},
            "data": {entry: base64.b64encode(key.text.encode()).decode()},
        }
        return stored

    def serve(self, call: Call) -> Any:
        if call.verb == "get" and call.key not in self.granted:
            self.calls.append("refused")
            return 403
        if call.resource == "selfsubjectreviews":
            return {"status": {"userInfo": {"username": "system:serviceaccount:platform:rings"}}}
        if call.resource == "selfsubjectaccessreviews":
            name = "{namespace}/{name}".format(**call.body["spec"]["resourceAttributes"])
            return {"status": {"allowed": name in self.granted}}
        return super().serve(call)


class KeyHarness(Harness):
    """A controller that may read the Secret infra/ours."""

    def __init__(self, api: AuthorizingApi | None = None, key_check: float = 0) -> None:
        super().__init__(AuthorizingApi() if api is None else api, key_check=key_check)
        self.own = self.rings.rounds.keys
        if api is None:
            self.api.store(OLD)
            self.api.granted.add("infra/ours")

    def keys_of(self, *pods: RingPod) -> list[object]:
        """Reconcile the pods, and return the key of each, or the reason why it is unknown."""
        assert self.reconcile(*pods).error is None
        return [self.rings.rounds.keys.material(p) or self.own.problem(p) for p in pods]


@pytest.fixture
def clock(monkeypatch: pytest.MonkeyPatch) -> SimpleNamespace:
    clock = SimpleNamespace(now=1000.0)
    monkeypatch.setattr(own_keys, "time", SimpleNamespace(monotonic=lambda: clock.now))
    return clock


def test_key_follows_the_permission_with_a_single_refusal() -> None:
    harness = KeyHarness()
    harness.api.granted.clear()
    assert harness.keys_of(pod()) == harness.keys_of(pod()) == [KeyProblem.FORBIDDEN]
    harness.api.granted.add("infra/ours")
    assert harness.keys_of(pod(), pod(started=None)) == [OLD.material] * 2
    harness.api.granted.clear()
    assert harness.keys_of(pod()) == harness.keys_of(pod()) == [KeyProblem.FORBIDDEN]
    assert harness.api.calls.count("refused") == 1


def test_withdrawn_key_is_kept_until_the_group_has_a_ready_leader() -> None:
    harness, member = KeyHarness(), {"has_leader_topology": True, "uid": "1"}
    harness.keys_of(pod(**member))
    harness.api.granted.clear()
    assert harness.keys_of(pod(**member)) == [OLD.material]
    assert harness.keys_of(pod(**member, leader_label="true", ready=False)) == [OLD.material]
    assert harness.keys_of(pod(**member, leader_label="true", ready=True)) == [KeyProblem.FORBIDDEN]


def test_key_stays_while_the_api_server_fails_or_the_secret_is_deleted() -> None:
    harness = KeyHarness()
    harness.keys_of(pod())
    del harness.api.objects["secrets"]["infra/ours"]
    assert harness.keys_of(pod()) == [OLD.material]
    assert KeyHarness(harness.api).keys_of(pod()) == [KeyProblem.INVALID]
    harness.api.refusals["secrets"] = ApiError(503, "ServiceUnavailable", "")
    assert harness.reconcile(pod()).error
    assert harness.own.material(pod()) == OLD.material


def test_pod_gets_only_the_entry_that_it_refers_to_in_its_own_namespace() -> None:
    harness = KeyHarness()
    harness.api.store(NEW, "shop", entry="other")
    pods = pod(), pod("shop"), pod("shop", key_entry="other"), pod(key_secret="theirs")
    assert harness.keys_of(*pods) == [OLD.material, *[KeyProblem.FORBIDDEN] * 3]
    harness.api.granted.add("shop/ours")
    assert harness.keys_of(*pods) == [OLD.material, KeyProblem.INVALID, NEW.material, KeyProblem.FORBIDDEN]


def test_each_container_has_the_key_of_its_start() -> None:
    harness, older, newer = KeyHarness(key_check=60), pod(started=-2), pod(started=300)
    assert harness.keys_of(older) == [OLD.material], "the node's clock may be behind"
    harness.api.store(NEW, at=200)
    assert harness.keys_of(older, newer) == [OLD.material, NEW.material]
    assert KeyHarness(harness.api).keys_of(older, newer) == [KeyProblem.CHANGED, NEW.material]


def test_change_of_labels_is_no_change_of_the_key_if_that_can_be_known() -> None:
    harness = KeyHarness()
    harness.keys_of(pod())
    stored = harness.api.store(OLD, at=200)
    assert harness.keys_of(pod()) == [OLD.material]
    stored["immutable"] = True
    assert KeyHarness(harness.api).keys_of(pod()) == [OLD.material]


def test_standby_reads_the_keys_of_leader_groups_and_checks_again() -> None:
    harness, member = KeyHarness(key_check=60), pod(has_leader_topology=True)
    harness.leading = False
    harness.watch(member, ring=SHARED)
    delays: list[float] = []
    harness.queue.add_after = lambda _, seconds: delays.append(seconds)
    harness.controller._stand_by(SHARED)
    assert (harness.rings.rounds.keys.material(member), len(delays)) == (OLD.material, 1)


def test_checks_are_limited_and_a_namespace_with_many_does_not_delay_another(clock: SimpleNamespace) -> None:
    harness = KeyHarness(key_check=60)
    rings = [*(Ring("many", f"r{n}") for n in range(999)), Ring("shop", "default")]

    def load_all() -> list[float]:
        runs = [Reconciliation(ring, [pod(ring.namespace, ring=ring)]) for ring in rings]
        for run in runs:
            harness.own.load(run, run.pods)
        return [delay for run in runs for delay in run.requeue_delays]

    load_all()
    clock.now += 2
    assert load_all() == [198] * 999 + [8]
    assert Counter(harness.api.calls) == {"create selfsubjectaccessreviews /": 1000, "create selfsubjectreviews /": 1}


@pytest.mark.parametrize(
    ("label", "terms", "is_known"),
    [("", [1] * 5, False), ("", [1, 1, 2, 2, 3], True), ("true", [1] * 5, True)],
    ids=["no response", "its election changes", "the group has its label"],
)
def test_key_that_a_supervisor_ignores_is_given_up(
    clock: SimpleNamespace, label: str, terms: list[int], is_known: bool
) -> None:
    harness, member = KeyHarness(), pod(has_leader_topology=True, leader_label=label, uid="1")
    harness.keys_of(member)
    for term in terms:
        group = member.service_group
        reported = ReportedState({}, {group: Election(group, term, "a", finished=True)})
        supervisor = LiveSupervisor(member, "a", reported=reported)
        sent = Message(MessageKind.FAILOVER, supervisor, ElectionRumor("b", group, term))
        harness.rings.rounds.on_round(SHARED, RoundResult([supervisor], [sent]))
        clock.now += 3
    assert harness.keys_of(member) == [OLD.material if is_known else KeyProblem.CHANGED]
    assert harness.keys_of(pod(uid="1", started=500)) == [OLD.material], "a new container gets another try"


def advice(state: str) -> list[str]:
    return [finding.advice for finding in health_findings(SHARED, from_text(state))]


def test_finding_has_the_commands_for_each_namespace_unless_a_name_is_forged() -> None:
    harness, pods = KeyHarness(), (pod(), pod("shop"), pod("bank"))
    harness.keys_of(*pods)
    harness.rings.rounds.on_round(SHARED, RoundResult([LiveSupervisor(p, p.namespace) for p in pods]))
    state = harness.rings.healing.states.state(SHARED)
    assert [text.partition("run: ")[2] for text in advice(state)] == [
        f"kubectl -n {namespace} create role habitat-webhook-ours --verb=get --resource=secrets --resource-name=ours "
        f"&& kubectl -n {namespace} create rolebinding habitat-webhook-ours --role=habitat-webhook-ours "
        "--serviceaccount=platform:rings"
        for namespace in ("bank", "shop")
    ]
    finding = list(health_findings(SHARED, from_text(state)))[-1]
    assert " && ".join(line.strip() for line in finding_lines(finding, 60)[-2:]) == finding.advice.partition("run: ")[2]
    for name in ("ours", "platform:rings"):
        forged = advice(state.replace(name, f"{name} --verb list"))
        assert forged
        assert not any("kubectl" in text for text in forged)
