"""Send requests as the controller to a real API server that enforces the shipped admission policies.

RBAC would refuse much of what these tests try, and so hide whether the policies work. The account therefore gets a
broad ClusterRole in addition to its own, and only the policies can refuse a request.
"""

import contextlib
import uuid
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any

from testbed.controlplane.client import Cluster
from testbed.installation.rights import ACCOUNT, InstalledRole, installed

JSON_PATCH, MERGE_PATCH = "application/json-patch+json", "application/merge-patch+json"
STRATEGIC_PATCH, APPLY_PATCH = "application/strategic-merge-patch+json", "application/apply-patch+yaml"
MANAGER = "app.kubernetes.io/managed-by"
MANAGED = {MANAGER: "habitat-webhook", "habitat.sh/ring": "default"}
PASSED, CREATED = (200, ""), (201, "")

_RBAC = "rbac.authorization.k8s.io"
_CONFIGURATIONS = ["mutatingwebhookconfigurations", "validatingwebhookconfigurations"]
# More than the shipped roles have: every verb on what the policies guard.
_BROAD = [
    {
        "apiGroups": [""],
        "resources": [
            *("pods", "pods/status", "pods/ephemeralcontainers", "pods/resize", "pods/binding", "pods/eviction"),
            *("pods/exec", "pods/attach", "pods/portforward", "pods/proxy", "bindings"),
            *("services", "services/status", "services/proxy", "secrets"),
        ],
        "verbs": ["*"],
    },
    {"apiGroups": ["apps"], "resources": ["*"], "verbs": ["*"]},
    {"apiGroups": ["", "events.k8s.io"], "resources": ["events"], "verbs": ["*"]},
    {"apiGroups": ["admissionregistration.k8s.io"], "resources": _CONFIGURATIONS, "verbs": ["*"]},
]


@dataclass(frozen=True, slots=True)
class Confined:
    """The controller's account, and two other accounts with the same broad role that the policies do not restrict."""

    rights: InstalledRole
    token: str = field(repr=False)
    other: str = field(repr=False)  # the token of another account of the same namespace
    namesake: str = field(repr=False)  # the token of an account of the same name in another namespace

    @property
    def cluster(self) -> Cluster:
        return self.rights.cluster

    @property
    def secrets(self) -> str:
        """Return the API path of the Secrets in the controller's namespace."""
        return f"/api/v1/namespaces/{self.rights.namespace}/secrets"

    def request(self, method: str, path: str, body: Any = None, kind: str = "", *, token: str = "") -> tuple[int, str]:
        """Send a request as the controller, or with another token. Return the status, and the message of a refusal."""
        patch = JSON_PATCH if isinstance(body, list) else MERGE_PATCH
        headers = {"Content-Type": kind or (patch if method == "PATCH" else "application/json")}
        status, response = self.cluster.request(method, path, body, token=token or self.token, headers=headers)
        return status, str(response["message"]) if status >= 400 else ""

    def refused(self, *request: Any) -> str:
        """Assert that the policies refuse a request of the controller, and return its message."""
        status, message = self.request(*request)
        assert (status, "ValidatingAdmissionPolicy 'habitat-webhook-controller-" in message) == (403, True), message
        return message.partition("denied request: ")[2]

    def read(self, path: str) -> Any:
        """Read an object as the administrator."""
        return self.cluster.administer("GET", path)

    def create(self, path: str, body: dict[str, Any]) -> Any:
        """Create an object as the administrator."""
        return self.cluster.administer("POST", path, body)

    def type_warnings(self) -> list[Any]:
        """Return the result of kube-controller-manager's type check for each policy."""
        policies = [d for d in self.rights.documents if d["kind"] == "ValidatingAdmissionPolicy"]
        paths = [f"{self.cluster.collection(policy)}/{policy['metadata']['name']}" for policy in policies]
        self.cluster.wait(
            "the types", lambda: all("typeChecking" in self.read(path).get("status", {}) for path in paths)
        )
        return [self.read(path)["status"]["typeChecking"] for path in paths]

    def create_pod(self, namespace_path: str, name: str = "web", **metadata: Any) -> str:
        """Create a running pod, injected unless its annotations are replaced, and return its API path."""
        annotations = {"habitat.sh/injected": "{}", "habitat.sh/service": "web", "habitat.sh/peers": ""}
        defaults = {"name": name, "annotations": annotations, "labels": {"app": "web", "habitat.sh/ring": "default"}}
        spec = {"containers": [{"name": "web", "image": "example/web:1"}]}
        self.create(f"{namespace_path}/pods", {"metadata": defaults | metadata, "spec": spec})
        path = f"{namespace_path}/pods/{name}"
        # A later status would change the resourceVersion that tests compare.
        self.cluster.wait(f"{name} to be ready", lambda: _ready(self.read(path)))
        return path


def _ready(pod: dict[str, Any]) -> bool:
    return any(c["type"] == "Ready" and c["status"] == "True" for c in pod["status"].get("conditions", ()))


@contextlib.contextmanager
def with_confinement(cluster: Cluster, *parts: str) -> Iterator[Confined]:
    role = f"broad-{uuid.uuid4().hex[:8]}"
    with installed(cluster, *parts) as rights, cluster.namespace() as elsewhere:
        cluster.kubectl("create", "serviceaccount", "other", "-n", rights.namespace)
        cluster.kubectl("create", "serviceaccount", ACCOUNT, "-n", elsewhere)
        accounts = [(rights.namespace, ACCOUNT), (rights.namespace, "other"), (elsewhere, ACCOUNT)]
        subjects = [{"kind": "ServiceAccount", "namespace": n, "name": a} for n, a in accounts]
        reference = {"apiGroup": _RBAC, "kind": "ClusterRole", "name": role}
        rbac: list[dict[str, Any]] = [
            {"kind": "ClusterRole", "rules": _BROAD},
            {"kind": "ClusterRoleBinding", "roleRef": reference, "subjects": subjects},
        ]
        with cluster.temporary(
            *(document | {"apiVersion": f"{_RBAC}/v1", "metadata": {"name": role}} for document in rbac)
        ):
            confined = Confined(rights, *(cluster.token(*account) for account in accounts))
            foreign_secrets = "/api/v1/namespaces/default/secrets"
            cluster.wait("the broad role", lambda: confined.request("GET", foreign_secrets)[0] == 200)
            yield confined


def add(path: str, value: Any) -> list[dict[str, Any]]:
    """Return a JSON Patch with one `add` operation."""
    return [{"op": "add", "path": path, "value": value}]


def remove(path: str) -> list[dict[str, Any]]:
    return [{"op": "remove", "path": path}]
