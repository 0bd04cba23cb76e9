"""Describe the images and the manifests that a command has produced, by what matters to their users."""

import io
import json
import tarfile
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

import yaml

from testbed.compatibility.situations import REGISTRY
from testbed.controlplane import paths
from testbed.controlplane.client import Cluster
from testbed.installation.manifests import Document, parse
from testbed.servers.fake_registry import FakeRegistry

Result = dict[str, str]

ACCEPTED = "accepts them"
VALIDITY = "the API server"

_SUPERVISOR_PACKAGES = ("hab", "hab-sup", "hab-launcher")
_SUPERVISORS = {"chef": "2", "core": "1.6"}


def describe_archive(file: Path) -> Result:
    with tarfile.open(file) as archive:
        files = {member.name: archive.extractfile(member).read() for member in archive if member.isfile()}
    [manifest] = json.loads(files["manifest.json"])
    layers = [files[name] for name in manifest["Layers"]]
    return _describe_image(" ".join(manifest["RepoTags"]), files[manifest["Config"]], layers)


def describe_pushed(registry: FakeRegistry) -> Result:
    """Describe the image that a registry has under a tag, if there is one."""
    tagged = {name: json.loads(text) for name, text in registry.manifests.items() if ":sha256" not in name}
    if not tagged:
        return {}
    manifest = next(iter(tagged.values()))
    layers = [registry.blob(layer["digest"]) for layer in manifest["layers"]]
    names = " ".join(f"{REGISTRY}/{name}" for name in tagged)
    return _describe_image(names, registry.blob(manifest["config"]["digest"]), layers)


def _describe_image(name: str, config: bytes, layers: Sequence[bytes]) -> Result:
    packages = []
    for layer in layers:
        with tarfile.open(fileobj=io.BytesIO(layer)) as tar:
            packages += [path.split("/")[2:-1] for path in tar.getnames() if path.endswith("/IDENT")]
    process = json.loads(config)["config"]
    return {
        "the image": name,
        "its Supervisor": " ".join(_SUPERVISORS[origin] for origin, name, *_ in packages if name == "hab-sup"),
        "its other packages": " ".join(sorted("/".join(p) for p in packages if p[1] not in _SUPERVISOR_PACKAGES)),
        "its command": " ".join([*process["Entrypoint"], *process["Cmd"]]),
        "its ports": " ".join(sorted(process["ExposedPorts"])),
    }


class ManifestChecker:
    """Describes manifests, and has an API server validate them by dry runs in `namespace`."""

    def __init__(self, cluster: Cluster, namespace: str) -> None:
        self._cluster, self._namespace = cluster, namespace
        self._refusals: dict[str, str] = {}

    def describe(self, text: str, version: str, arguments: Sequence[str] = ()) -> Result:
        """Return an empty result if the text is not a manifest.

        The tag `version` is left out of image names, unless the command's `arguments` name the image with that tag.
        """
        try:
            documents = parse(text)
        except yaml.YAMLError:
            return {}
        if not documents or not all(isinstance(item, dict) and "kind" in item for item in documents):
            return {}
        result = {VALIDITY: next(filter(None, map(self._refusal, documents)), ACCEPTED)}
        for document in documents:
            names = (image if image in arguments else image.removesuffix(f":{version}") for image in _images(document))
            if images := " ".join(names):
                result[f"the images of {document['kind']} {document['metadata']['name']}"] = images
        return result

    def _refusal(self, document: Document) -> str:
        document = document | {"metadata": document["metadata"] | {"namespace": self._namespace}}
        key = json.dumps(document, sort_keys=True)
        if key not in self._refusals:
            self._refusals[key] = self._dry_run(document)
        return self._refusals[key]

    def _dry_run(self, document: Document) -> str:
        status, group = self._cluster.request("GET", paths.api_path(document["apiVersion"]))
        if status == 404:  # The kind belongs to an extension, such as cert-manager.
            return ""
        path = paths.collection_path(document, group["resources"])
        status, response = self._cluster.request("POST", f"{path}?dryRun=All&fieldValidation=Strict", document)
        # The API server validates an object before it notices that the name is taken.
        return "" if status in (201, 409) else f"refuses them: {response['message']}"


def _images(value: Any) -> Iterator[str]:
    if isinstance(value, dict):
        yield from (container["image"] for container in value.get("containers", ()) if "image" in container)
        for child in value.values():
            yield from _images(child)
