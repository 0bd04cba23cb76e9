"""What the controller writes on a pod, sent with its own rights: it holds for the pod that was seen, as it was seen."""

from __future__ import annotations

import contextlib
import time
from collections.abc import Iterator
from dataclasses import replace

import pytest

from tests.controller.rings.live.installation import Installation, bare_pod
from tests.kube.conftest import KeptLog
from webhook.annotations.options import CONFIG_GENERATION, PEERS
from webhook.controller.rings.metrics import ControllerMetrics
from webhook.controller.rings.pods import Member, member
from webhook.controller.rings.reconcile.writes import Change, Writer
from webhook.kube.client import Client
from webhook.kube.election import NotLeadingError

OLD, NEW = ("192.0.2.1", "192.0.2.2"), ("192.0.2.3",)
GENERATION = "0123456789abcdef"


@pytest.fixture
def writer(rings: Installation) -> Iterator[Writer]:
    with contextlib.closing(Client.connect(rings.kubeconfig)) as client:
        made = Writer(client, workers=4, rings=1, allowed=lambda: True, metrics=ControllerMetrics(), log=KeptLog())
        yield made
        made.stop()


@pytest.fixture
def pod(namespace: str, admin: Client) -> Member:
    """An injected pod without a list; no controller runs."""
    return member(admin.create(f"/api/v1/namespaces/{namespace}/pods", bare_pod("redis-0")))


def write(writer: Writer, change: Change) -> Member:
    [written] = writer.write([change]).results
    assert written.member, written
    return written.member


def test_writer_changes_only_the_pod_and_the_values_that_it_has_seen(
    writer: Writer, admin: Client, pod: Member
) -> None:
    seen = write(writer, Change(pod, OLD, GENERATION))
    stale = [replace(seen, peers=peers) for peers in (None, (), OLD[:1])]
    stale += [replace(seen, uid="an-earlier-pod"), replace(seen, generation="fedcba9876543210")]
    batch = writer.write([Change(one, NEW, "0" * 16) for one in (*stale, replace(seen, name="redis-1"))], seconds=60)
    assert sorted(w.result for w in batch.results) == ["conflict"] * 5 + ["gone"]
    assert [writer.metrics.writes["peers", r]._value.get() for r in ("ok", "conflict", "gone", "error")] == [1, 5, 1, 0]
    assert {line["level"] for line in writer.log.said("pod not written")} == {"debug"}
    admin.patch(pod.path, {"metadata": {"annotations": {PEERS: None}}})
    assert not writer.write([Change(seen, NEW)]).well
    writer.allowed = lambda: False
    with pytest.raises(NotLeadingError):
        writer.write([Change(replace(seen, peers=None), NEW)])
    stored = member(admin.get(pod.path))
    assert (stored.peers, stored.generation) == (None, GENERATION)


def test_writer_replaces_any_text_whatever_else_has_changed(writer: Writer, admin: Client, pod: Member) -> None:
    """A blank line ends a Supervisor: such a list must neither be taken for a good one nor stay."""
    texts = ("", "\n", "192.0.2.1\n", "# a\r\n192.0.2.1", " 192.0.2.1 ", "é, x", "192.0.2.1\n" * 10_000)
    for number, text in enumerate(texts):
        seen = member(admin.patch(pod.path, {"metadata": {"annotations": {PEERS: text, CONFIG_GENERATION: text}}}))
        assert seen.peers not in (OLD[:1], None)
        admin.patch(pod.path, {"metadata": {"labels": {"round": str(number)}}})
        now = write(writer, Change(seen, OLD, GENERATION))
        assert (now.peers, now.generation) == (OLD, GENERATION)
    assert write(writer, Change(now, ())).peers == ()


def test_member_since_is_the_last_write_of_the_peers_and_of_nothing_else(writer: Writer, pod: Member) -> None:
    """It comes from managedFields, which has whole seconds."""
    before = int(time.time())
    first = write(writer, Change(pod, OLD))
    assert before <= first.since <= time.time()
    time.sleep(1.1)
    assert write(writer, Change(first, generation=GENERATION)).since == first.since
    assert write(writer, Change(first, NEW)).since > first.since
