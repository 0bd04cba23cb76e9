"""Parse and validate the request of an AdmissionReview (`admission.k8s.io/v1`)."""

import re
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

import orjson

from webhook.admission.response import API_VERSION, KIND, encode_response, invalid_status
from webhook.common.objects.raw import controller_of, mapping, string
from webhook.common.runtime.settings import SettingError, check_namespace
from webhook.common.text import escape_controls, quote_value
from webhook.inject.workloads import KubeObject

_MAX_NAME_LENGTH = 253
"""The longest name in Kubernetes. The API server validates names only after admission, so any name can arrive."""

_UID_SEARCH_BYTES = 1000
"""How far into an oversized review its uid is searched for."""

MAX_VALUES = 100_000
"""The maximum number of names and values in the JSON of a review. Each takes up to 250 bytes of memory."""

_CHUNK_BYTES = 32 * 1024

_UID = re.compile(r"[\w-]{1,64}", re.ASCII)
"""A valid uid. The API server sends a UUID (apiserver, pkg/admission/plugin/webhook/request)."""

_UID_FIELD = re.compile(rb'"request":\{"uid":"(%b)"' % _UID.pattern.encode())
"""Finds the uid in the first bytes of a review, where the API server writes it."""


class ReviewError(Exception):
    """The request is not a valid review. The HTTP status is 400, and the message says what is wrong."""


class ReviewTooLargeError(Exception):
    """The review is denied without being parsed. `body` is the response that denies it."""

    def __init__(self, message: str, body: bytes) -> None:
        super().__init__(message)
        self.body = body


@dataclass(slots=True)
class ReviewRequest:
    """The parts of `request` that the webhook needs (kubernetes/api, admission/v1 AdmissionRequest)."""

    uid: str
    namespace: str
    operation: str
    subresource: str
    pod: dict[str, Any]
    """`request.object`, or {} for DELETE."""
    owner: str
    """The controller that owns the pod, such as "ReplicaSet/redis-5d8f", or else "Pod/<name>"."""
    name: str
    dry_run: bool
    claim_templates: frozenset[str]
    """The names of a StatefulSet's volumeClaimTemplates, which become volumes of its pods."""


@dataclass(slots=True)
class WorkloadRequest(ReviewRequest):
    """The review of a workload.

    `pod` is its pod template. `operation` is always CREATE, because pods will be created from that template.
    """

    workload_operation: str
    workload: KubeObject
    before: KubeObject | None
    """The previous version of the workload, or None if it is new."""


@dataclass(frozen=True, slots=True)
class DeletionRequest:
    """The review of a pod's deletion."""

    uid: str
    namespace: str
    name: str
    user: str
    stateful_set: str
    """The name of the StatefulSet that owns the pod, or "" if none does."""
    stateful_set_uid: str


def parse_pod_review(body: bytes) -> ReviewRequest:
    """Parse the review of a pod.

    Raises ReviewError if it is not valid, and ReviewTooLargeError if it is too large.
    """
    return _parse_request(_decode(body))


def parse_workload_review(body: bytes) -> WorkloadRequest:
    """Parse the review of a workload.

    Raises ReviewError if it is not valid or has no pod template, and ReviewTooLargeError if it is too large.
    """
    fields = _decode(body)
    base = _parse_request(fields)
    workload = _kube_object(base.pod)
    pod = workload.pod
    if not workload.template_path or not isinstance(pod, dict):
        raise ReviewError(f"request.object is {quote_value(workload.kind)}, which has no pod template")
    before = fields.get("oldObject")
    return WorkloadRequest(
        uid=base.uid,
        namespace=base.namespace,
        operation="CREATE",
        subresource=base.subresource,
        pod=pod,
        owner=base.owner,
        name=base.name,
        dry_run=base.dry_run,
        claim_templates=workload.claim_templates,
        workload_operation=base.operation,
        workload=workload,
        before=_kube_object(before) if isinstance(before, dict) and before else None,
    )


def parse_deletion_review(body: bytes) -> DeletionRequest:
    """Parse the review of a pod's deletion.

    Raises ReviewError if it is not valid or has another operation, and ReviewTooLargeError if it is too large.
    """
    fields = _decode(body)
    base = _parse_request(fields)
    if base.operation != "DELETE":
        raise ReviewError(f"request.operation is {quote_value(base.operation)}; allowed: DELETE")
    owner = controller_of(mapping(fields, "oldObject"))
    return DeletionRequest(
        uid=base.uid,
        namespace=base.namespace,
        name=base.name,
        user=_printable_name(mapping(fields, "userInfo"), "username"),
        stateful_set=_printable_name(owner, "name") if owner.get("kind") == "StatefulSet" else "",
        stateful_set_uid=_printable_name(owner, "uid"),
    )


def _kube_object(value: Mapping[str, Any]) -> KubeObject:
    return KubeObject(value, (), string(value, "apiVersion"), _printable_name(value, "kind"))


def _count_values(body: bytes) -> int:
    """Estimate the number of names and values in a JSON text without parsing it, which takes memory for each.

    The text is processed in chunks, because an operation on bytes holds the GIL until it is complete.
    """
    count = quotes = 0
    chunk = b""
    for start in range(0, len(body), _CHUNK_BYTES):
        escape = b"\\" if chunk.endswith(b"\\") else b""
        chunk = (escape + body[start : start + _CHUNK_BYTES]).replace(rb"\\", b"").replace(rb"\"", b"")
        parts = chunk.split(b'"')
        outside_strings = b'"'.join(parts[quotes % 2 :: 2])
        quotes += len(parts) - 1
        count += (
            len(outside_strings)
            - len(outside_strings.translate(None, b",:{["))
            - outside_strings.count(b"{}")
            - outside_strings.count(b"[]")
        )
    return count


def _limit_values(body: bytes) -> None:
    """Raise ReviewTooLargeError if a review has too many values, or ReviewError if its uid cannot be found either."""
    if len(body) <= 2 * MAX_VALUES:  # Each value takes at least one character and a separator.
        return
    count = _count_values(body)
    if count <= MAX_VALUES:
        return
    message = f"the object has about {count} values; habitat-webhook allows {MAX_VALUES}: move data into volumes"
    uid = _UID_FIELD.search(body, 0, _UID_SEARCH_BYTES)
    if uid is None:
        raise ReviewError(message)
    response = {"uid": uid[1].decode(), "allowed": False, "status": invalid_status(message)}
    raise ReviewTooLargeError(message, encode_response(response))


def _decode(body: bytes) -> dict[str, Any]:
    """Return the `request` of a review, after checking its size, kind and version."""
    _limit_values(body)
    try:
        document = orjson.loads(body)
    except orjson.JSONDecodeError as error:
        raise ReviewError(f"the body is not JSON: {error}") from None
    if not isinstance(document, dict):
        raise ReviewError(f"the body is not a JSON object; send an {KIND} with apiVersion {API_VERSION}")
    if document.get("kind") != KIND or document.get("apiVersion") != API_VERSION:
        actual = (
            f"kind {quote_value(document.get('kind') or '')}, apiVersion "
            f"{quote_value(document.get('apiVersion') or '')}"
        )
        raise ReviewError(
            f"the body is {actual}; allowed: kind {KIND}, apiVersion {API_VERSION} "
            '(admissionReviewVersions: ["v1"] in the webhook configuration)'
        )
    request = document.get("request")
    if not isinstance(request, dict):
        raise ReviewError("the review has no request; send an AdmissionReview as the API server does")
    return request


def _parse_request(request: dict[str, Any]) -> ReviewRequest:
    uid = request.get("uid")
    if not isinstance(uid, str) or not _UID.fullmatch(uid):
        raise ReviewError(
            f"request.uid is {quote_value(uid)}; allowed: a UUID, or up to 64 other letters, digits, - and _"
        )
    operation = string(request, "operation") or "CREATE"
    pod = request.get("object")
    if pod is None and operation != "CREATE":
        pod = {}
    elif not isinstance(pod, dict) or not pod:
        raise ReviewError("request.object is empty or not an object; a pod has metadata and spec")
    metadata = mapping(pod, "metadata")
    name = (
        _printable_name(metadata, "name")
        or _printable_name(metadata, "generateName")
        or _printable_name(request, "name")
    )
    owner = controller_of(pod)
    return ReviewRequest(
        uid=uid,
        namespace=_check_namespace(string(request, "namespace") or string(metadata, "namespace") or "default"),
        operation=operation,
        subresource=string(request, "subResource"),
        pod=pod,
        owner=f"{_printable_name(owner, 'kind')}/{_printable_name(owner, 'name')}"
        if owner
        else f"{_printable_name(pod, 'kind') or 'Pod'}/{name}",
        name=name,
        dry_run=request.get("dryRun") is True,
        claim_templates=frozenset(),
    )


def _printable_name(parent: Mapping[str, Any], key: str) -> str:
    """Return a name that is safe to put in messages, even if it is invalid."""
    return escape_controls(string(parent, key)[:_MAX_NAME_LENGTH])


def _check_namespace(name: str) -> str:
    """Return the name, or raise ReviewError if it is invalid. The API server sends only existing namespaces."""
    try:
        check_namespace(name[:64], "the namespace of the review")
    except SettingError as error:
        raise ReviewError(str(error)) from None
    return name
