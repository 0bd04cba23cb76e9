"""Provide a cluster that has real kubelets and the test images: a new one, or one that the user names."""

import contextlib
import shutil
from collections.abc import Iterator, Sequence
from pathlib import Path
from types import ModuleType

from testbed import ROOT
from testbed.controlplane.client import Cluster, existing_cluster
from testbed.controlplane.programs import ensure_program
from testbed.image import product
from testbed.node import hook_image, redis_image, requirements, standin
from testbed.node.cluster import NodeCluster, running_cluster
from testbed.node.machine import NodeError
from testbed.node.pods import temporary_namespace

WORKERS = 3
IMAGES = (standin, hook_image, product)
"""Each module has the functions `unmet_requirement`, `image_name`, and `write_archive`."""
LOCAL_IMAGES = (*IMAGES, redis_image)
"""The tests that disturb nodes need one more image, and run only on our own cluster."""
ARCHIVE_FOLDER = ROOT / "build"

_LOAD_INSTRUCTIONS = """\
{image} is not on that cluster's nodes. Load it from {archive}, and run the tests again:
  kind: kind load image-archive FILE      minikube: minikube image load FILE
  k3s: k3s ctr images import FILE         containerd: ctr -n k8s.io images import FILE"""


def unmet_requirement(kubeconfig: Path | None) -> str | None:
    """Return why this machine cannot provide a cluster or build the images, or None if it can."""
    needed = IMAGES if kubeconfig else (requirements, *LOCAL_IMAGES)
    return next(filter(None, (module.unmet_requirement() for module in needed)), None)


@contextlib.contextmanager
def named_cluster(kubeconfig: Path, scratch: Path) -> Iterator[Cluster]:
    """Yield the user's cluster. The images are built but not loaded, because only the user knows how to load them."""
    if not kubeconfig.is_file():
        raise NodeError(f"KUBECONFIG={kubeconfig} is not a file; name one kubeconfig")
    ARCHIVE_FOLDER.mkdir(exist_ok=True)
    archives = _write_archives(IMAGES, ARCHIVE_FOLDER)
    kubectl = Path(shutil.which("kubectl") or ensure_program("kubectl"))
    cluster = existing_cluster(kubeconfig.absolute(), scratch, kubectl=kubectl)
    for image, archive in archives.items():
        if not _can_run(cluster, image):
            raise NodeError(_LOAD_INSTRUCTIONS.format(image=image, archive=archive))
    yield cluster


@contextlib.contextmanager
def local_cluster(name: str, scratch: Path) -> Iterator[NodeCluster]:
    """Yield a cluster on this machine whose workers have all images. Raises NodeError."""
    archives = _write_archives(LOCAL_IMAGES, scratch)  # This downloads, which the cluster's network does not allow.
    print(f"starting a control plane and {WORKERS} workers", flush=True)
    with running_cluster(name, workers=WORKERS) as cluster:
        for archive in archives.values():
            cluster.load_image(archive)
        yield cluster


def _write_archives(images: Sequence[ModuleType], folder: Path) -> dict[str, Path]:
    """Build images, and return their archives by image name."""
    archives = {}
    for image in images:
        name = image.image_name()
        archives[name] = folder / f"{name.rpartition('/')[2].replace(':', '-')}.tar"
        image.write_archive(archives[name])
    return archives


def _can_run(cluster: Cluster, image: str) -> bool:
    """Return whether a pod of the image runs. The image is never pulled, so no registry sees its name."""
    with temporary_namespace(cluster) as namespace:
        options = [f"--namespace={namespace}", f"--image={image}", "--image-pull-policy=Never"]
        cluster.kubectl("run", "image", *options, "--restart=Never", "--command", "--", "true")

        def final_phase() -> str | None:
            status = cluster.get("pod", "image", f"--namespace={namespace}")["status"]
            reasons = [c["state"].get("waiting", {}).get("reason") for c in status.get("containerStatuses", ())]
            return status["phase"] if status["phase"] == "Succeeded" or "ErrImageNeverPull" in reasons else None

        return cluster.wait(f"the first pod of {image}", final_phase, seconds=120) == "Succeeded"
