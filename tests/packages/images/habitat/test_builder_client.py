"""How the Builder client handles valid responses, errors, and responses from servers that are not Builder."""

import socket
import time
from collections.abc import Callable
from typing import Any
from unittest.mock import Mock

import pytest

from testbed.servers.builder import TOKEN, FakeBuilder, busy
from testbed.servers.scripted import Request, scripted
from webhook import __version__
from webhook.packages.images import http
from webhook.packages.images.habitat import builder_client as client
from webhook.packages.images.habitat.builder_client import BuilderClient, BuilderError
from webhook.packages.images.habitat.release import Package, Release, is_sortable, release_sort_key

WEB = Package("acme", "web")
FIRST, SECOND = "acme/web/1.2.0/20260101000000", "acme/web/1.10.0/20260201000000"
IDENT = {"origin": "acme", "name": "web", "version": "1.2.0", "release": "20260101000000"}
INVALID_RESPONSE = "the response of URL for acme/web {}; check the address"
NO_TAG = (
    'the latest release of acme/web is "1.0.0+build7-20260101000000", which cannot be an image tag; '
    'use a version of at most 113 letters, digits, ".", "_" and "-"'
)


def error_of(builder: BuilderClient, package: Package = WEB) -> str:
    with pytest.raises(BuilderError) as error:
        builder.latest(package, "stable")
    return str(error.value)


def test_latest_release_of_a_channel(builder: FakeBuilder) -> None:
    builder.promote(FIRST)
    builder.promote(SECOND)
    builder.promote("acme/web/2.0.0/20260301000000", "unstable")
    assert BuilderClient(builder.url + "/").latest(WEB, "stable") == Release("1.10.0", "20260201000000")
    assert BuilderClient(builder.url).latest(Package("acme", "web", "1.2.0"), "stable") == Release(
        "1.2.0", "20260101000000"
    )
    [request, other] = builder.server.requests
    assert request.path == "/v1/depot/channels/acme/stable/pkgs/web/latest?target=x86_64-linux"
    assert other.path == "/v1/depot/channels/acme/stable/pkgs/web/1.2.0/latest?target=x86_64-linux"
    # The proxy before Builder allows ten times as many requests to user agents that contain "hab".
    assert request.headers["User-Agent"] == f"habitat-webhook/{__version__}"
    assert "Authorization" not in request.headers


@pytest.mark.parametrize(
    ("older", "newer"),
    [("1.0.0-rc1", "1.0.0"), ("v1.9.0", "v1.10.0"), ("1.0+b5", "1.1"), ("1.2.x", "1.3.x"), ("go.x1", "2")],
)
def test_versions_have_the_same_order_here_and_in_builder(builder: FakeBuilder, older: str, newer: str) -> None:
    tags = [f"{older}-20260201000000", f"{newer}-20260101000000"]
    for tag in tags:
        builder.promote("acme/web/" + "/".join(tag.rsplit("-", 1)))
    assert BuilderClient(builder.url).latest(WEB, "stable").tag == max(tags, key=release_sort_key) == tags[1]
    assert is_sortable(older)


@pytest.mark.parametrize("version", ["RELEASE.2026-01-01", "1..2"])
def test_version_that_builder_cannot_sort_is_named_without_a_retry(builder: FakeBuilder, version: str) -> None:
    for name in (*(f"0.{minor}" for minor in range(60)), version):
        builder.promote(f"acme/web/{name}/20260101000000")
    assert f'because it cannot sort the version "{version}"; demote' in error_of(BuilderClient(builder.url))
    assert sum(path.endswith("/latest") for path in builder.requested_paths) == 1


def test_other_internal_error_is_retried(builder: FakeBuilder) -> None:
    builder.promote(FIRST)
    builder.faults.append(lambda request: request.send(500, b""))
    assert BuilderClient(builder.url).latest(WEB, "stable").version == "1.2.0"


def test_query_sees_the_promotion_of_a_whole_channel(builder: FakeBuilder) -> None:
    builder.promote(FIRST)
    reader = BuilderClient(builder.url)
    cached = reader.latest(WEB, "stable")
    builder.promote(SECOND, with_whole_channel=True)
    assert reader.latest(WEB, "stable") == cached
    assert reader.query([(WEB, "stable")])[WEB, "stable"] == Release("1.10.0", "20260201000000")


def test_url_with_a_path_is_the_api_root(builder: FakeBuilder) -> None:
    """Chef Automate installs Builder at https://automate.example.com/bldr/v1/."""
    error_of(BuilderClient(f"{builder.url}/bldr/v1/"))
    assert builder.requested_paths == ["/bldr/v1/depot/channels/acme/stable/pkgs/web/latest"]


@pytest.mark.parametrize("url", ["https://bldr..example.com", "https://[::1", "http://127.0.0.1/ü"])
def test_address_that_cannot_be_used_is_an_error(url: str) -> None:
    assert error_of(BuilderClient(url)) == f"Builder at {url} is not a valid address; check it"


@pytest.mark.parametrize("supports_listing", [True, False])
def test_packages_of_an_origin_share_one_request(supports_listing: bool, builder: FakeBuilder) -> None:
    builder.supports_listing = supports_listing
    idents = [f"acme/p{number}/1.0.{number}/20260101000000" for number in range(10)]
    for ident in (*idents, FIRST, SECOND):
        builder.promote(ident)
    packages = {Package("acme", f"p{number}"): f"1.0.{number}" for number in range(10)}
    packages |= {WEB: "1.10.0", Package("acme", "web", "1.2.0"): "1.2.0"}
    results = BuilderClient(builder.url).query((package, "stable") for package in packages)
    assert {package: results[package, "stable"].version for package in packages} == packages  # type: ignore[union-attr]
    assert len(builder.requested_paths) == (2 if supports_listing else 13)


def test_invalid_listing_is_an_error_for_each_package(builder: FakeBuilder) -> None:
    builder.promote(FIRST)
    builder.faults.append(lambda request: request.send(200, {"ident": IDENT}))
    queries = [(WEB, "stable"), (Package("acme", "api"), "stable")]
    results = BuilderClient(builder.url).query(queries)
    message = f"the response of {builder.url} for acme lists no packages; check the address"
    assert [str(results[query]) for query in queries] == [message, message]


@pytest.mark.parametrize("fault", [busy, lambda r: r.send(422, b""), lambda r: r.send(503, b""), Request.hang_up])
def test_transient_failure_is_retried(fault: Callable[[Request], None], builder: FakeBuilder) -> None:
    builder.promote(FIRST)
    builder.faults += [fault, fault]
    assert BuilderClient(builder.url).latest(WEB, "stable").version == "1.2.0"
    assert len(builder.requested_paths) == 3


def test_delay_follows_retry_after_up_to_a_limit(builder: FakeBuilder, monkeypatch: pytest.MonkeyPatch) -> None:
    slept: list[float] = []
    monkeypatch.setattr(time, "sleep", slept.append)
    builder.promote(FIRST)
    builder.faults.append(lambda request: request.send(429, b"", **{"Retry-After": "7"}))
    builder.faults.append(lambda request: request.send(503, b"", **{"Retry-After": "9999"}))
    BuilderClient(builder.url).latest(WEB, "stable")
    assert 7 <= slept[0] <= 10.5
    assert client.RETRY_POLICY.max_seconds <= slept[1] <= 1.5 * client.RETRY_POLICY.max_seconds


def test_lasting_failure_is_reported_and_delays_no_other_package(
    builder: FakeBuilder, monkeypatch: pytest.MonkeyPatch
) -> None:
    builder.faults += [busy] * 100
    retrying = BuilderClient(builder.url)
    assert error_of(retrying) == f"{builder.url} returned 429 Too Many Requests; try again later"
    assert len(builder.requested_paths) == 3
    monkeypatch.setattr(client, "MAX_FAILURE_SECONDS", 0.0)
    assert "skipped acme/web, because too many requests to" in error_of(retrying)
    assert len(builder.requested_paths) == 3


@pytest.mark.parametrize(
    ("content", "message"),
    [
        (b"<html>Sign in</html>", INVALID_RESPONSE.format("is not JSON")),
        (b"", INVALID_RESPONSE.format("is not JSON")),
        (b"[" * 100_000, INVALID_RESPONSE.format("is not JSON")),
        (b"[" + b"{}," * http.MAX_JSON_VALUES + b"{}]", INVALID_RESPONSE.format("has too many values")),
        (b" " * (http.MAX_RESPONSE_BYTES + 1), "Builder at URL sent a response that is too large; check the address"),
        ([], INVALID_RESPONSE.format("names no release")),
        ({"ident": None}, INVALID_RESPONSE.format("names no release")),
        ({"ident": IDENT | {"release": 20260101000000.5}}, INVALID_RESPONSE.format("names no release")),
        ({"ident": IDENT | {"version": "1.0/../.."}}, INVALID_RESPONSE.format("names no release")),
        ({"ident": IDENT | {"name": "other"}}, INVALID_RESPONSE.format('is about "acme/other/1.2.0/20260101000000"')),
        ({"ident": IDENT | {"version": "1.0.0+build7"}}, NO_TAG),
    ],
    ids=lambda value: repr(value)[:40],
)
def test_response_without_a_usable_release_is_rejected(content: Any, message: str, builder: FakeBuilder) -> None:
    builder.faults.append(lambda request: request.send(200, content))
    assert error_of(BuilderClient(builder.url)).replace(builder.url, "URL") == message


def test_token_never_reaches_another_host(builder: FakeBuilder) -> None:
    with scripted(lambda request: request.send(200, {"ident": IDENT})) as other:
        builder.faults.append(lambda request: request.send(308, b"", Location=f"{other.url}/v1"))
        message = error_of(BuilderClient(builder.url, TOKEN))
    assert message == f'{builder.url} redirects to "{other.url}/v1"; use the address of Builder itself'
    assert other.requests == []


@pytest.mark.parametrize("token", ["a b", "a\nb", "ü"])
def test_token_that_cannot_be_sent_is_not_quoted(token: str) -> None:
    with pytest.raises(ValueError, match=r"^the token contains spaces, line breaks or characters that are not ASCII$"):
        BuilderClient("http://127.0.0.1", token)


@pytest.mark.parametrize("head", ["", "HTTP/1.1 200 OK\r\nX: ", "HTTP/1.1 200 OK\r\nContent-Length: 1000\r\n\r\n"])
def test_slow_response_times_out(head: str, builder: FakeBuilder, monkeypatch: pytest.MonkeyPatch) -> None:
    """The server keeps sending single bytes, so no individual read times out."""

    def drip(request: Request) -> None:
        request.wfile.write(head.encode())
        for _ in range(500):
            request.wfile.write(b"x")
            time.sleep(0.02)
        request.hang_up()  # a client that has waited until now reports something else

    monkeypatch.setattr(http, "TIMEOUT_SECONDS", 0.2)
    builder.faults.append(drip)
    assert "does not respond (timed out)" in error_of(BuilderClient(builder.url, retry=False))


def test_invalid_response_is_quoted_in_one_short_line(builder: FakeBuilder) -> None:
    builder.faults.append(lambda request: request.wfile.write(b"\x1b[2J" + b"x" * 10_000 + b"\r\n\r\n"))
    message = error_of(BuilderClient(builder.url, retry=False))
    assert message.isprintable()
    assert len(message) < 200


def test_unreachable_address_is_reported(monkeypatch: pytest.MonkeyPatch) -> None:
    with socket.socket() as taken:
        taken.bind(("127.0.0.1", 0))  # and nothing listens
        url = f"http://127.0.0.1:{taken.getsockname()[1]}"
        assert (
            error_of(BuilderClient(url)) == f"Builder at {url} does not respond (Connection refused); try again later"
        )
    with scripted(lambda request: request.send(403, b"")) as refusing:
        assert "returned 403 Forbidden; check the address of Builder" in error_of(BuilderClient(refusing.url))
    monkeypatch.setattr(socket, "getaddrinfo", Mock(side_effect=socket.gaierror(socket.EAI_NONAME, "unknown")))
    assert "http://builder.invalid has a host name that does not exist" in error_of(
        BuilderClient("http://builder.invalid")
    )
