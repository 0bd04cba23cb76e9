"""Point the shipped webhook configurations at a URL, for a webhook that runs outside the cluster."""

import base64
from collections.abc import Sequence
from typing import Any

from testbed.installation.manifests import Document, install, named

MUTATING, VALIDATING = "MutatingWebhookConfiguration", "ValidatingWebhookConfiguration"
_PATHS = {MUTATING: "/mutate", VALIDATING: "/validate"}


def shipped(kind: str = MUTATING) -> dict[str, Any]:
    """Return a mutable copy of a webhook configuration of deploy/install.yaml."""
    return named(install(), kind, "habitat-webhook")


def by_url(url: str) -> list[Document]:
    """Return deploy/install.yaml with its webhooks called at an https URL, given without a path.

    Only clientConfig differs. As in the shipped file, there is no caBundle.
    """
    documents = install()
    for document in documents:
        if document["kind"] in ("MutatingWebhookConfiguration", "ValidatingWebhookConfiguration"):
            for webhook in document["webhooks"]:
                webhook["clientConfig"] = {"url": url + webhook["clientConfig"]["service"]["path"]}
    return documents


def registration(
    url: str,
    ca_pem: bytes | str,
    *,
    kind: str = MUTATING,
    name: str | None = None,
    failure_policy: str | None = None,
    namespaces: Sequence[str] = (),
) -> dict[str, Any]:
    """Return a shipped webhook configuration that calls `url` and trusts the CA `ca_pem`.

    The URL may include the path, and must use https, or ValueError is raised. `kind` is MUTATING for pods or VALIDATING
    for workloads and rollouts. `name` and `failure_policy` replace the shipped values. `namespaces` restricts the
    webhook, so that two registrations in one cluster do not see each other's pods.
    """
    if not url.startswith("https://"):
        raise ValueError(f"{url!r} is not an https:// URL; the API server requires one")
    origin = url.removesuffix(_PATHS[kind]).rstrip("/")
    pem = ca_pem.encode() if isinstance(ca_pem, str) else ca_pem
    configuration = shipped(kind)
    # The caller provides the CA, so no controller may replace it.
    del configuration["metadata"]["labels"]["habitat.sh/ca-bundle"]
    if name:
        configuration["metadata"]["name"] = name
    for webhook in configuration["webhooks"]:
        address = origin + webhook["clientConfig"]["service"]["path"]
        webhook["clientConfig"] = {"url": address, "caBundle": base64.b64encode(pem).decode()}
        if failure_policy:
            webhook["failurePolicy"] = failure_policy
        if namespaces:
            only = {"key": "kubernetes.io/metadata.name", "operator": "In", "values": list(namespaces)}
            webhook["namespaceSelector"]["matchExpressions"].append(only)
    return configuration


def with_unannotated_pods(configuration: dict[str, Any]) -> dict[str, Any]:
    """Also send pods without annotations, as the chart does with policy.optIn (tests/deploy/renders/policy.yaml)."""
    first = configuration["webhooks"][0]
    first["matchConditions"] = [c for c in first["matchConditions"] if c["name"] != "annotated"]
    return configuration
