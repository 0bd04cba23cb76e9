"""Inspect an installation in a test's own cluster, and write to it as its controller would."""

import base64
from typing import Any

from testbed.controlplane.client import Cluster, WaitError
from testbed.installation.chart import CONTROLLER, NAMESPACE, SERVE
from tests.deploy.confined import JSON_PATCH, add

CONFIGURATION = "/apis/admissionregistration.k8s.io/v1/mutatingwebhookconfigurations/habitat-webhook"
DEPLOYMENTS = (SERVE, CONTROLLER)
LABEL = "app.kubernetes.io/name=habitat-webhook"


class Installed:
    """An installation in a cluster that has no other one."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.bundle = base64.b64encode(cluster.ca.read_bytes()).decode()

    def wait_until_available(self) -> None:
        """Wait until both Deployments have all their pods, so quota, priority, and Pod Security admit them."""
        for name in DEPLOYMENTS:
            self.cluster.kubectl("rollout", "status", f"deployment/{name}", "-n", NAMESPACE, "--timeout=60s")

    def configuration(self) -> Any:
        return self.cluster.administer("GET", CONFIGURATION)

    def image(self) -> str:
        """Return the image of the webhook's pods."""
        deployment = self.cluster.get("deployment/habitat-webhook", "-n", NAMESPACE)
        return str(deployment["spec"]["template"]["spec"]["containers"][0]["image"])

    def publish_ca(self) -> None:
        """Write the caBundle of all webhooks with the controller's account, which the policies must allow."""
        indexes = range(len(self.configuration()["webhooks"]))
        patch = [add(f"/webhooks/{n}/clientConfig/caBundle", self.bundle)[0] for n in indexes]
        token, headers = self.cluster.token(NAMESPACE, CONTROLLER), {"Content-Type": JSON_PATCH}

        def written() -> bool:  # the permissions may not be in force yet
            return self.cluster.request("PATCH", CONFIGURATION, patch, token=token, headers=headers)[0] == 200

        self.cluster.wait("the CA to be written", written)

    def has_ca(self) -> bool:
        return [w["clientConfig"].get("caBundle") for w in self.configuration()["webhooks"]] == [self.bundle] * 2

    def leftovers(self) -> list[str]:
        """Return the installation's objects in the whole cluster, except for its namespace."""
        kinds = self.cluster.kubectl("api-resources", "--verbs=list,delete", "-o", "name").split()
        queried = ",".join(kind for kind in kinds if kind not in ("events", "events.events.k8s.io", "pods"))
        names = self.cluster.kubectl("get", queried, "-A", "-l", LABEL, "-o", "name", "--ignore-not-found").split()
        # With Kubernetes 1.30, an empty list of admission policies is printed as an object.
        return [name for name in names if name != f"namespace/{NAMESPACE}" and not name.endswith("/<unknown>")]

    def assert_removed(self) -> None:
        # A deleted Deployment's ReplicaSets go a moment later. Wait for that first, because `leftovers` is expensive.
        try:
            self.cluster.wait("no ReplicaSet", lambda: not self.cluster.get("replicasets", "-A", "-l", LABEL)["items"])
            self.cluster.wait("nothing to be left", lambda: not self.leftovers())
        except WaitError as error:
            raise AssertionError(f"left: {self.leftovers()}") from error
        self.cluster.kubectl("delete", "namespace", NAMESPACE, "--timeout=60s", "--ignore-not-found")
