"""The webhook behind a real API server: every kind of workload, which pods reach it, and what users see."""

import json

import pytest

from testbed.controlplane.manifests import LABELS, PODS, annotated_pod
from testbed.processes.admission import Installed, dry_run, injected, wait_for_pods


@pytest.mark.parametrize("kind", sorted(PODS))
def test_pods_of_every_kind_of_workload_are_injected(installed: Installed, kind: str) -> None:
    workload, count = PODS[kind]
    with installed.namespace() as namespace:
        installed.cluster.apply(json.dumps(workload | {"metadata": {"name": "web", "namespace": namespace}}))
        if kind == "CronJob":  # now, rather than at the next full minute
            installed.cluster.kubectl("create", "job", "now", "--from=cronjob/web", "-n", namespace)
        for pod in wait_for_pods(installed.cluster, namespace, count):
            assert injected(pod)
            assert pod["metadata"]["labels"].items() >= LABELS.items()
            [container] = pod["spec"]["containers"]
            assert container["args"] == ["--peer-watch-file=/habitat/peers", "--sys-ip-address=$(POD_IP)"]


def test_kubectl_run_is_injected_and_shows_the_warnings(installed: Installed) -> None:
    with installed.namespace() as namespace:
        command = ["run", "web", "--image=i", "-n", namespace, "--annotations=habitat.sh/service=web"]
        result = installed.cluster.run_kubectl(*command, "--annotations=habitat.sh/topologie=leader")
        errors = result.stderr
        assert result.returncode == 0, errors
        assert "Warning: Chef's license is not accepted" in errors
        assert "Warning: habitat.sh/topologie is unknown and has no effect; did you mean habitat.sh/topology?" in errors
        assert injected(installed.cluster.get("pod", "web", "-n", namespace))


def test_unannotated_pods_never_reach_the_webhook(installed: Installed) -> None:
    plain = annotated_pod({})
    nothing = annotated_pod({})
    del nothing["metadata"]["annotations"], nothing["metadata"]["labels"]
    opted_out = annotated_pod({"habitat.sh/service": "web", "habitat.sh/inject": "false"})
    with installed.namespace() as namespace:
        before = installed.server.reviews_seen()
        for pod in (plain, nothing, opted_out):
            assert not injected(dry_run(installed.cluster, namespace, pod))
        assert installed.server.reviews_seen() == before
        assert injected(dry_run(installed.cluster, namespace, annotated_pod()))
        assert installed.server.reviews_seen() == before + 1


def test_restricted_namespace_admits_injected_pods(installed: Installed) -> None:
    restricted = {
        "runAsNonRoot": True,
        "runAsUser": 1000,
        "runAsGroup": 1000,
        "allowPrivilegeEscalation": False,
        "readOnlyRootFilesystem": True,
        "capabilities": {"drop": ["ALL"]},
        "seccompProfile": {"type": "RuntimeDefault"},
    }
    annotations = {"service": "web", "files-secret": "f", "data-claim": "d", "config-map": "c", "ring-key": "managed"}
    pod = annotated_pod({f"habitat.sh/{k}": v for k, v in annotations.items()}, securityContext=restricted)
    labels = {"habitat_sh__injection": "enabled", "pod-security_kubernetes_io__enforce": "restricted"}
    with installed.namespace(**labels) as namespace:
        after = dry_run(installed.cluster, namespace, pod)
        assert [c["name"] for c in after["spec"]["initContainers"]] == ["habitat-files", "habitat-image-files"]
        unrestricted = annotated_pod()
        status, response = installed.cluster.request(
            "POST", f"/api/v1/namespaces/{namespace}/pods?dryRun=All", unrestricted
        )
        assert status == 403, response


def test_kubectl_prints_every_problem(installed: Installed) -> None:
    wrong = {"habitat.sh/service": "web", "habitat.sh/topology": "Leader", "habitat.sh/config": "a =\n"}
    with installed.namespace() as namespace:
        pod = annotated_pod(wrong) | {"apiVersion": "v1", "kind": "Pod"}
        text = json.dumps(pod | {"metadata": pod["metadata"] | {"name": "web", "namespace": namespace}})
        result = installed.cluster.run_kubectl("create", "-f", "-", input=text)
        errors = result.stderr
        assert result.returncode == 1, errors
        assert 'The Pod "web" is invalid:' in errors
        assert (
            '[habitat.sh/topology]: "Leader" is not a valid value; allowed: standalone, leader: did you mean' in errors
        )
        assert "[habitat.sh/config]: the TOML is invalid: string values must be quoted" in errors
        assert "at line 1 column 4" in errors
        assert "/reference/annotations.md#config)" in errors
        assert "Traceback" not in errors


def test_edited_copy_of_a_stored_pod_follows_its_edits(installed: Installed) -> None:
    with installed.namespace() as namespace:
        pod = annotated_pod()
        pod["metadata"]["annotations"] |= {"habitat.sh/files-secret": "files", "habitat.sh/gateway-auth": "none"}
        stored = dry_run(installed.cluster, namespace, pod)
        copied = {**pod, "metadata": {**pod["metadata"], "annotations": stored["metadata"]["annotations"]}}
        copied["metadata"]["labels"] = stored["metadata"]["labels"]
        copied["spec"] = stored["spec"]
        assert dry_run(installed.cluster, namespace, copied)["spec"] == stored["spec"]

        [container] = copied["spec"]["containers"]
        container["image"] = "example/other:2"
        container["args"] += ["--certs=/tls/crt", "--key=/tls/key"]
        container["env"].append({"name": "ADVERTISED", "value": "$(POD_IP):80"})
        container["readinessProbe"]["periodSeconds"] = 30
        names = [variable["name"] for variable in container["env"]]
        again = dry_run(installed.cluster, namespace, copied)["spec"]
        [container], copiers = again["containers"], again["initContainers"]
        assert container["readinessProbe"]["httpGet"]["scheme"] == "HTTPS"
        assert container["readinessProbe"]["periodSeconds"] == 30
        assert [variable["name"] for variable in container["env"]] == names
        assert [copier["image"] for copier in copiers] == ["example/other:2"] * 2
