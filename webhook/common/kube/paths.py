"""Build and parse paths of the Kubernetes API."""

from http import HTTPStatus
from urllib.parse import quote

from webhook.common.kube.errors import ApiError

_NAMESPACE_SUBRESOURCES = frozenset({"status", "finalize"})
"""Subresources of a namespace. Anything else after its name is a resource in it."""

_MAX_QUOTED_LENGTH = 60


def path_to(collection: str, *names: str) -> str:
    """Append names to the path of a collection, as in `path_to("/api/v1/namespaces", "shop", "pods", "web-0")`.

    Raises ApiError for a string that cannot be the name of an object (IsPathSegmentName in apimachinery). Escaping it
    is not enough, because the API server decodes %2F before it splits the path.
    """
    for name in names:
        if name in ("", ".", "..") or "/" in name or "%" in name:
            message = f"{name[:_MAX_QUOTED_LENGTH]!r} is not a name; allowed: any text except . and .., without / and %"
            raise ApiError(HTTPStatus.BAD_REQUEST, "BadRequest", message)
    return "/".join((collection, *(quote(name, safe=":") for name in names)))


def resource_of(path: str) -> str:
    """Return the resource in a path, as RBAC calls it.

    "/api/v1/namespaces/shop/pods/web-0" -> "pods", "/apis/apps/v1/deployments" -> "deployments",
    "/api/v1/namespaces/shop/pods/web-0/status" -> "pods/status", "/version" -> "version".
    """
    parts = path.strip("/").split("/")
    if parts[0] == "api" and len(parts) > 2:
        rest = parts[2:]
    elif parts[0] == "apis" and len(parts) > 3:
        rest = parts[3:]
    else:
        return parts[0]
    if rest[0] == "namespaces" and len(rest) > 2 and rest[2] not in _NAMESPACE_SUBRESOURCES:
        rest = rest[2:]
    return f"{rest[0]}/{rest[2]}" if len(rest) > 2 else rest[0]
