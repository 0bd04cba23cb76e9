"""Install a role's ServiceAccount, its permissions, and the admission policies that restrict it.

All workers of a test run share one cluster, and cluster-scoped objects have fixed names. So `installed` gives each copy
its own name suffix and namespace, and no test affects the permissions of another. A test with its own cluster, such as
one that reads the audit log, uses `installed_as_shipped`.
"""

import contextlib
import json
import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from testbed.controlplane.client import Cluster
from testbed.installation.manifests import Document, as_text, install, rendered

RIGHTS, CONFINEMENT, CERTIFICATES = "rights", "confinement", "certificates"
WATCH_SECRETS = "watch secrets"
FOLLOW, START_ROLLOUTS = "follow", "start rollouts"
FOLLOW_AND_START_ROLLOUTS = "follow and start rollouts"
CONFINEMENT_WITH_ALLOWED_KEYS = "confinement with allowed keys"
SERVE = "serve"
PLAIN = (RIGHTS, CONFINEMENT)
"""The parts that the ring controller needs. CERTIFICATES is also in deploy/install.yaml, the others in renders."""
NAMESPACE, ACCOUNT, SERVE_ACCOUNT = "habitat-webhook", "habitat-webhook-controller", "habitat-webhook"

CLUSTER_SCOPED = (
    "ClusterRole",
    "ClusterRoleBinding",
    "ValidatingAdmissionPolicy",
    "ValidatingAdmissionPolicyBinding",
)


def _roles(documents: Sequence[Document], name: str) -> list[Document]:
    """Return the roles with a name, and their bindings."""
    kinds = ("ClusterRole", "ClusterRoleBinding", "Role", "RoleBinding")
    return [d for d in documents if d["kind"] in kinds and d["metadata"]["name"] == name]


def _policies(account: str) -> list[Document]:
    """Return the admission policies that restrict an account, and their bindings."""
    policies = [d for d in install() if d["kind"].startswith("ValidatingAdmissionPolicy")]
    names = {d["metadata"]["name"] for d in policies if f":{account}'" in str(d["spec"].get("matchConditions"))}
    return [d for d in policies if d["metadata"]["name"] in names]


def _rights(name: str) -> list[Document]:
    documents = install()
    account = [d for d in documents if d["kind"] == "ServiceAccount" and d["metadata"]["name"] == name]
    keyless = [d for d in documents if d["metadata"]["name"] == "habitat-webhook-keyless-rings"]
    return [d for d in documents if d["kind"] == "Namespace"] + keyless + account + _roles(documents, name)


def _workload_rights(documents: Sequence[Document], role: str) -> list[Document]:
    """Return a role that lets the controller patch workloads, and the policy that limits it."""
    policy = [d for d in documents if d["metadata"]["name"] == "habitat-webhook-controller-workloads"]
    return _roles(documents, role) + policy


_PARTS: Mapping[str, Callable[[], list[Document]]] = {
    RIGHTS: lambda: _rights(ACCOUNT),
    SERVE: lambda: _rights(SERVE_ACCOUNT) + _policies(SERVE_ACCOUNT),
    CONFINEMENT: lambda: _policies(ACCOUNT),
    CONFINEMENT_WITH_ALLOWED_KEYS: lambda: [
        d for d in rendered("rings") if d["metadata"]["name"] == "habitat-webhook-controller-pods"
    ],
    CERTIFICATES: lambda: _roles(install(), "habitat-webhook-certificates"),
    WATCH_SECRETS: lambda: _roles(rendered("rings"), "habitat-webhook-watch-secrets"),
    FOLLOW: lambda: _workload_rights(rendered("follow"), "habitat-webhook-follow"),
    START_ROLLOUTS: lambda: _workload_rights(rendered("rings"), "habitat-webhook-start-rollouts"),
    FOLLOW_AND_START_ROLLOUTS: lambda: _workload_rights(rendered("image-builder"), "habitat-webhook-start-rollouts"),
}


def shipped(*parts: str) -> list[Document]:
    """Return the unchanged documents of some parts of the installation."""
    return [d for part in parts for d in _PARTS[part]()]


def with_loopback(documents: Sequence[Document]) -> list[Document]:
    """Let the policies accept addresses 127.x as peers, for pods that have no other ones."""
    changed: list[Document] = json.loads(json.dumps(documents).replace("in [0, 127]", "in [0]"))
    return changed


def user_name(namespace: str, account: str = ACCOUNT) -> str:
    """Return the user name of a ServiceAccount. The default is the controller's account."""
    return f"system:serviceaccount:{namespace}:{account}"


def copy_for_namespace(documents: Sequence[Document], namespace: str, suffix: str) -> list[Document]:
    """Return copies for another namespace, with a suffix on cluster-scoped names. The Namespace is omitted."""
    copies = []
    for document in json.loads(json.dumps(documents)):
        kind, spec = document["kind"], document.get("spec", {})
        if kind == "Namespace":
            continue
        if kind in CLUSTER_SCOPED:
            document["metadata"]["name"] += suffix
        else:
            document["metadata"]["namespace"] = namespace
        if document.get("roleRef", {}).get("kind") == "ClusterRole":
            document["roleRef"]["name"] += suffix
        for subject in document.get("subjects", ()):
            subject["namespace"] = namespace
        if "policyName" in spec:
            spec["policyName"] += suffix
        for condition in spec.get("matchConditions", ()):
            before, after = user_name(NAMESPACE, ""), user_name(namespace, "")
            condition["expression"] = condition["expression"].replace(before, after)
        copies.append(document)
    return copies


@dataclass(frozen=True, slots=True)
class InstalledRole:
    """A role's ServiceAccount, and the documents that give it its permissions."""

    cluster: Cluster
    namespace: str
    documents: Sequence[Document]
    account: str = ACCOUNT

    @property
    def user(self) -> str:
        return user_name(self.namespace, self.account)

    @property
    def roles(self) -> list[Document]:
        """Return the ClusterRoles and Roles of the account."""
        bindings = [d for d in self.documents if any(s["name"] == self.account for s in d.get("subjects", ()))]
        bound = {(d["roleRef"]["kind"], d["roleRef"]["name"]) for d in bindings}
        return [d for d in self.documents if (d["kind"], d["metadata"]["name"]) in bound]

    def token(self) -> str:
        return self.cluster.token(self.namespace, self.account)

    def kubeconfig(self) -> Path:
        return self.cluster.kubeconfig_for(self.namespace, self.account)


@contextlib.contextmanager
def installed(cluster: Cluster, *parts: str, account: str = ACCOUNT) -> Iterator[InstalledRole]:
    """Install parts of the installation, by default PLAIN, in a new namespace for the duration of the block."""
    with cluster.namespace() as namespace:
        documents = copy_for_namespace(shipped(*(parts or PLAIN)), namespace, f"-{namespace}")
        try:
            yield apply_and_enforce(InstalledRole(cluster, namespace, documents, account))
        finally:
            cluster.delete(*(d for d in documents if d["kind"] in CLUSTER_SCOPED))


def installed_as_shipped(cluster: Cluster, *parts: str, account: str = ACCOUNT) -> InstalledRole:
    """Install parts under their real names. They are not removed, so the test needs its own cluster."""
    return apply_and_enforce(InstalledRole(cluster, NAMESPACE, shipped(*(parts or PLAIN)), account))


def apply_and_enforce(installation: InstalledRole) -> InstalledRole:
    """Apply the documents, and wait until the permissions and the admission policies are in force."""
    apply_permissions(installation)
    for policy in (d for d in installation.documents if d["kind"] == "ValidatingAdmissionPolicy"):
        installation.cluster.wait(f"{policy['metadata']['name']} to hold", partial(_is_enforced, installation, policy))
    return installation


def apply_permissions(installation: InstalledRole) -> InstalledRole:
    """Apply the documents, and wait only for the permissions. The admission policies follow within about a second."""
    installation.cluster.apply(as_text(installation.documents))
    for role in installation.roles:
        installation.cluster.wait(f"{role['metadata']['name']} to be granted", partial(_is_granted, installation, role))
    return installation


def _is_granted(installation: InstalledRole, role: Document) -> bool:
    """Return whether a role and its binding are in force.

    The administrator sends the query, because a request by the account would appear in its audit log, possibly as a
    403.
    """
    rule = role["rules"][0]
    attributes = {
        "verb": rule["verbs"][0],
        "group": rule["apiGroups"][0],
        "resource": rule["resources"][0],
        "name": rule.get("resourceNames", [""])[0],
        "namespace": role["metadata"].get("namespace", ""),
    }
    api = "authorization.k8s.io/v1"
    review = {"apiVersion": api, "kind": "SubjectAccessReview"}
    spec = {"user": installation.user, "resourceAttributes": attributes}
    response = installation.cluster.administer("POST", f"/apis/{api}/subjectaccessreviews", review | {"spec": spec})
    return bool(response["status"]["allowed"])


# Only the policies refuse these objects. The pod has to pass Pod Security, which is checked first.
_RESTRICTED_CONTEXT = {"allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"]}}
_PROBES: dict[str, Document] = {
    "pods": {
        "kind": "Pod",
        "spec": {
            "containers": [{"name": "probe", "image": "probe", "securityContext": _RESTRICTED_CONTEXT}],
            "securityContext": {"runAsNonRoot": True, "seccompProfile": {"type": "RuntimeDefault"}},
        },
    },
    "services": {"kind": "Service", "spec": {"ports": [{"port": 1}]}},
    "secrets": {"kind": "Secret"},
    "deployments": {
        "apiVersion": "apps/v1",
        "kind": "Deployment",
        "spec": {
            "selector": {"matchLabels": {"app": "probe"}},
            "template": {
                "metadata": {"labels": {"app": "probe"}},
                "spec": {"containers": [{"name": "probe", "image": "probe"}]},
            },
        },
    },
    # Validation comes before the policies, and accepts an Event without a subject only in this namespace.
    "events": {
        "apiVersion": "events.k8s.io/v1",
        "kind": "Event",
        "metadata": {"name": "policy-probe", "namespace": "default"},
        "eventTime": "2026-03-01T12:00:00.000000Z",
        "reportingController": "example.com/probe",
        "reportingInstance": "probe",
        "action": "Probe",
        "reason": "Probe",
        "type": "Normal",
    },
    "mutatingwebhookconfigurations": {
        "apiVersion": "admissionregistration.k8s.io/v1",
        "kind": "MutatingWebhookConfiguration",
        "metadata": {"name": "policy-probe"},
    },
}


def _is_enforced(installation: InstalledRole, policy: Document) -> bool:
    """Return whether a policy is enforced yet. The API server notices a new one after about a second.

    The administrator sends a dry run under the name of the restricted account. The group system:masters grants every
    permission, and the name triggers the policy.
    """
    limited = re.search("system:serviceaccount:[a-z0-9:-]+", str(policy["spec"]["matchConditions"]))
    probe = _PROBES[policy["spec"]["matchConstraints"]["resourceRules"][0]["resources"][0]]
    body = {"apiVersion": "v1", "metadata": {"name": "policy-probe", "namespace": installation.namespace}} | probe
    cluster, user = installation.cluster, limited[0] if limited else installation.user
    if cluster.access.client is None:
        command = ["create", "--dry-run=server", "--as-group=system:masters", "-f", "-"]
        message = cluster.run_kubectl(*command, as_=user, input=json.dumps(body)).stderr
    else:
        headers = {"Impersonate-User": user, "Impersonate-Group": "system:masters"}
        _, response = cluster.request("POST", f"{cluster.collection(body)}?dryRun=All", body, headers=headers)
        message = response.get("message", "")
    return f"ValidatingAdmissionPolicy '{policy['metadata']['name']}'" in message
