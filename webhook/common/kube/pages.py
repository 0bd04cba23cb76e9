"""Read a list in pages that fit into memory, however large tenants have made its objects."""

from collections.abc import Callable, Iterator, Mapping
from http import HTTPStatus
from typing import Any

from webhook.common.kube.errors import decode_object

PAGE_BYTES = 2 * 1024 * 1024
"""The maximum size of a page of a list, unless a single object is larger.

A decoded page takes about ten times as much memory, and up to forty times if its objects consist of many small values.
"""

SMALL_PAGE_BYTES = PAGE_BYTES // 4
"""The page size for long-running processes, because Python keeps much of the memory that it has once used.

Larger pages are slightly faster, but raise the memory of the process permanently.
"""

_TYPICAL_OBJECT_BYTES = 10 * 1024
"""The size of an injected pod."""

Page = tuple[list[dict[str, Any]], str]
GetPage = Callable[[Mapping[str, str], int | None], bytes]
"""Requests a page with the given query, and returns at most the given number of bytes."""


def read_pages(get: GetPage, query: Mapping[str, str], *, limit: int, page_bytes: int, call: str) -> Iterator[Page]:
    """Yield the objects of each page, and the resourceVersion of the list.

    A page has at most `limit` objects, and at most `page_bytes` unless it has only one object. `call` names the request
    in error messages.
    """
    target_bytes = page_bytes // 2
    version, count, query = "", min(limit, max(1, target_bytes // _TYPICAL_OBJECT_BYTES)), dict(query)
    while True:
        query["limit"] = str(count)
        body = get(query, page_bytes + 1 if count > 1 else None)
        if count > 1 and len(body) > page_bytes:
            count = max(1, count // 4)
            continue
        response = decode_object(body, HTTPStatus.OK, call)
        metadata = response["metadata"]
        page = response.pop("items", None) or []  # Kubernetes 1.30 omits the field for admission policies.
        version = version or metadata["resourceVersion"]
        if page:  # Aim for half the maximum size, assuming that the next objects are as large as these.
            count = min(limit, max(1, len(page) * target_bytes // len(body)))
        del response, body
        yield page, version
        del page
        if not metadata.get("continue"):
            return
        query["continue"] = metadata["continue"]
