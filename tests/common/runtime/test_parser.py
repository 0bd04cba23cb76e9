"""Test that the parser treats a request for another protocol as an ordinary one."""

import pytest

from webhook.common.runtime.http.parser import RequestParser

UPGRADE = b"Connection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c\r\nHTTP2-Settings: AAMAAABk\r\n"


@pytest.mark.parametrize("piece", [1, 7, 1 << 20])
@pytest.mark.parametrize("body", [b"", b"GET /smuggled HTTP/1.1\r\n\r\n", b"x" * 20_000], ids=len)
def test_upgrade_is_ignored_and_the_body_is_read(body: bytes, piece: int) -> None:
    first = b"POST /first HTTP/1.1\r\n%sContent-Length: %d\r\n\r\n%s" % (UPGRADE, len(body), body)
    data, parser = first * 2 + b"GET /last HTTP/1.1\r\n\r\n", RequestParser(1 << 20)
    for start in range(0, len(data), piece):
        parser.feed(data[start : start + piece])
        assert all(request.body.tell() == request.content_length for request in parser.requests if request.complete)
    parsed = [(r.environ["PATH_INFO"], r.body.getvalue(), r.complete, r.keep_alive) for r in parser.requests]
    assert parsed == [("/first", body, True, True), ("/first", body, True, True), ("/last", b"", True, True)]
