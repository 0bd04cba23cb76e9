"""Compute the API path that kubectl would use, because a direct request takes a twentieth of kubectl's start time."""

import argparse
from collections.abc import Sequence
from urllib.parse import urlencode

from testbed.controlplane.documents import Document

_API_VERSIONS = {
    **dict.fromkeys(("configmap", "event", "namespace", "persistentvolumeclaim", "pod", "secret", "service"), "v1"),
    **dict.fromkeys(("deployment", "replicaset", "statefulset"), "apps/v1"),
    "mutatingwebhookconfiguration": "admissionregistration.k8s.io/v1",
}
"""The API versions of the kinds that tests read often."""

_GET = argparse.ArgumentParser(allow_abbrev=False)
_GET.add_argument("names", nargs="*")
_GET.add_argument("-n", "--namespace", default="default")
_GET.add_argument("-A", "--all-namespaces", dest="namespace", action="store_const", const="")
_GET.add_argument("-l", default="")
_GET.add_argument("--field-selector", default="")


def api_path(version: str) -> str:
    return f"/apis/{version}" if "/" in version else f"/api/{version}"


def collection_path(document: Document, resources: Sequence[Document]) -> str:
    """Return the path at which an object is created, given the `resources` that its API version offers."""
    by_kind = {entry["kind"]: entry for entry in resources if "/" not in entry["name"]}
    if not (resource := by_kind.get(document["kind"])):
        raise ValueError(f"{document['apiVersion']} has no kind {document['kind']}; use one of {', '.join(by_kind)}")
    scope = f"/namespaces/{document['metadata'].get('namespace', 'default')}" if resource["namespaced"] else ""
    return f"{api_path(document['apiVersion'])}{scope}/{resource['name']}"


def path_of_get(arguments: Sequence[str]) -> str | None:
    """Return the path for the arguments of `kubectl get`, or None if only kubectl understands them."""
    parsed, unknown = _GET.parse_known_args(arguments)
    kind, *names = "/".join(parsed.names).split("/")
    kind = kind.removesuffix("s")
    if unknown or len(names) > 1 or kind not in _API_VERSIONS:
        return None
    cluster_wide = not parsed.namespace or kind in ("namespace", "mutatingwebhookconfiguration")
    scope = () if cluster_wide else ("namespaces", parsed.namespace)
    selectors = urlencode({"labelSelector": parsed.l, "fieldSelector": parsed.field_selector})
    return "/".join([api_path(_API_VERSIONS[kind]), *scope, f"{kind}s", *names]) + f"?{selectors}"
