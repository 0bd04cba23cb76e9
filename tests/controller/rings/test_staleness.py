"""Test that no leader is appointed from a list of pods that the API server does not confirm."""

from collections.abc import Iterable
from dataclasses import replace
from typing import Any
from unittest.mock import Mock

import pytest

from testbed.rings.model.apiserver import SHARED, ApiServer, StoredPod
from testbed.servers.apiserver import FakeApiServer
from testbed.supervisor.running.clock import Clock
from webhook.common.kube.client import ApiError
from webhook.common.names.rings import Ring, shared_rings
from webhook.common.runtime.log import Log
from webhook.controller.leaders.staleness import match_api_server
from webhook.rings.core.pod_parser import ring_pod


def pod(number: int, namespace: str = "infra", **fields: Any) -> StoredPod:
    stored = StoredPod(
        namespace, f"web-{number}", f"u{number}", Ring("infra", "shared"), "web", "n1", 0.0, address=f"10.0.0.{number}"
    )
    return replace(stored, **({"running_since": 1.0} | fields))


def confirms(current: Iterable[StoredPod], shared: frozenset[str] = SHARED) -> bool:
    server = ApiServer(Clock(), {stored.key: stored for stored in current})
    return match_api_server(server, Log("error"), shared, [ring_pod(stored.json()) for stored in (ONE, TWO)])


ONE, TWO = pod(1), pod(2)


@pytest.mark.parametrize("shared", [SHARED, frozenset()], ids=["shared", "own"])
def test_list_that_the_api_server_has_too_is_current(shared: frozenset[str]) -> None:
    assert confirms([ONE, TWO, pod(3, ring=Ring("infra", "other"))], shared)


@pytest.mark.parametrize(
    "current",
    [
        [ONE],
        [ONE, TWO, pod(3)],
        [ONE, TWO, pod(3, "apps")],
        [ONE, pod(2, terminating=True)],
        [ONE, pod(2, running_since=9.0)],
        [ONE, pod(2, address="10.0.0.9")],
    ],
    ids=["gone", "new", "new in another namespace", "ending", "restarted", "moved"],
)
def test_stale_list_is_not_current(current: list[StoredPod]) -> None:
    assert not confirms(current)


def test_pod_of_a_namespace_that_may_not_join_does_not_block_an_appointment() -> None:
    assert confirms([ONE, TWO, pod(3, "outsider")], shared_rings("shared.infra:apps"))
    assert not confirms([ONE, TWO, pod(3, "apps")], shared_rings("shared.infra:apps"))


def test_limited_installation_asks_each_namespace_and_skips_one_that_was_deleted() -> None:
    def confirmed(*current: StoredPod, denied: str) -> bool:
        api = FakeApiServer()
        api.objects["pods"] = {f"{stored.namespace}/{stored.name}": stored.json() for stored in current}
        api.refusals = dict.fromkeys(("pods /", f"pods {denied}/"), ApiError(403, "Forbidden", ""))
        return match_api_server(api.client(), Log("error"), SHARED, [ring_pod(ONE.json())], ("apps", "gone", "infra"))

    assert confirmed(ONE, pod(3, "unlisted"), denied="gone")
    assert not confirmed(ONE, pod(3, "apps"), denied="gone")
    assert not confirmed(ONE, denied="infra")


def test_list_is_not_current_while_the_api_server_does_not_confirm_it() -> None:
    refusing = Mock(list=Mock(side_effect=ApiError(503, "ServiceUnavailable", "")))
    assert not match_api_server(refusing, Log("error"), (), [ring_pod(ONE.json())])
