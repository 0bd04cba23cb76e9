"""No API server ever meets a leaf that it does not trust, in random histories with two simultaneous leaders.

Both reconcilers always believe that they lead, which is worse than an election allows. Between two API calls, a
reconciler can die, the other one can do all of its work, or time can pass. A user can empty a caBundle, request a
rotation, delete the CA, or restore an old one. API servers see a configuration up to LAG late, and watches lag too. A
webhook replica loads a new leaf at any time before its old one expires.

Three things do not count as failures: a caBundle that a user changed, until it is repaired; leaves that have expired;
and the minute after that.
"""

import functools
import random
from dataclasses import replace
from datetime import timedelta

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from certs import authorities as cas
from certs import bundle, leaf
from certs.authority import Authority
from certs.rotation import CaState, RotationPolicy, state
from certs.stores import ConflictError
from tests.certs.factories import DAY, NAMES
from tests.controller.certificates.fake_cluster import (
    CA,
    ConfigurationVersion,
    ReconcilerHarness,
    ServedLeaf,
    cluster_with_webhooks,
)
from tests.support.searches import tries
from webhook.common.kube.errors import ApiError
from webhook.common.kube.webhook_configurations import WebhookEntry

SETTLE = 60.0
LAG = 40.0
"""The maximum lag of an API server. The settling time exists to cover it, so it is shorter than that."""

RECOVERY = LAG + 60.0
"""How long after the replacement of an expired leaf some API servers may not trust the new one.

They trusted no valid leaf before, either. The same holds for a caBundle that no reconciler has checked since.
"""

POLICY = RotationPolicy(NAMES, ca_lifetime=60 * DAY, leaf_lifetime=15 * DAY, settle_time=timedelta(seconds=SETTLE))
EXAMPLES = tries(quick=4, ci=15, thorough=400)


@pytest.fixture(autouse=True)
def _cache_parsing(monkeypatch: pytest.MonkeyPatch) -> None:
    """Parse each bundle and CA, and check each signature, only once. The simulation repeats them often."""
    for pure in ("parse", "_is_signed_by"):
        monkeypatch.setattr(bundle, pure, functools.cache(getattr(bundle, pure)))
    monkeypatch.setattr(Authority, "load", functools.cache(Authority.load))


class KilledError(BaseException):
    """The process of a reconciler dies here."""


class Simulation:
    """Two reconcilers, two API servers, three webhook replicas, and a random number generator."""

    def __init__(self, rng: random.Random, policy: RotationPolicy = POLICY) -> None:
        self.rng = rng
        self.policy = policy
        self.cluster = cluster_with_webhooks()
        self.reconcilers = [self._new_reconciler(), self._new_reconciler()]
        self.served: list[ServedLeaf | None] = [None, None, None]
        self.visible: list[dict[str, int]] = [dict.fromkeys(self.cluster.history, 0) for _ in range(2)]
        self._depth = 0
        self._last_checked: object = None
        self.cluster.api.on_call = self._interfere

    def _new_reconciler(self) -> ReconcilerHarness:
        return ReconcilerHarness(self.cluster, policy=self.policy, late=lambda: self.rng.choice((0, 0, 0, 1, 2)))

    def _interfere(self, _call: str) -> None:
        """Let random things happen while a reconciler waits for an API call."""
        self.assert_trusted()
        draw = self.rng.random()
        if draw < 0.03:
            raise KilledError
        if draw < 0.06 and self._depth == 1:
            for _ in range(12):  # The call takes minutes, in which another reconciler finishes a rotation.
                self.reconcile(self.rng.randrange(2))
                self.advance(10)
        elif draw < 0.15 and self._depth < 2:
            self.reconcile(self.rng.randrange(2))
        elif draw < 0.25:
            self.random_event()

    def reconcile(self, number: int) -> None:
        """Run one reconciliation, during which the reconciler may die."""
        self._depth += 1
        try:
            self.reconcilers[number].reconcile()
        except KilledError:
            self.reconcilers[number] = self._new_reconciler()
        except ApiError as error:
            if error.status != 409:
                raise
        except ConflictError:
            raise AssertionError("a reconciler did not handle a write conflict") from None
        finally:
            self._depth -= 1
        self.assert_trusted()

    def random_event(self) -> None:
        draw = self.rng.random()
        if draw < 0.55:
            self.advance(self.rng.uniform(1, 20))
        elif draw < 0.70:
            self.reload_replica()
        elif draw < 0.80:
            name = self.rng.choice(list(self.cluster.history))
            index = self.rng.randrange(len(self.cluster.configuration(name).entries))
            self.cluster.set_bundle(name, index, self.rng.choice((b"", b"x")))
        elif draw < 0.88 and CA in self.cluster.secrets:
            self.cluster.request_renewal(CA)
        elif draw < 0.89:
            self.cluster.secrets.pop(CA, None)
        elif draw < 0.90:
            self.restore()
        elif draw < 0.97:
            # No reconciler runs during this time, and afterwards all have caught up.
            self.advance(3600 * self.rng.uniform(1, 60))
        else:
            self.cluster.advance(0, jump=40 * DAY)
        self.assert_trusted()

    def restore(self) -> None:
        """Restore an old CA Secret. After that, only the current leaf is known to be in use."""
        if self.cluster.served and set(self.served) == {self.cluster.served[-1]}:
            backup = self.rng.choice(self.cluster.backups)
            signer = cas.decode(backup.data).current.certificate
            if all(bundle.is_valid_at(c, self.cluster.now) for c in (signer, self.cluster.served[-1].certificate)):
                self.cluster.put(CA, backup)

    def advance(self, seconds: float) -> None:
        self.cluster.advance(seconds)
        for visible in self.visible:
            for name, history in self.cluster.history.items():
                late = max(n for n, v in enumerate(history) if n == 0 or v.since <= self.cluster.elapsed - LAG)
                visible[name] = self.rng.randint(max(late, visible[name]), len(history) - 1)

    def reload_replica(self) -> None:
        """Let one replica load the leaf that it has, or any newer one."""
        if self.cluster.served:
            number = self.rng.randrange(len(self.served))
            loaded = self.served[number]
            first = self.cluster.served.index(loaded) if loaded else 0
            self.served[number] = self.rng.choice(self.cluster.served[first:])

    def assert_trusted(self) -> None:
        inputs = self.cluster.now, self.cluster.elapsed, list(self.served), [dict(each) for each in self.visible]
        if inputs == self._last_checked:
            return  # Stored versions never change, so the result would be the same.
        for number, visible in enumerate(self.visible):
            for name, index in visible.items():
                version = self.cluster.history[name][index]
                if version.ours:
                    for entry in version.configuration.entries:
                        self._assert_entry_trusts(number, version, entry)
        self._last_checked = inputs

    def _assert_entry_trusts(self, server: int, version: ConfigurationVersion, entry: WebhookEntry) -> None:
        text, where = entry.bundle, f"{version.configuration.name}/{entry.name}"
        if not text or text == b"x":
            return  # the repair of another entry of the same configuration was seen first
        for number, served in enumerate(self.served):
            if served is None:
                continue
            if served.late and (
                self.cluster.elapsed < served.stored_at + RECOVERY or version.since <= served.stored_at
            ):
                continue
            if bundle.is_valid_at(served.certificate, self.cluster.now):
                issuer = bundle.find_issuer(served.certificate, bundle.parse(text))
                assert issuer is not None, f"API server {server} does not trust replica {number} at {where}"
                assert bundle.is_valid_at(issuer, self.cluster.now)


@given(seed=st.integers(0, 2**64))
@settings(max_examples=EXAMPLES, deadline=None, derandomize=EXAMPLES < 400, database=None)
def test_every_api_server_always_trusts_every_replica_and_the_state_converges(seed: int) -> None:
    run_simulation(Simulation(random.Random(seed)))


def run_simulation(simulation: Simulation) -> None:
    rng = simulation.rng
    for _ in range(120):
        if rng.random() < 0.5:
            simulation.reconcile(rng.randrange(2))
        simulation.advance(rng.uniform(1, 15))
        simulation.reload_replica()
        if rng.random() < 0.3:
            simulation.random_event()
    # Then the disturbances stop, and a single reconciler must converge.
    simulation.cluster.api.on_call = lambda _call: None
    last = ReconcilerHarness(simulation.cluster, policy=simulation.policy)
    for _ in range(30):
        last.reconcile()
        simulation.advance(10)
        simulation.assert_trusted()
    assert simulation.cluster.is_consistent()
    authorities = simulation.cluster.authorities()
    assert state(authorities, simulation.cluster.now) is CaState.STABLE
    assert bundle.find_issuer(simulation.cluster.leaf().certificate, [authorities.current.certificate])
    assert simulation.cluster.now < leaf.renewal_time(simulation.cluster.leaf().certificate)


def test_unattended_rotations_keep_every_leaf_trusted() -> None:
    """Steps of up to two days: no leaf ever expires, and old CAs do not pile up."""
    rng = random.Random(0)
    simulation = Simulation(rng)
    simulation.cluster.api.on_call = lambda _call: None
    seen_cas = set()
    for _ in range(125):
        for _ in range(8):
            simulation.reconcile(0)
            simulation.advance(10)
        simulation.served = [simulation.cluster.served[-1]] * 3
        simulation.assert_trusted()
        assert bundle.is_valid_at(simulation.cluster.leaf().certificate, simulation.cluster.now)
        assert len(simulation.cluster.authorities().certificates) <= 3
        seen_cas.add(bundle.fingerprint(simulation.cluster.authorities().current.certificate))
        simulation.advance(86400 * rng.uniform(0.1, 2))
    assert len(seen_cas) >= 3


def test_simulation_detects_a_rotation_without_settling_time() -> None:
    """A model that accepts a wrong design proves nothing about the right one."""
    with pytest.raises(AssertionError, match="does not trust replica"):
        run_simulation(Simulation(random.Random(0), replace(POLICY, settle_time=timedelta(0))))
