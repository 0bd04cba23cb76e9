"""A real control plane, the controller with its shipped permissions, and stand-ins for Builder and a registry."""

import contextlib
import json
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from testbed.controlplane.cluster import ControlPlane, RunningControlPlane
from testbed.installation import audit
from testbed.installation.manifests import as_text
from testbed.installation.rights import (
    CONFINEMENT,
    FOLLOW,
    NAMESPACE,
    RIGHTS,
    InstalledRole,
    installed_as_shipped,
    user_name,
)
from testbed.processes.command_line import run
from testbed.processes.controller import FAST_LEASE_FLAGS, ControllerProcess, controller
from testbed.servers.builder import TOKEN, FakeBuilder, fake_builder
from testbed.servers.fake_registry import PASSWORD, USER, FakeRegistry, fake_registry
from webhook.packages.images.follow_record import FollowRecord

OLD, NEW, BROKEN = "1.3.2-20261020083000", "1.4.0-20261201101500", "1.5.0-20261231666666"
"""Release tags. The cluster refuses all pods with the tag BROKEN."""

KINDS = {"Deployment": "deployments", "StatefulSet": "statefulsets", "DaemonSet": "daemonsets"}
FLAGS = ("--follow", "--follow-interval=1")


def admission_policy(name: str, group: str, resource: str, operation: str, allowed: str) -> str:
    """Return a ValidatingAdmissionPolicy with its binding."""
    rule = {"apiGroups": [group], "apiVersions": ["v1"], "operations": [operation], "resources": [resource]}
    policy = {"matchConstraints": {"resourceRules": [rule]}, "validations": [{"expression": allowed}]}
    kinds = {"": policy, "Binding": {"policyName": name, "validationActions": ["Deny"]}}
    api = {"apiVersion": "admissionregistration.k8s.io/v1", "metadata": {"name": name}}
    return as_text(api | {"kind": f"ValidatingAdmissionPolicy{kind}", "spec": spec} for kind, spec in kinds.items())


@dataclass(frozen=True, slots=True)
class Lab:
    """The running cluster and stand-ins. `directory` holds the files of this run, including the audit log."""

    cluster: RunningControlPlane
    rights: InstalledRole
    builder: FakeBuilder
    registry: FakeRegistry
    directory: Path

    @contextlib.contextmanager
    def controller(self, name: str, *flags: str) -> Iterator[ControllerProcess]:
        """Run a controller with a token for private packages and a credential for the registry."""
        token, config = self.directory / "token", self.directory / "config.json"
        token.write_text(TOKEN + "\n")
        config.write_text(json.dumps({"auths": {self.registry.host: {"username": USER, "password": PASSWORD}}}))
        count = sum(1 for _ in self.directory.glob(f"{name}-*"))
        with controller(
            self.directory / f"{name}-{count}",
            self.rights.kubeconfig(),
            *FAST_LEASE_FLAGS,
            *FLAGS,
            f"--follow-builder={self.builder.url}",
            f"--follow-token-file={token}",
            f"--follow-registries=http://{self.registry.host}",
            f"--follow-registry-config={config}",
            *flags,
            NO_PROXY="*",
        ) as process:
            yield process

    def push(self, package: str, *tags: str) -> None:
        """Push images to the registry."""
        self.registry.images |= {f"{package}:{tag}" for tag in tags}

    def promote(self, package: str, tag: str) -> None:
        self.builder.promote(f"{package}/{tag.replace('-', '/')}")

    def demote(self, package: str, tag: str) -> None:
        self.builder.demote(f"{package}/{tag.replace('-', '/')}")

    def deploy(
        self, namespace: str, package: str, kind: str = "Deployment", *, host: str = "", **spec: Any
    ) -> Workload:
        """Create a workload with the release OLD that follows the channel stable. `spec` has additional fields."""
        name = f"{package.partition('/')[2]}-{kind.lower()}"
        body = manifest(name, f"{host or self.registry.host}/{package}:{OLD}", kind, **spec)
        path = f"/apis/apps/v1/namespaces/{namespace}/{KINDS[kind]}"
        self.cluster.administer("POST", path, body)
        return Workload(self, f"{path}/{name}", f"{kind.lower()}/{name}", namespace)


@dataclass(frozen=True, slots=True)
class Workload:
    """A workload in the cluster. `name` has the form that kubectl takes, such as deployment/web."""

    lab: Lab
    path: str
    name: str
    namespace: str

    def read(self) -> dict[str, Any]:
        return self.lab.cluster.administer("GET", self.path)

    @property
    def images(self) -> list[str]:
        """The image of each container."""
        return [container["image"] for container in self.read()["spec"]["template"]["spec"]["containers"]]

    @property
    def tag(self) -> str:
        return self.images[0].rpartition(":")[2]

    @property
    def status(self) -> dict[str, str]:
        """The status annotation that the controller has written."""
        return json.loads(self.read()["metadata"]["annotations"].get("habitat.sh/follow-status", "{}"))

    def wait(self, tag: str, state: str = "current") -> None:
        """Wait until the workload has the given tag and state."""
        description = f"{self.name} to be {state} with {tag}"
        self.lab.cluster.wait(description, lambda: (self.tag, self.status.get("state")) == (tag, state))

    def wait_for_event(self, reason: str, text: str) -> None:
        fields = f"reason={reason},involvedObject.name={self.name.partition('/')[2]}"
        path = f"/api/v1/namespaces/{self.namespace}/events?fieldSelector={fields}"
        cluster = self.lab.cluster
        cluster.wait(
            reason, lambda: any(text in event["message"] for event in cluster.administer("GET", path)["items"])
        )

    def status_output(self) -> str:
        """Return the output of `habitat-webhook status`."""
        return run("status", "--kubeconfig", self.lab.cluster.kubeconfig, "-n", self.namespace).stdout

    def kubectl(self, *arguments: str) -> str:
        return self.lab.cluster.kubectl("-n", self.namespace, *arguments)


def manifest(name: str, image: str, kind: str = "Deployment", **spec: Any) -> dict[str, Any]:
    containers = [{"name": "main", "image": image}, {"name": "proxy", "image": f"example/proxy:{OLD}"}]
    package = "/".join(image.partition("@")[0].rpartition(":")[0].split("/")[-2:])
    annotations = {"habitat.sh/package": package, "kubectl.kubernetes.io/default-container": "main"}
    template = {
        "metadata": {"labels": {"app": name}, "annotations": annotations},
        "spec": {"containers": containers, "terminationGracePeriodSeconds": 1},
    }
    return {
        "apiVersion": "apps/v1",
        "kind": kind,
        "metadata": {"name": name, "annotations": {"habitat.sh/follow": "stable"}},
        "spec": {"selector": {"matchLabels": {"app": name}}, "template": template} | spec,
    }


def stored(image: str, record: FollowRecord | None = None, kind: str = "Deployment", **spec: Any) -> dict[str, Any]:
    """Return the workload shop/web as the API server stores it, with the controller's record."""
    raw = manifest("web", image, kind, **spec)
    raw["metadata"] |= {"namespace": "shop", "uid": "u"}
    if record:
        raw["metadata"]["annotations"]["habitat.sh/follow-status"] = record.text
        raw["metadata"]["labels"] = {"habitat.sh/followed": record.followed}
    return raw


@contextlib.contextmanager
def running_lab(directory: Path) -> Iterator[Lab]:
    with (
        ControlPlane(nodes=2, apiserver_flags=audit.flags(directory, user_name(NAMESPACE))) as cluster,
        fake_builder() as builder,
        fake_registry() as registry,
    ):
        broken = f"!object.spec.containers.exists(c, c.image.endsWith('{BROKEN}'))"
        cluster.apply(admission_policy("broken", "", "pods", "CREATE", broken))
        locked = "object.metadata.name != 'locked-deployment' || object.spec == oldObject.spec"
        cluster.apply(admission_policy("locked", "apps", "deployments", "UPDATE", locked))
        rights = installed_as_shipped(cluster, RIGHTS, CONFINEMENT, FOLLOW)
        probe = {"metadata": {"name": "probe"}, "spec": {"containers": [{"name": "a", "image": f"a:{BROKEN}"}]}}
        path = "/api/v1/namespaces/default/pods?dryRun=All"
        cluster.wait("broken releases to be refused", lambda: cluster.request("POST", path, probe)[0] == 422)
        yield Lab(cluster, rights, builder, registry, directory)
