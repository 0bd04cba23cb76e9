"""Test how reviews are parsed, and which ones are invalid or too large."""

import json
from typing import Any

import pytest

from testbed.samples.reviews import SERVICE, encode_json, pod, review
from webhook.admission.request import MAX_VALUES, ReviewError, ReviewTooLargeError, parse_pod_review


@pytest.mark.parametrize(
    "namespace",
    ["../../../openapi/v2?", "../namespaces?watch=true&x=1", "a/b", "Shop", "a b", "a\n", "a" * 64, "é", "-"],
)
def test_namespace_that_cannot_exist_is_refused(namespace: str) -> None:
    """The name becomes part of a URL that the webhook requests with its own token."""
    for text in (namespace, namespace * 1000):
        for document in (review(namespace=text), review(pod(namespace=text), namespace="")):
            with pytest.raises(ReviewError, match=r"namespace .*; allowed: ") as refused:
                parse_pod_review(encode_json(document))
            assert len(str(refused.value)) < 300


@pytest.mark.parametrize("uid", ["a b", "a\nb", "a" * 65, "é", "../x", "x" * 1_000_000])
def test_invalid_uid_is_refused(uid: str) -> None:
    with pytest.raises(ReviewError, match=r"request\.uid is .*; allowed: ") as refused:
        parse_pod_review(encode_json(review(uid=uid)))
    assert len(str(refused.value)) < 300


def test_overlong_names_are_truncated() -> None:
    """Names are logged, and Kubernetes checks their length only after admission."""
    endless = "x" * 1_000_000
    reference = {"controller": True, "kind": endless, "name": endless}
    for metadata in ({"name": endless}, {"name": "a", "ownerReferences": [reference]}):
        request = parse_pod_review(encode_json(review({"metadata": metadata, "spec": {}})))
        assert len(request.owner) + len(request.name) < 1000


@pytest.mark.parametrize(
    ("document", "words"),
    [
        (b"", "not JSON"),
        (b"{", "not JSON"),
        (b"[" * 50_000 + b"]" * 50_000, "not JSON"),
        (b"\0", "not JSON"),
        (b'{"kind": "\xff\xfe"}', "not JSON"),
        (b'{"kind":"AdmissionReview","request":' + b'{"a":' * 5000 + b"1" + b"}" * 5001, "not JSON"),
        (b"null", "not a JSON object"),
        (encode_json([]), "not a JSON object"),
        (encode_json({}), "kind AdmissionReview, apiVersion admission.k8s.io/v1"),
        (encode_json(review() | {"apiVersion": "admission.k8s.io/v1beta1"}), 'admissionReviewVersions: ["v1"]'),
        (encode_json(review() | {"kind": "Pod"}), "AdmissionReview"),
        (encode_json(review() | {"request": []}), "no request"),
        (encode_json(review() | {"request": {}}), "request.uid"),
        (encode_json(review() | {"request": {"uid": 7}}), "request.uid"),
        (encode_json(review() | {"request": {"uid": "x"}}), "request.object"),
        (encode_json(review({})), "request.object"),
        (encode_json(review("pod")), "request.object"),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_invalid_review_is_an_error_that_says_why(document: bytes, words: str) -> None:
    with pytest.raises(ReviewError) as raised:
        parse_pod_review(document)
    assert words in str(raised.value)
    assert len(str(raised.value)) < 400


KINDS_OF_VALUES = ("1", "-1.5e3", "true", "null", '""', "{}", "[]", "[[1]]", '[""]', '{"":0}', '["\\\\",1]', r'"\""')


@pytest.mark.parametrize("value", KINDS_OF_VALUES)
def test_values_of_every_kind_count(value: str) -> None:
    """Values are counted before they are parsed, because each takes memory."""

    def values(part: Any) -> int:
        inside = [*part.keys(), *part.values()] if isinstance(part, dict) else part if isinstance(part, list) else []
        return 1 + sum(map(values, inside))

    def dense(count: int) -> bytes:
        obj = {"metadata": {}, "spec": ["VALUES"]}
        return encode_json(review(obj)).replace(b'"VALUES"', ",".join([value] * count).encode())

    full = MAX_VALUES // values(json.loads(value))
    with pytest.raises(ReviewTooLargeError, match=f"about {str(MAX_VALUES)[:3]}.* values"):
        parse_pod_review(dense(full + 1))
    parse_pod_review(dense(full - 100))


@pytest.mark.parametrize("text", ["1,", '{"a":[1,2]},', "\\", '"', '\\",'])
def test_text_in_strings_counts_as_one_value(text: str) -> None:
    sent = pod(SERVICE | {"example.com/data": text * MAX_VALUES})
    assert parse_pod_review(encode_json(review(sent))).pod == sent
