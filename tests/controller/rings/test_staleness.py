"""No leader is appointed from a list of pods that the API server does not confirm."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import Any

import pytest

from tests.controller.rings.model.apiserver import SHARED, ApiServer, Stored
from tests.controller.rings.model.world import RINGS
from tests.supervisor.running.clock import Clock
from webhook.annotations.rings import Ring
from webhook.controller.rings.pods import member
from webhook.controller.rings.staleness import match_api_server
from webhook.kube.client import ApiError
from webhook.runtime.log import Log


def pod(number: int, namespace: str = "infra", **fields: Any) -> Stored:
    made = Stored(namespace, f"web-{number}", f"u{number}", RINGS[0], "web", "n1", 0.0, address=f"10.0.0.{number}")
    return replace(made, **({"running_since": 1.0} | fields))


class Refusing(ApiServer):
    def list(self, path: str, *, labels: str) -> Iterator[Any]:
        raise ApiError(503, "ServiceUnavailable", "")


def confirms(server: ApiServer, now: Iterable[Stored], *seen: Stored, shared: frozenset[str] = SHARED) -> bool:
    for each in now:
        server.create(each)
    return match_api_server(server, Log("error"), shared, [member(each.json()) for each in seen])  # type: ignore[arg-type]


ONE, TWO = pod(1), pod(2)


@pytest.mark.parametrize("shared", [SHARED, frozenset()], ids=["shared", "own"])
def test_list_that_the_api_server_has_too_is_current(shared: frozenset[str]) -> None:
    assert confirms(ApiServer(Clock()), [ONE, TWO, pod(3, ring=Ring("infra", "other"))], ONE, TWO, shared=shared)


@pytest.mark.parametrize(
    "now",
    [
        [ONE],
        [ONE, TWO, pod(3)],
        [ONE, TWO, pod(3, "apps")],
        [ONE, pod(2, deleting=True)],
        [ONE, pod(2, running_since=9.0)],
        [ONE, pod(2, address="10.0.0.9")],
    ],
    ids=["gone", "new", "new in another namespace", "ending", "restarted", "moved"],
)
def test_stale_list_is_not_current(now: list[Stored]) -> None:
    assert not confirms(ApiServer(Clock()), now, ONE, TWO)


def test_list_is_not_current_while_the_api_server_does_not_confirm_it() -> None:
    assert not confirms(Refusing(Clock()), [ONE], ONE)
