"""Build AdmissionReviews as the API server sends them, with pods that it has already defaulted."""

import json
import uuid
from typing import Any

from webhook.admission.context import ContextBuilder
from webhook.admission.decision import ReviewResponse
from webhook.admission.pods import mutate_pod
from webhook.admission.request import parse_pod_review
from webhook.inject.annotations.context import EngineSettings

SERVICE = {"habitat.sh/service": "redis", "habitat.sh/license": "accept-no-persist"}


def pod(annotations: dict[str, str] | None = None, **metadata: Any) -> dict[str, Any]:
    """Return a pod of a ReplicaSet. It is annotated for injection, unless other annotations are given."""
    owner = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "redis-5d8f", "uid": "1", "controller": True}
    return {
        "kind": "Pod",
        "apiVersion": "v1",
        "metadata": {
            "generateName": "redis-5d8f-",
            "labels": {"app": "redis", "pod-template-hash": "5d8f"},
            "annotations": SERVICE if annotations is None else annotations,
            "ownerReferences": [owner],
            **metadata,
        },
        "spec": {
            "containers": [
                {
                    "name": "redis",
                    "image": "registry.example/core/redis:7",
                    "env": [{"name": "PASSWORD", "value": "swordfish"}],
                    "volumeMounts": [
                        {"name": "kube-api-access-x", "mountPath": "/var/run/secrets/kubernetes.io/serviceaccount"}
                    ],
                }
            ],
            "volumes": [{"name": "kube-api-access-x", "projected": {"sources": []}}],
            "restartPolicy": "Always",
            "securityContext": {},
        },
        "status": {},
    }


def padded_pod(size: int = 100_000) -> dict[str, Any]:
    """Return a pod that is larger by `size` bytes. `serve` reviews large pods in a thread."""
    return pod(SERVICE | {"example.com/large": "x" * size})


def review(obj: Any = None, *, uid: str = "", **request: Any) -> dict[str, Any]:
    """Return the review of a CREATE. `request` overrides its fields."""
    kind = {"group": "", "version": "v1", "kind": "Pod"}
    return {
        "kind": "AdmissionReview",
        "apiVersion": "admission.k8s.io/v1",
        "request": {
            "uid": uid or str(uuid.uuid4()),
            "kind": kind,
            "resource": {"group": "", "version": "v1", "resource": "pods"},
            "namespace": "shop",
            "operation": "CREATE",
            "userInfo": {"username": "system:serviceaccount:kube-system:replicaset-controller"},
            "object": pod() if obj is None else obj,
            "oldObject": None,
            "dryRun": False,
            "options": {"kind": "CreateOptions", "apiVersion": "meta.k8s.io/v1"},
            **request,
        },
    }


def encode_json(document: Any) -> bytes:
    """Return compact JSON, as the API server sends it."""
    return json.dumps(document, separators=(",", ":")).encode()


def review_in_process(body: bytes, settings: EngineSettings | None = None) -> ReviewResponse:
    """Return the response that `serve` would give to a body, without running a server."""
    request = parse_pod_review(body)
    return mutate_pod(request, ContextBuilder(settings or EngineSettings()).build(request))


def pod_with_large_patch(size: int) -> dict[str, Any]:
    """Return a pod whose patch is larger than `size`, because an init container repeats its long image name."""
    result = pod({"habitat.sh/service": "redis", "habitat.sh/config-map": "c", "habitat.sh/config-update": "rollout"})
    result["spec"]["containers"][0]["image"] = "x" * size
    return result
