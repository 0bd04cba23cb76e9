"""The service of a hardened pod starts with the files of its image, and keeps what it writes."""

import contextlib
import hashlib
import tarfile
from dataclasses import replace
from pathlib import Path

from testbed.controlplane.client import Cluster, KubectlError
from testbed.node import busybox, comparison, hook_image, standin
from testbed.node.cluster import REGISTRY, NodeCluster
from testbed.node.comparison import PORT, ROOT, Case
from testbed.node.pods import Pods, inject, pod, temporary_namespace
from webhook.packages.images.oci.image import Layer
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


def assert_files(pods: Pods, starts: int) -> None:
    facts = {}
    for case in CASES:

        def is_ready(status) -> bool:
            return [(c["restartCount"], c["ready"]) for c in status.get("containerStatuses", ())] == [
                (starts - 1, True)
            ]

        pods.wait(case.name, f"ready after {starts} starts", is_ready, restarts=True)
        assert pods.run(case.name, "wget", "-qO-", f"http://127.0.0.1:{PORT}") == "nginx"
        facts[case] = comparison.facts_in(pods.log(case.name))
        if starts == 1:
            assert comparison.differences(facts[case], facts[CASES[0]]) == [], case.name
        elif case.user != ROOT:
            assert comparison.faults_after_restart(facts[case], starts) == [], case.name
        assert facts[case]["starts"] == str(starts)


def test_hardened_service_starts_with_the_files_of_a_root_pod_and_keeps_its_own(cluster: Cluster) -> None:
    files = [f"{folder}/kept.lock" for folder in OWN_FOLDERS.values()]
    with temporary_namespace(cluster) as namespace:
        pods = Pods(cluster, namespace)
        pods.apply(inject(map(manifest_of, CASES), namespace))
        assert_files(pods, starts=1)
        for case in CASES:
            pods.run(case.name, "touch", *files)
            with contextlib.suppress(KubectlError):  # The container may end before the command does.
                pods.run(case.name, "killall", "-KILL", "nc")
        assert_files(pods, starts=2)
        for case in CASES:
            pods.run(case.name, "ls", *files)


def push_unusual_image(folder: Path) -> str:
    """The image has Biome's `bio` instead of `hab`, has given /hab/svc to the service's user, and links `var`."""
    files = standin.FILES | {script.name: script.read_bytes() for script in standin.SCRIPTS}
    files["bin/bio"] = files.pop("hab.sh")
    files["init.sh"] = files["init.sh"].replace(b"exec hab", b"exec bio")
    image = busybox.image(
        busybox.write_layer(folder / "base", standin.FOLDERS, files), ["/init.sh"], ["run", "acme/web"]
    )
    links = {"hab/svc/web/var": "/var/lib/web"}
    with tarfile.open(file := folder / "folders", "w") as archive:
        for name in ("hab/svc", "hab/svc/web", "var/lib/web", *links):
            entry = tarfile.TarInfo(name)
            entry.type, entry.linkname = (tarfile.SYMTYPE, links[name]) if name in links else (tarfile.DIRTYPE, "")
            entry.mode, entry.uid, entry.gid = 0o755, 42, 42
            archive.addfile(entry)
    digest = f"sha256:{hashlib.sha256(file.read_bytes()).hexdigest()}"
    layers = [*image.layers, Layer(file, digest, digest, file.stat().st_size, ())]
    push(replace(image, layers=layers), name := f"{REGISTRY}/unusual:1")
    return name


def test_image_keeps_its_owners_and_its_links_to_volumes_without_hab(nodes: NodeCluster, tmp_path: Path) -> None:
    image, manifests = push_unusual_image(tmp_path), []
    paths = {"at-target": "/var/lib/web/db", "below-link": "/hab/svc/web/var/db", "elsewhere": "/db"}
    for name, path in paths.items():
        manifests.append(manifest := pod(name, {"readOnlyRootFilesystem": True}, ready_port="9631"))
        manifest["spec"]["volumes"] = [{"name": "db", "emptyDir": {}}]
        mounts = [{"name": "db", "mountPath": folder} for folder in (path, "/volume")]
        manifest["spec"]["containers"][0] |= {"image": image, "imagePullPolicy": "IfNotPresent", "volumeMounts": mounts}
    with temporary_namespace(nodes) as namespace:
        pods = Pods(nodes, namespace)
        pods.apply(inject(manifests, namespace))
        for name in paths:
            pods.ready(name)
            write = "cd /hab/svc; mkdir -p web/var/db && touch web/var/db/row && stat -c %u . web && ls /volume"
            assert pods.run(name, "sh", "-c", write).split() == ["42", "42", *["row"] * (name != "elsewhere")]
