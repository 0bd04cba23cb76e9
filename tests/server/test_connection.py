"""What webhook/server/connection.py relies on, and uvicorn does not document."""

from __future__ import annotations

import inspect

import pytest
from uvicorn.protocols.http.httptools_impl import HttpToolsProtocol, RequestResponseCycle

from webhook.server.connection import Connection

OVERRIDDEN = sorted(vars(Connection).keys() & {name for name in dir(HttpToolsProtocol) if not name.startswith("__")})


def test_methods_that_are_overridden_are_these() -> None:
    assert OVERRIDDEN == [
        "connection_lost",
        "on_body",
        "on_header",
        "on_headers_complete",
        "on_message_begin",
        "on_message_complete",
        "on_response_complete",
        "resume_writing",
        "send_400_response",
    ]


@pytest.mark.parametrize("name", OVERRIDDEN)
def test_methods_take_the_same_arguments(name: str) -> None:
    ours, theirs = (inspect.signature(getattr(cls, name)).parameters for cls in (Connection, HttpToolsProtocol))
    assert list(ours) == list(theirs)


@pytest.mark.parametrize(
    ("cls", "names"),
    [
        (HttpToolsProtocol, {"transport", "loop", "flow", "cycle", "scope", "headers", "pipeline"}),
        (RequestResponseCycle, {"response_complete", "more_body", "body"}),
    ],
)
def test_attributes_are_set_when_an_object_is_made(cls: type, names: set[str]) -> None:
    assert names <= set(cls.__init__.__code__.co_names)


def test_method_that_starts_a_waiting_request_takes_an_entry_of_the_pipeline() -> None:
    assert list(inspect.signature(HttpToolsProtocol._start_asgi_task).parameters) == ["self", "cycle", "app"]
