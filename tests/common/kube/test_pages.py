"""A list is read in pages that fit into memory, however large its objects are."""

from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from typing import Any
from urllib.parse import parse_qs, urlsplit

import orjson
import pytest

from testbed.servers.scripted import Request
from tests.common.kube.conftest import CapturedLog, Connect
from tests.support.allocations import allocated
from webhook.common.kube.client import Client
from webhook.common.kube.informer import Informer
from webhook.common.kube.pages import PAGE_BYTES


class Pods:
    """Serves a list of pods, each with an annotation of the given size."""

    def __init__(self, sizes: list[int], *busy: int) -> None:
        self.sizes = sizes
        self.busy = list(busy)
        """A page that begins at one of these offsets is refused once."""

    def __call__(self, request: Request) -> None:
        query = parse_qs(urlsplit(request.path).query)
        if "watch" in query:
            request.hang_up()
            return
        begin, limit = int(query.get("continue", ["0"])[0]), int(query["limit"][0])
        if begin in self.busy:
            self.busy.remove(begin)
            request.send(429, {"kind": "Status", "code": 429, "reason": "TooManyRequests"}, **{"Retry-After": "3"})
            return
        request.stream(self.page(begin, min(begin + limit, len(self.sizes))))

    def page(self, begin: int, end: int) -> Iterator[bytes]:
        """The server never holds a whole page, so that what is allocated is the client's."""
        more = {"continue": str(end)} if end < len(self.sizes) else {}
        yield b'{"metadata":%s,"items":[' % orjson.dumps({"resourceVersion": "7"} | more)
        for number in range(begin, end):
            yield b"," * (number > begin) + orjson.dumps(self.pod(number))
        yield from (b"]}", b"")

    def pod(self, number: int) -> dict[str, Any]:
        annotations = {"large": "x" * self.sizes[number]}
        name = f"pod-{number}"
        return {"metadata": {"name": name, "namespace": "shop", "uid": name, "annotations": annotations}}


def names(client: Client, limit: int = 100) -> list[list[str]]:
    return [[item["metadata"]["name"] for item in page] for page, _ in client.list("/api/v1/pods", limit=limit)]


@pytest.mark.parametrize(
    "sizes",
    [[10] * 250, [300_000] * 40, [2 * PAGE_BYTES] * 3, [10] * 150 + [300_000] * 20 + [3 * PAGE_BYTES] + [10] * 200],
    ids=["small", "large", "larger than a page", "mixed"],
)
def test_every_object_comes_once_and_in_order_however_large(connect: Connect, sizes: list[int]) -> None:
    client, server = connect(Pods(sizes))
    pages = names(client)
    assert [name for page in pages for name in page] == [f"pod-{number}" for number in range(len(sizes))]
    for page in pages:
        size = sum(sizes[int(name.removeprefix("pod-"))] for name in page)
        assert size <= PAGE_BYTES or len(page) == 1
    assert len(server.requests) <= len(pages) + 3 * len(set(sizes)), "few requests are wasted"


def test_client_can_request_smaller_pages(connect: Connect, tmp_path: Path) -> None:
    _, server = connect(Pods([10_000] * 100))
    with closing(Client.connect(server.kubeconfig(tmp_path / "config"), page_bytes=100_000)) as client:
        pages = names(client)
    assert sum(map(len, pages)) == 100
    assert 1 < max(map(len, pages)) < 10


def test_page_is_retried_when_the_server_is_busy(connect: Connect, monkeypatch: pytest.MonkeyPatch) -> None:
    """A list of hundreds of pages that restarted each time would add to the load and never finish."""
    waited: list[float] = []
    monkeypatch.setattr("webhook.common.kube.client.time.sleep", waited.append)
    client, server = connect(Pods([10] * 250, 0, 100, 100, 200))
    assert [len(page) for page in names(client)] == [100, 100, 50]
    assert waited == [3.0] * 4
    assert len({request.client_address for request in server.requests}) == 1


def test_informer_holds_no_more_than_a_page_at_a_time(connect: Connect, log: CapturedLog) -> None:
    client, _ = connect(Pods([250_000] * 100))

    def run() -> None:
        informer = Informer(
            client, "/api/v1/pods", lambda raw: raw["metadata"]["name"], lambda *_: None, name="pods", log=log
        )
        informer.start()
        assert informer.wait_synced(60)
        assert len(informer.store) == 100
        informer.stop()

    _, _, peak = allocated(run)
    assert peak < 15 * PAGE_BYTES  # to decode a page, orjson reserves twelve times its length


@pytest.mark.parametrize("items", [{}, {"items": None}, {"items": []}])
def test_list_is_empty_without_items(connect: Connect, items: dict[str, Any]) -> None:
    client, _ = connect(lambda request: request.send(200, {"metadata": {"resourceVersion": "7"}} | items))
    assert list(client.list("/api/v1/pods")) == [([], "7")]
