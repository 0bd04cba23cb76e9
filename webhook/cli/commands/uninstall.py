"""`habitat-webhook uninstall`: print the objects of an installation, in a safe order for deletion."""

import json
from pathlib import Path
from typing import Any

import click
import yaml

from webhook.cli.group import Command
from webhook.cli.options.common import connection_options, namespace_option
from webhook.common.findings.links import DOCS_URL
from webhook.common.manifests.installation import render
from webhook.common.names.installation import DEFAULT_NAMESPACE
from webhook.common.runtime.errors import CommandError
from webhook.common.text import PROGRAM
from webhook.controller.settings import ControllerSettings
from webhook.diagnosis.cluster.existing_installation import ExistingInstallation, read_existing

_DELETION_STEPS = (
    # These go first, so that the API server stops calling the webhook before its pods terminate.
    ("MutatingWebhookConfiguration", "ValidatingWebhookConfiguration"),
    ("Deployment", "Service", "PodDisruptionBudget"),
    # Permissions go before Secrets, so that a terminating controller cannot recreate them.
    ("ClusterRoleBinding", "RoleBinding", "ClusterRole", "Role", "ServiceAccount"),
    ("ConfigMap", "Secret", "Lease", "NetworkPolicy", "ResourceQuota"),
    # These restrict the controller, so they go last, after its permissions.
    ("ValidatingAdmissionPolicyBinding", "ValidatingAdmissionPolicy"),
)
_DELETION_ORDER = [kind for step in _DELETION_STEPS for kind in step]

_EPILOG = f"""\b
Example:
  {PROGRAM} uninstall | kubectl delete --ignore-not-found -f -

\b
Exit status:
  0  the objects were printed
  2  invalid usage, an unreadable cluster, or another installation; nothing was printed
"""


@click.command(cls=Command, epilog=_EPILOG)
@namespace_option("Namespace of the installation.", default=DEFAULT_NAMESPACE)
@click.option("--offline", is_flag=True, help="Do not look for the installation in the cluster.")
@connection_options
def uninstall(namespace: str, kubeconfig: Path | None, context: str, *, offline: bool) -> None:
    """Print the objects that `install` creates, in a safe order for `kubectl delete`.

    The namespace is kept, with the master key from which all ring keys are derived, so that a later installation can
    manage the rings that still run. Injected pods keep running, and the Services and keys of their rings are kept.

    If you have a kubeconfig, the command must be able to read the cluster. It prints nothing for an installation in
    another namespace, or one by Helm.
    """
    if not offline and (existing := read_existing(kubeconfig, context, namespace)):
        _check_conflicts(existing)
    settings = ControllerSettings()
    installed = [
        item for item in yaml.safe_load_all(render(namespace, "unused")) if item and item["kind"] != "Namespace"
    ]
    references = [
        *(_object_reference(item["apiVersion"], item["kind"], item["metadata"]) for item in installed),
        _object_reference("v1", "Secret", {"name": settings.ca_secret, "namespace": namespace}),
        _object_reference("v1", "Secret", {"name": settings.tls_secret, "namespace": namespace}),
        _object_reference("coordination.k8s.io/v1", "Lease", {"name": settings.lease, "namespace": namespace}),
    ]
    references.sort(key=lambda reference: _DELETION_ORDER.index(reference["kind"]))
    click.echo("".join(f"---\n{json.dumps(reference)}\n" for reference in references), nl=False)
    click.echo(
        f"note: namespace {namespace} stays, with the master key in the Secret {settings.ring_keys_secret}. "
        f"To remove these too, see {DOCS_URL}/upgrade-uninstall.md#clean-up-rings",
        err=True,
    )


def _check_conflicts(existing: ExistingInstallation) -> None:
    """Raise CommandError if the objects outside of namespaces belong to another installation."""
    if release := existing.helm_release:
        raise CommandError(
            f"habitat-webhook is installed by the Helm release {release}; uninstall it with Helm: "
            f"{DOCS_URL}/upgrade-uninstall.md#uninstall-with-helm"
        )
    if other := existing.other_namespace:
        raise CommandError(
            f"habitat-webhook is installed in namespace {other}, not in {existing.namespace_name}; add "
            f"--namespace {other} to uninstall it"
        )


def _object_reference(api_version: str, kind: str, metadata: dict[str, Any]) -> dict[str, Any]:
    """Return a manifest with only the fields that identify an object."""
    names = {key: metadata[key] for key in ("name", "namespace") if key in metadata}
    return {"apiVersion": api_version, "kind": kind, "metadata": names}
