"""A real API server accepts every object of the chart without a warning, and Pod Security accepts its pods."""

from collections.abc import Iterator

import pytest

from testbed.controlplane.client import Cluster
from testbed.installation.chart import NAMESPACE, RENDERED, documents
from testbed.installation.manifests import Document, install, named, rendered
from tests.deploy.installed import DEPLOYMENTS

# No API server takes these without the definitions of cert-manager or of the Prometheus operator: they are compared
# with a golden render and with what test_chart.py says of them, and nothing else.
FOREIGN = {"Certificate", "Issuer", "PodMonitor", "ServiceMonitor"}


@pytest.mark.parametrize("name", RENDERED)
def test_api_server_takes_every_object_without_a_warning(cluster: Cluster, namespace: str, name: str) -> None:
    """Objects that deploy/install.yaml also has are tested only once.

    A dry run does not create the Namespace, so the other objects are tested in an existing one.
    """
    tried_already = [] if name == "install" else install()
    tried = [d for d in documents(name) if d["kind"] not in FOREIGN and d not in tried_already]
    assert tried
    for document in tried:
        if "namespace" in document["metadata"]:
            document["metadata"]["namespace"] = namespace
    assert cluster.objections(*tried) == []


@pytest.fixture(scope="module")
def strict(cluster: Cluster) -> Iterator[str]:
    """A namespace with Pod Security `restricted` and the ServiceAccounts of the installation."""
    with cluster.namespace(labels={"pod-security.kubernetes.io/enforce": "restricted"}) as name:
        for account in DEPLOYMENTS:
            cluster.kubectl("create", "serviceaccount", account, "-n", name)
        yield name


def pods(name: str) -> Iterator[Document]:
    """Yield a pod of each Deployment, as its ReplicaSet would create it."""
    for document in documents(name):
        if document["kind"] == "Deployment":
            template = document["spec"]["template"]
            template["metadata"]["name"] = document["metadata"]["name"]
            template["spec"].pop("priorityClassName", None)  # not every class exists in this cluster
            yield {"apiVersion": "v1", "kind": "Pod"} | template


@pytest.mark.parametrize("name", RENDERED)
def test_pod_security_restricted_takes_the_pods(cluster: Cluster, strict: str, name: str) -> None:
    for pod in pods(name):
        status, response = cluster.request("POST", f"/api/v1/namespaces/{strict}/pods?dryRun=All", pod)
        if name == "host-network" and pod["metadata"]["name"] == "habitat-webhook":
            # The only violations are the requested ones, for which the rendered Namespace is labeled privileged.
            violation = 'violates PodSecurity "restricted:latest": host namespaces (hostNetwork=true), hostPort'
            assert (status, violation in response["message"]) == (403, True)
        else:
            assert status == 201, response


def test_host_network_gets_a_namespace_that_allows_it() -> None:
    labels = named(rendered("host-network"), "Namespace", NAMESPACE)["metadata"]["labels"]
    assert labels["pod-security.kubernetes.io/enforce"] == "privileged"
    labels = named(install(), "Namespace", NAMESPACE)["metadata"]["labels"]
    assert labels["pod-security.kubernetes.io/enforce"] == "restricted"
