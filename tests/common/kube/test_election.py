import contextlib
import threading
from typing import Any, Self
from unittest.mock import Mock

import pytest
from urllib3.exceptions import ReadTimeoutError

from testbed.controlplane.client import wait_for
from testbed.servers.apiserver import FakeApiServer
from tests.common.kube.conftest import CapturedLog
from tests.controller.follow.clock import Clock
from webhook.common.kube.client import Client
from webhook.common.kube.election import LeaseElection
from webhook.common.kube.errors import none_on_status

TIMES = {"duration": 4.0, "renew_deadline": 2.0, "retry_period": 0.3}
TERM = ["started", "stopped"]


class Candidate:
    """Runs an election on a thread. It appends to `terms` when its work starts and stops."""

    def __init__(self, client: Any, namespace: str, identity: str, log: CapturedLog, terms: list[str], **options: Any):
        callbacks = {
            "on_started_leading": lambda: terms.append("started"),
            "on_stopped_leading": lambda: terms.append("stopped"),
        }
        self.election = LeaseElection(client, namespace, "test", identity, log=log, **(TIMES | callbacks | options))
        self._stop = threading.Event()
        self._thread = threading.Thread(target=self.election.run, args=[self._stop])

    def __enter__(self) -> Self:
        self._thread.start()
        return self

    def __exit__(self, *_error: object) -> None:
        self._stop.set()
        self._thread.join()


@pytest.fixture
def leases(namespace: str) -> str:
    return f"/apis/coordination.k8s.io/v1/namespaces/{namespace}/leases"


def test_election_has_one_leader_at_a_time(client: Client, namespace: str, leases: str, log: CapturedLog) -> None:
    terms: list[str] = []
    with contextlib.ExitStack() as stack:
        everyone = [stack.enter_context(Candidate(client, namespace, str(n), log, terms)) for n in range(5)]
        for ended in range(5):
            wait_for("the next term", lambda ended=ended: len(terms) > 2 * ended)
            [leader] = [candidate for candidate in everyone if candidate.election.leading]
            leader.__exit__()
            assert not leader.election.leading
    assert terms == TERM * 5
    lease = client.get(f"{leases}/test")["spec"]
    assert (lease["holderIdentity"], lease["leaseDurationSeconds"], lease["leaseTransitions"]) == ("", 1, 4)


def test_election_respects_changes_to_the_lease(client: Client, namespace: str, leases: str, log: CapturedLog) -> None:
    path, terms = f"{leases}/test", []
    client.create(leases, {"metadata": {"name": "test", "labels": {"by": "user"}}, "spec": {}})
    with Candidate(client, namespace, "me", log, terms):
        wait_for("the leader", lambda: terms)
        lease = client.patch(path, {"spec": {"holderIdentity": "an administrator", "leaseDurationSeconds": 1}})
        assert (lease["metadata"]["labels"], lease["spec"]["leaseTransitions"]) == ({"by": "user"}, 1)
        wait_for("a new term, after the second that the other one promised", lambda: len(terms) == 3)
        client.delete(path)
        wait_for("the lease to be recreated", lambda: none_on_status(lambda: client.get(path), 404))
    assert terms[-1] == "stopped"


def lease_spec(api: FakeApiServer) -> dict[str, Any]:
    (lease,) = api.objects["leases"].values()
    return lease["spec"]


@pytest.fixture
def clock(monkeypatch: pytest.MonkeyPatch) -> Clock:
    fake = Clock(0)
    monkeypatch.setattr("webhook.common.kube.election.boot_clock", fake.monotonic)
    return fake


def test_election_ends_the_term_while_a_call_hangs(log: CapturedLog, clock: Clock) -> None:
    api, terms = FakeApiServer(), []
    with Candidate(api.client(), "shop", "me", log, terms, renew_deadline=0.2, retry_period=0.02) as candidate:
        wait_for("the leader", lambda: terms)
        api.gate.clear()
        wait_for("a call that hangs", lambda: api.gate._cond._waiters)
        clock.sleep(0.2)
        wait_for("the deadline", lambda: terms == TERM)
        assert not candidate.election.leading
        api.gate.set()
        wait_for("the next term", lambda: len(terms) == 3)
        api.gate.clear()
        wait_for("a call that hangs", lambda: api.gate._cond._waiters)
    api.gate.set()
    assert (terms, candidate.election.leading) == (TERM * 2, False)
    assert lease_spec(api)["holderIdentity"] == "me", "a late renewal could follow a release"


def test_election_does_not_count_a_renewal_whose_response_was_lost(log: CapturedLog, clock: Clock) -> None:
    api, terms = FakeApiServer(), []
    with Candidate(api.client(), "shop", "me", log, terms, renew_deadline=0.2, retry_period=0.02):
        wait_for("the leader", lambda: terms)
        api.on_write = Mock(side_effect=ReadTimeoutError(None, "", "the response was lost"))
        for _ in range(2):  # each time less than the deadline, with renewals in between
            clock.sleep(0.15)
            wait_for("two renewals", lambda before=api.version: api.version > before + 1)
        wait_for("the end of the work", lambda: terms == TERM)
        api.on_write = Mock()
        wait_for("the next term", lambda: len(terms) == 3)
    assert (lease_spec(api)["holderIdentity"], lease_spec(api)["leaseTransitions"]) == ("", 0)
    assert (
        len(log.with_message("the lease cannot be read or written"))
        == len(log.with_message("the lease can be written again"))
        == 1
    )


def test_election_releases_the_lease_if_the_work_cannot_start(log: CapturedLog) -> None:
    api, terms, stop = FakeApiServer(), [], threading.Event()

    def fail() -> None:
        terms.append("started")
        if len(terms) >= 3:
            stop.set()
        raise RuntimeError("no")

    Candidate(api.client(), "shop", "me", log, terms, on_started_leading=fail).election.run(stop)
    assert terms == TERM * 2
    assert (lease_spec(api)["holderIdentity"], lease_spec(api)["leaseTransitions"]) == ("", 1)
    assert len(log.with_message("starting the leader's work failed")) == 2


def test_election_replaces_a_suspended_leader_after_its_duration(log: CapturedLog, clock: Clock) -> None:
    api = FakeApiServer()
    one = Candidate(api.client(), "shop", "one", log, [], duration=60).election
    two = Candidate(api.client(), "shop", "two", log, []).election
    one._try_acquire_or_renew()
    first = lease_spec(api)
    assert (first["holderIdentity"], first["leaseDurationSeconds"]) == ("one", 60)
    two._try_acquire_or_renew()
    clock.now = 100
    one._try_acquire_or_renew()
    assert first["renewTime"] == lease_spec(api)["acquireTime"] != lease_spec(api)["renewTime"]
    for now, leaders in {100: [one], 101.9: [one], 102: [], 159.9: [], 160: [two]}.items():
        clock.now = now
        two._try_acquire_or_renew()
        assert [election for election in (one, two) if election.leading] == leaders
    for _ in range(2):  # it wakes up, tries to renew, and then reads
        one._try_acquire_or_renew()
        assert (one.leading, lease_spec(api)["holderIdentity"]) == (False, "two")
