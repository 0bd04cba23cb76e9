"""Converted Habitat objects are accepted by a real API server, get injected pods, and reuse the operator's claims."""

import json
import re
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml

from testbed import ROOT
from testbed.controlplane.client import Cluster
from testbed.manual.page import commands
from testbed.processes.admission import Installed, injected, wait_for_pods
from testbed.processes.command_line import parse_yaml_stream, run
from tests.cli.convert.cases import Case, all_cases
from tests.docs.shop import shell
from webhook.inject.workloads import iter_objects

CASES = [case for case in all_cases() if case.written() and case.name not in ("relatives", "kube-system")]
"""The cases that a current API server accepts, outside of kube-system."""


def apply_in_namespace(cluster: Cluster, text: str, namespace: str) -> list[dict[str, Any]]:
    """Apply the objects of a manifest in a test's namespace, and return the converted workloads."""
    account = {"apiVersion": "v1", "kind": "ServiceAccount", "metadata": {"name": "watcher", "namespace": namespace}}
    items, workloads = [account], []
    for manifest in (item for value in parse_yaml_stream(text) for item in iter_objects(value)):
        if manifest.kind == "Namespace":
            continue
        value = dict(manifest.value)
        value["metadata"] = {**value["metadata"], "namespace": namespace}
        value["metadata"].pop("ownerReferences", None)  # to objects that are not there, so the collector would act
        items.append(value)
        if manifest.template and "annotations" in manifest.template["metadata"]:
            workloads.append(value)
    cluster.apply(json.dumps({"apiVersion": "v1", "kind": "List", "items": items}))
    return workloads


@pytest.mark.parametrize("case", CASES, ids=lambda c: c.name)
def test_converted_workloads_are_accepted_and_their_pods_injected(installed: Installed, case: Case) -> None:
    cluster = installed.cluster
    with installed.namespace() as namespace:
        for workload in apply_in_namespace(cluster, case.recorded()["out.yaml"], namespace):
            name, count = workload["metadata"]["name"], workload["spec"]["replicas"]

            def complete(name: str = name, count: int = count) -> list[dict[str, Any]] | None:
                """Return the workload's pods, but not the operator's pods with the same name label."""
                items = cluster.get("pods", "-n", namespace, "-l", f"habitat-name={name},habitat!=true")["items"]
                return items if len(items) == count else None

            if count:
                assert all(map(injected, cluster.wait(f"{count} pods of {name}", complete)))


OPERATOR_STATEFUL_SET = """\
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: store, labels: {habitat: "true", habitat-name: store}}
spec:
  replicas: 2
  podManagementPolicy: Parallel
  updateStrategy: {type: OnDelete}
  selector: {matchLabels: {habitat-name: store}}
  template:
    metadata: {labels: {habitat: "true", habitat-name: store, topology: standalone}}
    spec:
      containers:
        - name: habitat-service
          image: acme/redis:4
          volumeMounts: [{name: persistent, mountPath: /hab/svc/redis/data}]
  volumeClaimTemplates:
    - metadata: {name: persistent, labels: {habitat: "true", habitat-name: store}}
      spec:
        accessModes: [ReadWriteOnce]
        storageClassName: fast
        resources: {requests: {storage: 1Gi}}
"""
"""The StatefulSet that the operator creates for HABITAT (testbed/supervisor.md#operator)."""

HABITAT = """\
apiVersion: habitat.sh/v1beta1
kind: Habitat
metadata: {name: store}
customVersion: v1beta2
spec:
  v1beta2:
    image: acme/redis:4
    count: 2
    persistentStorage: {size: 1Gi, storageClassName: fast, mountPath: /hab/svc/redis/data}
    service: {name: redis, topology: standalone}
"""


def test_data_that_the_operator_has_left_is_found_again(installed: Installed) -> None:
    cluster = installed.cluster
    with installed.namespace() as namespace:

        def claims() -> dict[str, str] | None:
            items = cluster.get("persistentvolumeclaims", "-n", namespace)["items"]
            return {c["metadata"]["name"]: c["metadata"]["uid"] for c in items} if len(items) == 2 else None

        cluster.kubectl("apply", "-n", namespace, "-f", "-", input=OPERATOR_STATEFUL_SET)
        before = cluster.wait("the operator's claims", claims)
        assert set(before) == {"persistent-store-0", "persistent-store-1"}
        cluster.kubectl("delete", "statefulset/store", "-n", namespace, "--cascade=foreground", "--wait")

        converted = run("convert", "-f", "-", "--license", "accept-no-persist", stdin=HABITAT).stdout
        cluster.kubectl("apply", "-n", namespace, "-f", "-", input=converted)
        new_pods = wait_for_pods(cluster, namespace, 2)
        assert all(map(injected, new_pods))
        mounted = {v["persistentVolumeClaim"]["claimName"] for pod in new_pods for v in _claim_volumes(pod)}
        assert mounted == set(before)
        assert claims() == before


def test_workload_cannot_take_over_the_operator_s_stateful_set(installed: Installed) -> None:
    """This is why the migration deletes the Habitat object first."""
    with installed.namespace() as namespace:
        installed.cluster.kubectl("apply", "-n", namespace, "-f", "-", input=OPERATOR_STATEFUL_SET)
        converted = run("convert", "-f", "-", stdin=HABITAT).stdout
        result = installed.cluster.run_kubectl("apply", "-n", namespace, "-f", "-", input=converted)
        assert result.returncode == 1
        assert 'The StatefulSet "store" is invalid' in result.stderr
        assert re.search("serviceName|updates to statefulset spec for fields other than", result.stderr)


def test_service_of_the_operator_s_time_selects_the_converted_pods(installed: Installed) -> None:
    cluster = installed.cluster
    spec = {"selector": {"habitat-name": "web"}, "ports": [{"port": 80}]}
    service = json.dumps({"apiVersion": "v1", "kind": "Service", "metadata": {"name": "front"}, "spec": spec})
    habitat = HABITAT.replace("store", "web").replace("    persistentStorage", "    # persistentStorage")
    with installed.namespace() as namespace:
        converted = run("convert", "-f", "-", stdin=f"{habitat}---\n{service}\n").stdout
        cluster.kubectl("apply", "-n", namespace, "-f", "-", input=converted)

        def reached() -> bool:
            slices = cluster.get("endpointslices", "-n", namespace, "-l", "kubernetes.io/service-name=front")["items"]
            return sum(len(s.get("endpoints") or ()) for s in slices) == 2

        assert cluster.wait("both pods behind the Service", reached)


def _claim_volumes(pod: dict[str, Any]) -> list[dict[str, Any]]:
    return [volume for volume in pod["spec"]["volumes"] if "persistentVolumeClaim" in volume]


CRD = {
    "apiVersion": "apiextensions.k8s.io/v1",
    "kind": "CustomResourceDefinition",
    "metadata": {"name": "habitats.habitat.sh"},
    "spec": {
        "group": "habitat.sh",
        "scope": "Namespaced",
        "names": {"kind": "Habitat", "plural": "habitats", "shortNames": ["hab"]},
        "versions": [
            {
                "name": "v1beta1",
                "served": True,
                "storage": True,
                "schema": {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}},
            }
        ],
    },
}


@pytest.fixture
def habitats(cluster: Cluster) -> Iterator[None]:
    """A cluster that knows Habitat objects."""
    cluster.apply(json.dumps(CRD))
    cluster.kubectl("wait", "--for=condition=Established", "crd/habitats.habitat.sh", "--timeout=60s")
    yield
    cluster.kubectl("delete", "crd/habitats.habitat.sh", "--wait=false")


@pytest.mark.usefixtures("habitats")
def test_documented_migration_and_rollback_work(installed: Installed, tmp_path: Path) -> None:
    """The page's commands, from Habitats that live in a cluster; this test plays the operator."""
    cluster, steps = installed.cluster, commands("move-in.md")
    program = tmp_path / "bin" / "habitat-webhook"
    program.parent.mkdir()
    main = "from webhook.cli.main import main; main()"
    program.write_text(f"#!/bin/sh\nPYTHONPATH='{ROOT}' exec '{sys.executable}' -c '{main}' \"$@\"\n")
    program.chmod(0o755)
    with installed.namespace(some="label") as namespace:

        def step(title: str, *numbers: int) -> list[str]:
            path = f"PATH={program.parent}:$PATH"
            lines = [steps[title][number] for number in numbers or range(len(steps[title]))]
            return [shell(cluster, f"cd {tmp_path}; {path}; {line.replace('shop', namespace)}") for line in lines]

        def operator() -> None:
            habitat = cluster.get("habitat/store", "-n", namespace)["metadata"]
            owner = {"apiVersion": "habitat.sh/v1beta1", "kind": "Habitat", "name": "store", "uid": habitat["uid"]}
            stateful = yaml.safe_load(OPERATOR_STATEFUL_SET)
            stateful["metadata"] |= {"namespace": namespace, "ownerReferences": [owner]}
            cluster.apply(json.dumps(stateful))

        cluster.kubectl("apply", "-n", namespace, "-f", "-", input=HABITAT)
        operator()
        assert not any(map(injected, wait_for_pods(cluster, namespace, 2)))
        claims = cluster.get("persistentvolumeclaims", "-n", namespace)["items"]

        step("1. Convert the manifests", 0, 1)
        step("2. Switch")
        assert all(map(injected, wait_for_pods(cluster, namespace, 2)))
        assert "store-0" in step("3. Check the result", 0)[0]
        step("Roll back")
        operator()
        assert not any(map(injected, wait_for_pods(cluster, namespace, 2)))
        after = cluster.get("persistentvolumeclaims", "-n", namespace)["items"]
        assert [c["metadata"]["uid"] for c in after] == [c["metadata"]["uid"] for c in claims]
