"""An untrusted name cannot escape its segment of a path."""

import contextlib
from urllib.parse import unquote, urlsplit

import pytest
from hypothesis import example, given
from hypothesis import strategies as st
from urllib3.util import parse_url

from webhook.common.kube.errors import ApiError
from webhook.common.kube.paths import path_to, resource_of

PARTS = ["..", ".", "/", "%2F", "%", "?", "#", "&watch=true", "shop", "é", " ", "\n", "\0", ":", ";", "\\", "@"]


@pytest.mark.parametrize(
    ("path", "resource"),
    [
        ("/api/v1/pods", "pods"),
        ("/api/v1/namespaces", "namespaces"),
        ("/api/v1/namespaces/shop", "namespaces"),
        ("/api/v1/namespaces/shop/finalize", "namespaces/finalize"),
        ("/api/v1/namespaces/shop/pods", "pods"),
        ("/api/v1/namespaces/shop/pods/web-0", "pods"),
        ("/api/v1/namespaces/shop/pods/web-0/status", "pods/status"),
        ("/apis/apps/v1/deployments", "deployments"),
        ("/apis/apps/v1/namespaces/shop/deployments/web/scale", "deployments/scale"),
        ("/apis/coordination.k8s.io/v1/namespaces/shop/leases/one", "leases"),
        ("/version", "version"),
        ("/api", "api"),
        ("/apis/apps/v1", "apis"),
    ],
)
def test_resource_of_a_path_is_what_rbac_calls_it(path: str, resource: str) -> None:
    assert resource_of(path) == resource


@pytest.mark.parametrize("name", ["", ".", "..", "a/b", "../../../openapi/v2?", "a%2Fb", "x" * 1000 + "/"])
def test_path_to_refuses_invalid_names(name: str) -> None:
    with pytest.raises(ApiError, match="is not a name; allowed: ") as refused:
        path_to("/api/v1/namespaces", name)
    assert refused.value.status == 400
    assert len(str(refused.value)) < 200


@example("../namespaces?watch=true&x=1")
@example("system:admin")
@given(st.lists(st.sampled_from(PARTS), max_size=4).map("".join) | st.text(max_size=20))
def test_path_to_keeps_any_text_in_its_segment(name: str) -> None:
    with contextlib.suppress(ApiError, UnicodeEncodeError):
        url = "https://cluster" + path_to("/api/v1/namespaces", name, "pods")
        sent = parse_url(url)
        assert (sent.query, sent.fragment) == (None, None)
        assert sent.path == urlsplit(url).path, "urllib3 changes it"
        # The API server decodes the path before it splits it.
        assert unquote(sent.path or "").split("/") == ["", "api", "v1", "namespaces", name, "pods"]
