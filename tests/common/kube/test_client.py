from datetime import date
from functools import partial

import pytest

from testbed.servers.scripted import Request
from tests.common.kube.conftest import SECRET, Connect, assert_api_error
from webhook.common.kube.client import Client
from webhook.common.kube.errors import error_from_response

NODES = "/api/v1/nodes"
MAP = {"metadata": {"name": "a"}, "data": {"k": "1"}}


@pytest.fixture
def maps(namespace: str) -> str:
    return f"/api/v1/namespaces/{namespace}/configmaps"


def test_client_creates_changes_and_deletes(client: Client, maps: str) -> None:
    path, calls = f"{maps}/a", []
    client.on_call = lambda *call: calls.append(call)
    client.create(maps, MAP, dry_run=True)
    created = client.create(maps, MAP, manager="test")
    assert created["metadata"]["managedFields"][0]["manager"] == "test"
    assert assert_api_error(client.create, maps, MAP, dry_run=True).reason == "AlreadyExists"
    client.replace(path, created | {"data": {"k": "2"}})
    assert assert_api_error(client.replace, path, created).reason == "Conflict"
    assert client.patch(path, {"data": {"l": "ü\u2028"}})["data"] == {"k": "2", "l": "ü\u2028"}
    operations = [{"op": "test", "path": "/data/k", "value": "2"}, {"op": "remove", "path": "/data/k"}]
    client.patch(path, operations)
    assert_api_error(client.patch, path, operations)
    assert_api_error(client.delete, path, uid="another")
    assert client.get(path)["data"] == {"l": "ü\u2028"}
    client.delete(path, uid=created["metadata"]["uid"])
    assert str(assert_api_error(client.get, path)) == f'GET {path}: 404 NotFound: configmaps "a" not found'
    verbs, resources, statuses = zip(*calls, strict=True)
    assert verbs == ("create",) * 3 + ("update",) * 2 + ("patch",) * 3 + ("delete", "get") * 2
    assert statuses == (201, 201, 409, 200, 409, 200, 200, 422, 409, 200, 200, 404)
    assert set(resources) == {"configmaps"}


def test_json_patch_can_test_for_any_text(client: Client, maps: str) -> None:
    text = "".join(map(chr, (*range(0x100), *range(0x2027, 0x202B), 0xFFFD, 0x1F600)))
    client.create(maps, MAP | {"data": {"k": text}})
    operations = [{"op": "test", "path": "/data/k", "value": text}, {"op": "add", "path": "/data/l", "value": text}]
    assert client.patch(f"{maps}/a", operations)["data"] == {"k": text, "l": text}


def test_list_comes_in_pages_of_one_version(client: Client, maps: str) -> None:
    for number in range(7):
        client.create(maps, {"metadata": {"name": f"m{number}", "labels": {"odd": str(number % 2)}}})
    pages = list(client.list(maps, labels="odd", limit=3))
    assert [(len(items), version) for items, version in pages] == [(count, pages[0][1]) for count in (3, 3, 1)]
    odd = [item["metadata"]["name"] for items, _ in client.list(maps, labels="odd=1") for item in items]
    assert odd == ["m1", "m3", "m5"]
    assert [len(items) for items, _ in client.list(maps, fields="metadata.name=m4")] == [1]
    assert [items for items, _ in client.list(maps, labels="nobody=has")] == [[]]


def test_metadata_only_omits_the_data(client: Client, maps: str) -> None:
    client.create(maps, MAP)
    partial_object = client.get(f"{maps}/a", metadata_only=True)
    assert (partial_object["kind"], "data" in partial_object) == ("PartialObjectMetadata", False)
    ((items, version),) = client.list(maps, fields="metadata.name=a", metadata_only=True)
    assert [item.keys() & {"metadata", "data"} for item in items] == [{"metadata"}]
    client.patch(f"{maps}/a", {"data": {"k": "y"}})
    with client.watch(maps, version, fields="metadata.name=a", metadata_only=True) as watch:
        kind, changed = next(iter(watch))
    assert (kind, "data" in changed) == ("MODIFIED", False)


def test_error_does_not_quote_a_refused_secret(client: Client, namespace: str) -> None:
    error = assert_api_error(client.create, f"/api/v1/namespaces/{namespace}/secrets", MAP | {"data": {"k": SECRET}})
    assert error.message == "the API server's message is not shown, because it may contain values of the Secret"


@pytest.mark.parametrize(("details", "headers"), [({}, {"Retry-After": "70"}), ({"retryAfterSeconds": 70}, {})])
def test_error_says_how_long_to_wait(connect: Connect, details: dict[str, int], headers: dict[str, str]) -> None:
    status = {"kind": "Status", "code": 429, "reason": "Busy", "message": "slow", "details": details}
    client, server = connect(lambda request: request.send(429, status, **headers))
    error = assert_api_error(client.get, NODES)
    assert (error.status, error.reason, error.message, error.retry_after) == (429, "Busy", "slow", 70.0)
    assert [request.headers["User-Agent"] for request in server.requests] == ["test"]


@pytest.mark.parametrize(
    ("status", "verb", "repeated"),
    [(429, "get", True), (429, "create", True), (503, "get", True), (503, "create", False), (403, "get", False)],
)
def test_request_is_retried_after_retry_after(
    connect: Connect, monkeypatch: pytest.MonkeyPatch, status: int, verb: str, repeated: bool
) -> None:
    """A write that was refused with another status than 429 may have succeeded."""
    waited, statuses = [], [status, 200]
    monkeypatch.setattr("webhook.common.kube.client.time.sleep", waited.append)
    client, _ = connect(lambda request: request.send(statuses.pop(0), {}, **{"Retry-After": "2"}))
    call = client.get if verb == "get" else partial(client.create, body={})
    if repeated:
        assert (call(NODES), waited) == ({}, [2.0])
    else:
        assert (assert_api_error(call, NODES).status, waited) == (status, [])


@pytest.mark.parametrize("status", [200, 302, 403, 502])
def test_response_of_a_proxy_fails_without_being_quoted(connect: Connect, status: int) -> None:
    client, server = connect(lambda request: request.send(status, f"<html>{SECRET}".encode(), Location="/elsewhere"))
    error = assert_api_error(client.get, NODES)
    assert (error.status, error.__cause__, len(server.requests)) == (status, None, 1)
    assert ("NotJSON" if status == 200 else "check the address and any proxies") in str(error)


@pytest.mark.parametrize("headers", [{"X-Kubernetes-Pf-Flowschema-Uid": "1"}, {}], ids=["flow control", "no header"])
def test_plain_429_says_that_the_client_is_throttled(headers) -> None:
    body = b"Too many requests, please try again later.\n"
    message = error_from_response(429, headers, body, call="GET /", resource="pods").message
    assert ("throttling" in message, "proxy" in message) == (True, not headers)


def test_only_reads_are_retried_on_a_broken_connection(connect: Connect) -> None:
    client, server = connect(Request.hang_up)
    calls = []
    client.on_call = lambda *call: calls.append(call)
    for error in (assert_api_error(client.get, NODES), assert_api_error(client.create, NODES, {"secret": SECRET})):
        assert (error.status, error.reason) == (0, "ProtocolError")
    assert [request.command for request in server.requests] == ["GET", "GET", "POST"]
    assert calls == [("get", "nodes", 0), ("create", "nodes", 0)]


def test_request_without_a_response_has_status_0(connect: Connect) -> None:
    client, server = connect(lambda _request: None)
    error = assert_api_error(client.create, NODES, {}, seconds=0.2)
    assert (error.status, error.reason) == (0, "ReadTimeoutError")
    server.shutdown()
    server.server_close()
    error = assert_api_error(client.get, NODES)
    assert (error.status, error.reason) == (0, "NewConnectionError")
    assert "Connection refused" in str(error)


def test_clock_comes_from_the_last_response(connect: Connect, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Request, "date_time_string", lambda _self: "Sun, 01 Mar 2020 12:00:00 GMT")
    client, _ = connect(lambda request: request.send(200, {}))
    client.get(NODES)
    assert client.clock().date() == date(2020, 3, 1)
