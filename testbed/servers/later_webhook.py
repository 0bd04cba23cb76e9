"""Run a stand-in for another project's mutating webhook, which the API server calls after habitat-webhook."""

import base64
import contextlib
import copy
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import jsonpatch
import orjson

from testbed.controlplane.client import Cluster
from testbed.controlplane.manifests import annotated_pod
from testbed.installation.tls import CertificateFiles
from testbed.processes.admission import dry_run
from testbed.samples.other_webhooks import Change
from testbed.servers.scripted import Request, scripted

_MARK = "example.com/mutated"


@contextlib.contextmanager
def later_webhook(
    cluster: Cluster, namespace: str, change: Change, folder: Path, *, repeats: bool = False, is_first: bool = False
) -> Iterator[None]:
    """Apply a change to the new pods of a namespace. With `repeats`, it is also applied after our second call.

    With `is_first`, the API server calls this webhook before ours instead.
    """

    def respond(request: Request) -> None:
        review = orjson.loads(request.body)
        before = review["request"]["object"]
        after = copy.deepcopy(before)
        change(after)
        after["metadata"].setdefault("annotations", {})[_MARK] = "true"
        patch = base64.b64encode(orjson.dumps(jsonpatch.make_patch(before, after).patch)).decode()
        response = {"uid": review["request"]["uid"], "allowed": True, "patchType": "JSONPatch", "patch": patch}
        request.send(200, {"apiVersion": review["apiVersion"], "kind": review["kind"], "response": response})

    def is_called() -> bool:
        return _MARK in dry_run(cluster, namespace, annotated_pod({}))["metadata"].get("annotations", {})

    files = CertificateFiles(folder)
    files.issue()
    with (
        scripted(respond, files) as server,
        cluster.temporary(_configuration(server.url, files.ca, namespace, repeats, "aa" if is_first else "zz")),
    ):
        cluster.wait("the other webhook to be called", is_called)
        yield


def _configuration(url: str, ca: Path, namespace: str, repeats: bool, prefix: str) -> dict[str, Any]:
    webhook = {
        "name": "later.example.com",
        "clientConfig": {"url": url, "caBundle": base64.b64encode(ca.read_bytes()).decode()},
        "rules": [{"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["pods"]}],
        "namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": namespace}},
        "reinvocationPolicy": "IfNeeded" if repeats else "Never",
        "admissionReviewVersions": ["v1"],
        "sideEffects": "None",
        "timeoutSeconds": 30,
    }
    return {
        "apiVersion": "admissionregistration.k8s.io/v1",
        "kind": "MutatingWebhookConfiguration",
        "metadata": {"name": f"{prefix}-{namespace}"},  # The API server calls configurations by their names.
        "webhooks": [webhook],
    }
