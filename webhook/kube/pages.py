"""Read a list in pages that fit into memory, whatever tenants have written into its objects."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from http import HTTPStatus
from typing import Any

from webhook.kube.errors import decoded

PAGE_BYTES = 2 * 1024 * 1024
"""The maximum size of a page of a list, unless a single object is larger.

Decoded, it takes ten times the memory, and up to forty times if the objects are made of many small values.
"""

SMALL_PAGE_BYTES = PAGE_BYTES // 4
"""The same for a process that runs for long, because Python keeps much of the memory that it has once used.

Reading 1,000 pods takes a tenth longer, and a controller keeps 10 MiB less (bench/README.md#what-was-tried).
"""

_USUAL_BYTES = 10 * 1024
"""The size of an injected pod."""

Page = tuple[list[dict[str, Any]], str]
Get = Callable[[Mapping[str, str], int | None], bytes]
"""Requests a page with a query. Returns at most so many bytes of it."""


def pages(get: Get, query: Mapping[str, str], *, limit: int, page_bytes: int, call: str) -> Iterator[Page]:
    """Yield the objects of each page, and the resourceVersion of the list.

    limit: the maximum number of objects in a page.
    page_bytes: the maximum size of a page with several objects.
    call: the request, for messages.
    """
    half = page_bytes // 2
    version, count, query = "", min(limit, max(1, half // _USUAL_BYTES)), dict(query)
    while True:
        query["limit"] = str(count)
        body = get(query, page_bytes + 1 if count > 1 else None)
        if count > 1 and len(body) > page_bytes:
            count = max(1, count // 4)
            continue
        answer = decoded(body, HTTPStatus.OK, call)
        about, page = answer["metadata"], answer.pop("items", None) or []  # 1.30 omits them for admission policies
        version = version or about["resourceVersion"]
        if page:  # as many as fill half a page if the next objects have the same size
            count = min(limit, max(1, len(page) * half // len(body)))
        del answer, body
        yield page, version
        del page
        if not about.get("continue"):
            return
        query["continue"] = about["continue"]
