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
        "connection_made",
        "data_received",
        "on_headers_complete",
        "on_message_begin",
        "on_message_complete",
        "on_response_complete",
        "pause_writing",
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
        (HttpToolsProtocol, {"transport", "loop", "flow", "cycle", "scope", "parser"}),
        (RequestResponseCycle, {"response_complete", "more_body"}),
    ],
)
def test_attributes_are_set_when_an_object_is_made(cls: type, names: set[str]) -> None:
    assert names <= set(cls.__init__.__code__.co_names)
