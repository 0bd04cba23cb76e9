"""Define the results of looking up one namespace. Unlike `namespaces`, this does not import the API client."""

from concurrent.futures import Future
from typing import Literal

from webhook.inject.namespaces import Namespace

type LookupResult = Literal["found", "absent", "failed"]
LOOKUP_RESULTS: dict[LookupResult, str] = {
    "found": "It exists.",
    "absent": "It does not exist.",
    "failed": "The API server did not respond. The review gets status 503.",
}


class NamespaceError(Exception):
    """A namespace could not be read from the API server. The message is shown to the author of the request."""


class NamespacePending(Exception):  # noqa: N818 - a signal, not an error
    """The namespace is still being read from the API server.

    `lookup` resolves to the namespace, or to None if it does not exist. It fails with NamespaceError.
    """

    def __init__(self, lookup: Future[Namespace | None]) -> None:
        super().__init__()
        self.lookup = lookup
