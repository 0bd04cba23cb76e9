"""Reading and writing a Secret, with a mock API client."""

from typing import Any
from unittest.mock import Mock

import pytest

from certs.stores import RENEWAL_ANNOTATION, ConflictError, SecretStore
from webhook.common.kube.errors import ApiError

STORED = {"metadata": {"name": "ca", "resourceVersion": "7"}, "type": "Opaque", "data": {"a": "?", "b": "AP8="}}


@pytest.fixture
def api() -> Mock:
    return Mock(**{"get.return_value": STORED})


@pytest.fixture
def store(api: Mock) -> SecretStore:
    return SecretStore(api, "habitat", "ca", "Opaque")


def test_secret_is_ours_only_if_we_created_it(store: SecretStore, api: Mock) -> None:
    content = store.read()
    assert (content.ours, content.requested, content.version) == (False, False, "7")
    assert content.data == {"a": b"", "b": b"\x00\xff"}
    assert "\\xff" not in repr(content)
    store.create(content.data)
    _, body = api.create.call_args.args
    assert body["metadata"]["labels"] == {"app.kubernetes.io/managed-by": "habitat-webhook"}
    assert api.create.call_args.kwargs["manager"] == "habitat-webhook-certificates"
    api.get.return_value = body | {"metadata": body["metadata"] | STORED["metadata"]}
    assert (store.read().ours, store.read().data) == (True, content.data)


@pytest.mark.parametrize(
    ("clear_request", "remaining"), [(False, {RENEWAL_ANNOTATION: "now", "theirs": "x"}), (True, {"theirs": "x"})]
)
def test_secret_is_replaced_in_the_version_that_was_read(
    store: SecretStore, api: Mock, clear_request: bool, remaining: Any
) -> None:
    extra_metadata = {"annotations": {RENEWAL_ANNOTATION: "now", "theirs": "x"}, "managedFields": [{}]}
    api.get.return_value = STORED | {"metadata": STORED["metadata"] | extra_metadata}
    assert store.read().requested
    store.replace(store.read(), {"a": b"2"}, clear_request=clear_request)
    _, body = api.replace.call_args.args
    assert body["metadata"] == STORED["metadata"] | {"annotations": remaining}
    assert (body["type"], body["data"]) == ("Opaque", {"a": "Mg=="})
    assert api.replace.call_args.kwargs["manager"] == "habitat-webhook-certificates"


@pytest.mark.parametrize(
    ("status", "creating", "replacing"),
    [(409, ConflictError, ConflictError), (404, ApiError, ConflictError), (403, ApiError, ApiError)],
)
def test_secret_separates_conflicts_from_errors(
    store: SecretStore, api: Mock, status: int, creating: Any, replacing: Any
) -> None:
    api.create.side_effect = api.replace.side_effect = ApiError(status, "", "")
    with pytest.raises(creating):
        store.create({})
    with pytest.raises(replacing):
        store.replace(store.read(), {}, clear_request=False)


def test_secret_is_missing_only_after_404(store: SecretStore, api: Mock) -> None:
    api.get.side_effect = [ApiError(404, "NotFound", ""), ApiError(403, "Forbidden", "")]
    assert store.read() is None
    with pytest.raises(ApiError):
        store.read()
