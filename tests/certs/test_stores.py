"""The Secret as a store, on an API that a test plays."""

from __future__ import annotations

from typing import Any
from unittest.mock import Mock

import pytest

from certs.stores import REQUESTED, Changed, Secret
from webhook.kube.errors import ApiError

KEPT = {"metadata": {"name": "ca", "resourceVersion": "7"}, "type": "Opaque", "data": {"a": "?", "b": "AP8="}}


@pytest.fixture
def api() -> Mock:
    return Mock(**{"get.return_value": KEPT})


@pytest.fixture
def store(api: Mock) -> Secret:
    return Secret(api, "habitat", "ca", "Opaque")


def test_secret_is_ours_only_if_we_created_it(store: Secret, api: Mock) -> None:
    found = store.read()
    assert (found.ours, found.requested, found.version) == (False, False, "7")
    assert found.data == {"a": b"", "b": b"\x00\xff"}
    assert "\\xff" not in repr(found)
    store.create(found.data)
    _, body = api.create.call_args.args
    assert body["metadata"]["labels"] == {"app.kubernetes.io/managed-by": "habitat-webhook"}
    assert api.create.call_args.kwargs["manager"] == "habitat-webhook-certificates"
    api.get.return_value = body | {"metadata": body["metadata"] | KEPT["metadata"]}
    assert (store.read().ours, store.read().data) == (True, found.data)


@pytest.mark.parametrize(("fulfills", "left"), [(False, {REQUESTED: "now", "theirs": "x"}), (True, {"theirs": "x"})])
def test_secret_is_replaced_in_the_version_that_was_read(store: Secret, api: Mock, fulfills: bool, left: Any) -> None:
    more = {"annotations": {REQUESTED: "now", "theirs": "x"}, "managedFields": [{}]}
    api.get.return_value = KEPT | {"metadata": KEPT["metadata"] | more}
    assert store.read().requested
    store.replace(store.read(), {"a": b"2"}, fulfills=fulfills)
    _, body = api.replace.call_args.args
    assert body["metadata"] == KEPT["metadata"] | {"annotations": left}
    assert (body["type"], body["data"]) == ("Opaque", {"a": "Mg=="})
    assert api.replace.call_args.kwargs["manager"] == "habitat-webhook-certificates"


@pytest.mark.parametrize(
    ("status", "creating", "replacing"), [(409, Changed, Changed), (404, ApiError, Changed), (403, ApiError, ApiError)]
)
def test_secret_separates_conflicts_from_errors(
    store: Secret, api: Mock, status: int, creating: Any, replacing: Any
) -> None:
    api.create.side_effect = api.replace.side_effect = ApiError(status, "", "")
    with pytest.raises(creating):
        store.create({})
    with pytest.raises(replacing):
        store.replace(store.read(), {}, fulfills=False)


def test_secret_is_missing_only_after_404(store: Secret, api: Mock) -> None:
    api.get.side_effect = [ApiError(404, "NotFound", ""), ApiError(403, "Forbidden", "")]
    assert store.read() is None
    with pytest.raises(ApiError):
        store.read()
