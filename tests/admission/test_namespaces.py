"""Test when the namespace cache looks up a namespace, and what happens to the review meanwhile."""

import io
from collections.abc import Iterator
from concurrent.futures import Future
from unittest.mock import Mock, call

import pytest

from testbed.samples.reviews import encode_json, pod, review
from testbed.servers.apiserver import FakeApiServer
from webhook.admission import namespaces as module
from webhook.admission.context import ContextBuilder
from webhook.admission.lookups import NamespaceError, NamespacePending
from webhook.admission.namespaces import FAILURE_TTL_SECONDS, RESULT_TTL_SECONDS, NamespaceCache
from webhook.admission.request import parse_pod_review
from webhook.common.kube.errors import NO_RESPONSE, ApiError
from webhook.common.runtime.log import Log
from webhook.inject.annotations.context import EngineSettings
from webhook.inject.decide import INJECTION_LABEL
from webhook.inject.namespaces import Namespace

ENABLED = {INJECTION_LABEL: "enabled"}
TIMEOUT = 20.0


class CacheHarness:
    """A namespace cache whose watch delivers nothing. Tests advance `clock`, which is in monotonic seconds."""

    def __init__(self, api: FakeApiServer) -> None:
        self.clock = 1000.0
        self.api, self.client = api, Mock(wraps=api.client())
        self.results: list[str] = []
        self.log = io.BytesIO()
        self.namespaces = NamespaceCache(
            self.client,
            Log("info", self.log),
            on_lookup=self.results.append,
            clock=lambda: self.clock,
        )
        self.informer = self.namespaces._informer
        self.informer.start = lambda: None  # type: ignore[method-assign]  # The tests fill the store.
        self.namespaces.start()

    def pending(self, *names: str) -> list[Future[Namespace | None]]:
        """Start to look up these namespaces while the API server hangs."""
        self.api.gate.clear()
        lookups = []
        for name in names:
            with pytest.raises(NamespacePending) as pending:
                self.namespaces.get(name)
            lookups.append(pending.value.lookup)
        return lookups

    def get_blocking(self, name: str) -> Namespace | None:
        """Return a namespace, after waiting for its lookup if necessary."""
        try:
            return self.namespaces.get(name)
        except NamespacePending as pending:
            return pending.lookup.result(TIMEOUT)


@pytest.fixture
def harness() -> Iterator[CacheHarness]:
    api = FakeApiServer()
    api.objects["namespaces"]["/shop"] = {"metadata": {"name": "shop", "labels": ENABLED}}
    harness = CacheHarness(api)
    yield harness
    harness.api.gate.set()
    harness.namespaces.stop()


def test_unknown_namespace_is_read_once_for_all_reviews(harness: CacheHarness) -> None:
    waiting = harness.pending(*["shop"] * 10)
    harness.api.gate.set()
    assert {namespace.name for lookup in waiting if (namespace := lookup.result(TIMEOUT))} == {"shop"}
    assert (harness.api.calls, harness.results) == (["get namespaces /shop"], ["found"])
    options = {"metadata_only": True, "seconds": module.LOOKUP_TIMEOUT_SECONDS}
    assert harness.client.get.call_args_list == [call("/api/v1/namespaces/shop", **options)]
    assert harness.namespaces.get("shop") == Namespace("shop", ENABLED, {})
    assert len(harness.api.calls) == 1


def test_lookup_is_cached_briefly_even_if_the_namespace_is_absent(harness: CacheHarness) -> None:
    for name, result in (("shop", "found"), ("nowhere", "absent")):
        harness.get_blocking(name)
        harness.clock += RESULT_TTL_SECONDS - 0.1
        harness.get_blocking(name)
        assert harness.results == [result]
        harness.clock += 0.2
        harness.get_blocking(name)
        assert harness.results == [result, result]
        harness.results.clear()
    assert harness.get_blocking("nowhere") is None
    assert "shop" not in harness.namespaces._lookups, "an expired lookup was kept"


def test_failed_lookup_raises_and_is_retried_soon(harness: CacheHarness) -> None:
    harness.api.refusals["get"] = ApiError(NO_RESPONSE, "ConnectTimeoutError", "no route")
    with pytest.raises(NamespaceError, match=r"namespace shop or its label is new.*no route"):
        harness.get_blocking("shop")
    with pytest.raises(NamespaceError):
        harness.namespaces.get("shop")
    assert harness.results == ["failed"]
    harness.api.refusals.clear()
    harness.clock += FAILURE_TTL_SECONDS + 0.1
    assert harness.get_blocking("shop") == Namespace("shop", ENABLED, {})


def test_lookup_that_waited_too_long_is_not_sent(harness: CacheHarness) -> None:
    names = [f"n{number}" for number in range(10)]
    waiting = harness.pending(*names)
    harness.clock += module.MAX_QUEUE_SECONDS + 0.1
    harness.api.gate.set()
    errors = [lookup.exception(TIMEOUT) for lookup in waiting]
    assert [str(e).count("too many others") for e in errors if e] == [1] * (len(names) - len(harness.api.calls))
    assert len(harness.api.calls) < len(names)


def test_stale_cache_and_its_recovery_are_logged_once(harness: CacheHarness) -> None:
    harness.informer._synced.set()
    harness.informer.last_contact = harness.clock
    for age in (0.0, module.STALE_SECONDS + 1, module.STALE_SECONDS + 60):
        harness.clock = harness.informer.last_contact + age
        harness.namespaces.log_staleness()
    assert harness.namespaces.age() == module.STALE_SECONDS + 60
    assert harness.namespaces.not_ready_reason() is None, "an API server outage must not make the server unready"
    harness.informer.last_contact = harness.clock
    harness.namespaces.log_staleness()
    harness.namespaces.log_staleness()
    lines = [line for line in harness.log.getvalue().splitlines() if b"namespaces" in line]
    assert [b"using stale namespaces" in line for line in lines] == [True, False], lines


# Which reviews have to wait


OPTED_IN = {"habitat.sh/service": "redis", "habitat.sh/inject": "true"}
OPTED_OUT = {"habitat.sh/service": "redis", "habitat.sh/inject": "false"}


@pytest.mark.parametrize(
    ("labels", "annotations", "calls"),
    [
        (ENABLED, None, 0),
        ({}, OPTED_IN, 0),
        ({}, OPTED_OUT, 0),
        ({}, None, 1),
        ({INJECTION_LABEL: "disabled"}, OPTED_IN, 1),
    ],
)
def test_labels_that_contradict_the_review_are_read_again(
    harness: CacheHarness, labels: dict[str, str], annotations: dict[str, str] | None, calls: int
) -> None:
    harness.informer._objects["shop"] = Namespace("shop", labels, {})
    request, builder = (
        parse_pod_review(encode_json(review(pod(annotations)))),
        ContextBuilder(EngineSettings(), harness.namespaces),
    )
    try:
        context = builder.build(request)
    except NamespacePending as pending:
        context = builder.build(request, pending.lookup)
    assert len(harness.api.calls) == calls
    assert context.namespace_labels == (ENABLED if calls else labels)
