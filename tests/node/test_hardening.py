"""The service of a hardened pod finds what that of a root pod finds, also after a restart of its container."""

from __future__ import annotations

import contextlib
from pathlib import Path

from testbed.controlplane.client import Cluster, KubectlError
from testbed.node import busybox, comparison, hook_image, standin
from testbed.node.cluster import REGISTRY, NodeCluster
from testbed.node.comparison import PORT, ROOT, Case
from testbed.node.pods import Pods, inject, temporary_namespace
from testbed.processes.command_line import run
from webhook.packages.images.oci.push import push

CASES = (Case(ROOT), Case("group-0", is_limited=True, names_port=True), Case("root-read-only"), Case("1000-in-42"))
OWN_FOLDERS = {"cache": "/hab/svc/web/var/own cache", "sockets": "/tmp/sockets"}


def manifest_of(case: Case):
    manifest = case.manifest(case.name, hook_image.image_name())
    manifest["spec"]["volumes"] += [{"name": name, "emptyDir": {}} for name in OWN_FOLDERS]
    mounts = [{"name": name, "mountPath": path} for name, path in OWN_FOLDERS.items()]
    manifest["spec"]["containers"][0]["volumeMounts"] = mounts
    manifest["spec"].setdefault("securityContext", {})["fsGroup"] = 42
    return manifest


def assert_same_as_root(pods: Pods, starts: int) -> None:
    facts = {}
    for case in CASES:

        def is_ready(status) -> bool:
            return [(c["restartCount"], c["ready"]) for c in status.get("containerStatuses", ())] == [
                (starts - 1, True)
            ]

        pods.wait(case.name, f"ready after {starts} starts", is_ready, restarts=True)
        assert pods.run(case.name, "wget", "-qO-", f"http://127.0.0.1:{PORT}") == "nginx"
        facts[case] = comparison.facts_in(pods.log(case.name))
        assert comparison.differences(facts[case], facts[CASES[0]]) == [], case.name
        assert facts[case]["starts"] == str(starts)


def test_hardened_service_finds_the_files_of_a_root_pod_at_each_start(cluster: Cluster) -> None:
    files = [f"{folder}/kept" for folder in OWN_FOLDERS.values()]
    with temporary_namespace(cluster) as namespace:
        pods = Pods(cluster, namespace)
        pods.apply(inject(map(manifest_of, CASES), namespace))
        assert_same_as_root(pods, starts=1)
        for case in CASES:
            pods.run(case.name, "touch", *files)
            with contextlib.suppress(KubectlError):  # The container may end before the command does.
                pods.run(case.name, "killall", "-KILL", "nc")
        assert_same_as_root(pods, starts=2)
        for case in CASES:
            pods.run(case.name, "ls", *files)


def push_image_without_hab_on_the_path(folder: Path) -> str:
    files = standin.FILES | {script.name: script.read_bytes() for script in standin.SCRIPTS}
    hab = "hab/pkgs/chef/hab/2.1.78/20260101000000/bin/hab"
    files[hab] = files.pop("hab.sh")
    files["init.sh"] = files["init.sh"].replace(b"exec hab", f"exec /{hab}".encode())
    layer = busybox.write_layer(folder / "layer", standin.FOLDERS, files)
    push(busybox.image(layer, ["/init.sh"], ["run", "acme/web"]), image := f"{REGISTRY}/hab-by-its-path:1")
    return image


def test_status_names_a_cure_that_works_for_an_image_without_hab_on_the_path(
    nodes: NodeCluster, tmp_path: Path
) -> None:
    image = push_image_without_hab_on_the_path(tmp_path)
    manifests = [Case("1000", names_port=True).manifest(name, image) for name in ("assumed", "cured")]
    for manifest in manifests:
        probe = {"tcpSocket": {"port": 9631}, "periodSeconds": 1, "failureThreshold": 60}
        fields = {"imagePullPolicy": "IfNotPresent", "startupProbe": probe, "readinessProbe": probe}
        manifest["spec"]["containers"][0] |= fields
    manifests[1]["spec"]["containers"][0]["command"] = ["/init.sh"]
    with temporary_namespace(nodes) as namespace:
        pods = Pods(nodes, namespace)
        pods.apply(inject(manifests, namespace))
        pods.ready("cured")
        options = ("--namespace", namespace, "--kubeconfig", nodes.kubeconfig, "-o", "json")
        nodes.wait("the cure", lambda: "set command: [/init.sh]" in run("status", *options).stdout, seconds=120)
