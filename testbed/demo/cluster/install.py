"""Install habitat-webhook for the demo.

The demo's own control plane gets deploy/install.yaml. Both roles run as processes, because no kubelet starts them.

In an existing cluster, every object gets another name, the controller can write only in the demo's namespace, and the
webhook has a development certificate. The shipped permissions for certificates are left out, because they cover the
webhook configuration `habitat-webhook`, which may be in use there.
"""

import contextlib
import json
from collections.abc import Sequence
from pathlib import Path
from typing import Any, TextIO

from testbed.controlplane.cache import ProgramError
from testbed.controlplane.client import Cluster, KubectlError, WaitError, wait_for
from testbed.controlplane.cluster import ClusterError
from testbed.controlplane.processes import ProcessError
from testbed.controlplane.progress import Progress
from testbed.demo.cluster.roles import Roles, start_controller, start_webhook
from testbed.demo.cluster.target import CAN_SIMULATE_SUPERVISORS, DEMO_NAMESPACE, SYSTEM_NAMESPACE, Target, TargetError
from testbed.installation.manifests import Document, as_text, install, named
from testbed.installation.mount import mounted
from testbed.installation.rights import (
    ACCOUNT,
    CLUSTER_SCOPED,
    CONFINEMENT,
    NAMESPACE,
    RIGHTS,
    SERVE_ACCOUNT,
    InstalledRole,
    apply_and_enforce,
    apply_permissions,
    copy_for_namespace,
    shipped,
    with_loopback,
)
from testbed.installation.rights import SERVE as SERVE_RIGHTS
from testbed.installation.tls import CertificateFiles
from testbed.installation.webhook_config import MUTATING, VALIDATING, by_url, registration
from webhook.common.kube.errors import ConfigError

EXPECTED_ERRORS = (
    ClusterError, ConfigError, KubectlError, TargetError, ProcessError, ProgramError, WaitError,
)  # fmt: skip
"""The errors of a target and of an installation. Each has a message for the user."""

POLICY_CONFIG_MAP, POLICY_KEY = "habitat-webhook-policy", "policy.yaml"
SERVE, CONTROLLER = "habitat-webhook", ACCOUNT
"""The Deployments of the two roles."""

_SHARED_RING_FLAG = "--shared-rings=shared.habitat-infra"
"""deploy/examples/shared-ring.yaml needs this flag."""

_READ_VERBS = ("list", "watch")
_WAIT_SECONDS = 120


def install_product(
    target: Target, directory: Path, cleanup: contextlib.ExitStack, *, stream: TextIO | None = None
) -> Roles:
    """Install the product and create the demo's namespace, without a label. `cleanup` stops and removes both roles.

    Certificates, kubeconfigs and logs are written to `directory`, and progress to `stream`.
    Raises KubectlError, ProcessError and WaitError.
    """
    target.cluster.kubectl("create", "namespace", DEMO_NAMESPACE)
    with Progress("installing habitat-webhook", stream) as progress:
        return (_install_as_shipped if target.own else _install_confined)(target, directory, cleanup, progress)


def _install_as_shipped(target: Target, directory: Path, cleanup: contextlib.ExitStack, progress: Progress) -> Roles:
    cluster = target.cluster
    # A kubelet would mount the Secret for the pods of `serve`.
    mount = cleanup.enter_context(mounted(cluster, NAMESPACE, _mounted_secret(), directory / "certificates"))
    # `serve` needs its token to start, and the other objects need the address on which it then listens.
    serve_objects = apply_permissions(InstalledRole(cluster, NAMESPACE, shipped(SERVE_RIGHTS), SERVE_ACCOUNT))
    (directory / POLICY_KEY).write_text(shipped_policy())
    policy_flag = f"--policy={directory / POLICY_KEY}"
    flags = (*_arguments(SERVE), policy_flag)
    webhook = start_webhook(serve_objects, directory, target.address, CertificateFiles(mount.directory), *flags)
    cleanup.callback(webhook.kill)  # The cluster ends, too, so a graceful shutdown is not needed.
    # Simulated Supervisors have loopback addresses, which the shipped admission policy refuses.
    account_objects = apply_permissions(
        InstalledRole(cluster, NAMESPACE, with_loopback(_with_shared_ring(by_url(webhook.url))))
    )
    gossip = "--gossip=managed" if CAN_SIMULATE_SUPERVISORS else "--gossip=none"
    flags = (policy_flag, f"--tls-names={target.address}", gossip)
    controller = start_controller(account_objects, directory, *_arguments(CONTROLLER), *flags)
    cleanup.callback(controller.kill)
    progress.tick()
    webhook.wait_ready()
    _wait_until_called(cluster, progress)
    return Roles(webhook, controller)


def _install_confined(target: Target, directory: Path, cleanup: contextlib.ExitStack, progress: Progress) -> Roles:
    cluster, name = target.cluster, "habitat-webhook-demo"
    files = CertificateFiles(directory / "certificates", (target.address,))
    files.issue()
    cluster.kubectl("create", "namespace", SYSTEM_NAMESPACE)
    serve_objects = _grant_confined(cleanup, cluster, shipped(SERVE_RIGHTS), SERVE_ACCOUNT)
    webhook = cleanup.enter_context(start_webhook(serve_objects, directory, target.address, files))
    webhook.wait_ready()
    account_objects = _grant_confined(cleanup, cluster, shipped(RIGHTS, CONFINEMENT), ACCOUNT)
    controller = start_controller(account_objects, directory, "--certificates=none")
    cleanup.callback(controller.stop)
    for kind in (MUTATING, VALIDATING):
        cleanup.callback(cluster.kubectl, "delete", kind, name, "--ignore-not-found")
        body = registration(webhook.url, files.ca.read_bytes(), kind=kind, name=name, namespaces=[DEMO_NAMESPACE])
        cluster.apply(json.dumps(body))
    _wait_until_called(cluster, progress)
    controller.wait_until("the controller to act", lambda: controller.leads)
    return Roles(webhook, controller)


def _grant_confined(
    cleanup: contextlib.ExitStack, cluster: Cluster, documents: Sequence[Document], account: str
) -> InstalledRole:
    """Grant confined permissions to an account in SYSTEM_NAMESPACE. `cleanup` removes them."""
    account_objects = InstalledRole(
        cluster,
        SYSTEM_NAMESPACE,
        confined(copy_for_namespace(documents, SYSTEM_NAMESPACE, "-demo"), [DEMO_NAMESPACE]),
        account,
    )
    cleanup.callback(_remove, account_objects)
    return apply_and_enforce(account_objects)


def _pod_spec(deployment: str) -> dict[str, Any]:
    spec: dict[str, Any] = named(install(), "Deployment", deployment)["spec"]["template"]["spec"]
    return spec


def _arguments(deployment: str) -> list[str]:
    """Return the flags of a role in deploy/install.yaml, and the flag for the shared ring."""
    return [*_pod_spec(deployment)["containers"][0]["args"][1:], _SHARED_RING_FLAG]


def _with_shared_ring(documents: list[Document]) -> list[Document]:
    """Add the flag for the shared ring to both Deployments, from which `doctor` and `explain` read it."""
    for name in (SERVE, CONTROLLER):
        named(documents, "Deployment", name)["spec"]["template"]["spec"]["containers"][0]["args"].append(
            _SHARED_RING_FLAG
        )
    return documents


def shipped_policy() -> str:
    """Return the policy of deploy/install.yaml, which has no rules."""
    return str(named(install(), "ConfigMap", POLICY_CONFIG_MAP)["data"][POLICY_KEY])


def _mounted_secret() -> str:
    return next(str(v["secret"]["secretName"]) for v in _pod_spec(SERVE)["volumes"] if "secret" in v)


def _wait_until_called(cluster: Cluster, progress: Progress) -> None:
    """Wait until the API server calls the webhook about pods and about workloads, and accepts its certificate."""
    valid_pod, invalid_deployment = (
        Path(__file__).with_name(f"{name}.yaml").read_text() for name in ("valid-pod", "invalid-deployment")
    )
    create = ("create", "--dry-run=server", "-o", "yaml", "-f", "-")

    def is_called() -> bool:
        progress.tick()
        injects = "habitat.sh/injected" in cluster.kubectl(*create, input=valid_pod)
        return injects and cluster.run_kubectl(*create, input=invalid_deployment).returncode != 0

    wait_for("the API server to call the webhook", is_called, seconds=_WAIT_SECONDS, retry_on=(KubectlError,))


def _remove(account_objects: InstalledRole) -> None:
    """Delete the cluster-scoped objects, which the deletion of a namespace leaves behind. Raises KubectlError."""
    documents = [d for d in account_objects.documents if d["kind"] in CLUSTER_SCOPED]
    account_objects.cluster.kubectl("delete", "--ignore-not-found", "-f", "-", input=as_text(documents))


def confined(documents: Sequence[Document], namespaces: Sequence[str]) -> list[Document]:
    """Return RBAC objects whose ClusterRoles keep only list and watch. Other verbs move to a Role in each namespace."""
    roles = {d["metadata"]["name"]: _split_rules(d) for d in documents if d["kind"] == "ClusterRole"}
    result: list[Document] = []
    for document in documents:
        if document["kind"] == "ClusterRole":
            reading, others = roles[document["metadata"]["name"]]
            result += [document | {"rules": reading}] if reading else []
            result += [
                _in_namespace(name, document | {"kind": "Role", "rules": others}) for name in namespaces if others
            ]
        elif document["kind"] == "ClusterRoleBinding":
            reading, others = roles[document["roleRef"]["name"]]
            binding = document | {"kind": "RoleBinding", "roleRef": document["roleRef"] | {"kind": "Role"}}
            result += [document] if reading else []
            result += [_in_namespace(name, binding) for name in namespaces if others]
        else:
            result.append(document)
    return result


def _split_rules(role: Document) -> tuple[list[Document], list[Document]]:
    """Split a role's rules into those with list and watch, and those with the other verbs."""
    pairs = [(rule, [v for v in rule["verbs"] if v in _READ_VERBS]) for rule in role["rules"]]
    others = [(rule, [v for v in rule["verbs"] if v not in _READ_VERBS]) for rule in role["rules"]]
    return [r | {"verbs": v} for r, v in pairs if v], [r | {"verbs": v} for r, v in others if v]


def _in_namespace(namespace: str, document: Document) -> Document:
    return document | {"metadata": document["metadata"] | {"namespace": namespace}}
