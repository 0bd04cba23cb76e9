"""Test, with the controller's own permissions, that a write applies only to the pod and the values that it has seen."""

import contextlib
import time
from collections.abc import Iterator
from dataclasses import replace

import pytest

from testbed.rings.installation import Installation, bare_pod
from testbed.samples.ring_pods import with_fields
from tests.controller.rings.harness import Harness
from webhook.common.kube.client import Client
from webhook.common.kube.election import NotLeadingError
from webhook.common.names.keys import CONFIG_GENERATION, PEERS
from webhook.controller.core.writes import AnnotationChange
from webhook.rings.core.pod_parser import ring_pod
from webhook.rings.core.pods import RingPod

OLD, NEW = ("192.0.2.1", "192.0.2.2"), ("192.0.2.3",)
GENERATION = "0123456789abcdef"


@pytest.fixture
def harness(rings: Installation) -> Iterator[Harness]:
    with contextlib.closing(Client.connect(rings.kubeconfig)) as client:
        with_client = Harness(client, workers=1)
        yield with_client
        with_client.reconciler.writer.stop()


@pytest.fixture
def pod(namespace: str, admin: Client) -> RingPod:
    """Create an injected pod. It has no peer list, because no controller runs."""
    return ring_pod(admin.create(f"/api/v1/namespaces/{namespace}/pods", bare_pod("redis-0")))


def write(harness: Harness, change: AnnotationChange) -> RingPod:
    assert harness.reconciler.writer.write([change]).results == {change.pod.uid: "ok"}
    [stored], _ = next(harness.api.list(change.pod.path.rpartition("/")[0]))
    return ring_pod(stored)


def test_writer_changes_only_the_pod_and_the_values_that_it_has_seen(
    harness: Harness, admin: Client, pod: RingPod
) -> None:
    seen = write(harness, AnnotationChange(pod, OLD, GENERATION))
    stale = [replace(seen, peers=peers) for peers in (None, (), OLD[:1])]
    stale += [replace(seen, uid="an-earlier-pod"), with_fields(seen, config_generation="fedcba9876543210")]
    writer = harness.reconciler.writer
    assert not any(writer.write([AnnotationChange(stale_pod, NEW, "0" * 16)]).succeeded for stale_pod in stale)
    assert writer.write([AnnotationChange(replace(seen, name="redis-1"), NEW)]).succeeded
    results = ("ok", "conflict", "gone", "error")
    assert [harness.metric("writes_total", kind="peers", result=result) for result in results] == [1, 5, 1, 0]
    assert {line["level"] for line in harness.log.with_message("pod not written")} == {"debug"}
    admin.patch(pod.path, {"metadata": {"annotations": {PEERS: None}}})
    assert not writer.write([AnnotationChange(seen, NEW)]).succeeded
    harness.leading = False
    with pytest.raises(NotLeadingError):
        writer.write([AnnotationChange(replace(seen, peers=None), NEW)])
    stored = ring_pod(admin.get(pod.path))
    assert (stored.peers, stored.config.generation) == (None, GENERATION)


def test_writer_replaces_any_text_whatever_else_has_changed(harness: Harness, admin: Client, pod: RingPod) -> None:
    """A Supervisor exits on a blank line, so such a list must not count as valid, and must be replaced."""
    texts = ("", "\n", "192.0.2.1\n", "# a\r\n192.0.2.1", " 192.0.2.1 ", "é, x", "192.0.2.1\n" * 10_000)
    for number, text in enumerate(texts):
        seen = ring_pod(admin.patch(pod.path, {"metadata": {"annotations": {PEERS: text, CONFIG_GENERATION: text}}}))
        assert seen.peers not in (OLD[:1], None)
        admin.patch(pod.path, {"metadata": {"labels": {"round": str(number)}}})
        updated = write(harness, AnnotationChange(seen, OLD, GENERATION))
        assert (updated.peers, updated.config.generation) == (OLD, GENERATION)
    assert write(harness, AnnotationChange(updated, ())).peers == ()


def test_peers_written_at_changes_only_with_a_write_of_the_peers(harness: Harness, pod: RingPod) -> None:
    """The time comes from managedFields, which has whole seconds."""
    before = int(time.time())
    first = write(harness, AnnotationChange(pod, OLD))
    assert before <= first.peers_written_at <= time.time()
    time.sleep(1.1)
    assert write(harness, AnnotationChange(first, generation=GENERATION)).peers_written_at == first.peers_written_at
    assert write(harness, AnnotationChange(first, NEW)).peers_written_at > first.peers_written_at
