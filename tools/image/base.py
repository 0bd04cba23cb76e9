"""Read the configuration and the layers of the base image."""

import hashlib
import json
import os
import sys
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any, BinaryIO, Protocol

from webhook.packages.images.oci.image import LAYER, Image, Layer

_MEDIA_TYPE_SUFFIXES = {b"\x1f\x8b": "+gzip", b"\x28\xb5": "+zstd"}
"""The first bytes of a compressed layer determine the suffix of its media type."""


class ImageBuildError(Exception):
    """The image cannot be built. The message says why."""


@dataclass(frozen=True, slots=True)
class Platform:
    """A processor that the image can be built for."""

    architecture: str
    """Its name in images."""
    machine: str
    """Its name in the kernel and in wheels."""
    loader: str
    """The path of glibc's dynamic loader."""

    def __str__(self) -> str:
        return f"linux/{self.architecture}"


PLATFORMS = (
    Platform("amd64", "x86_64", "lib64/ld-linux-x86-64.so.2"),
    Platform("arm64", "aarch64", "lib/ld-linux-aarch64.so.1"),
)


def host_platform() -> Platform:
    """Return the platform of this machine. Raises ImageBuildError if it cannot run the Python of a base image."""
    for platform in PLATFORMS:
        if sys.platform == "linux" and platform.machine == os.uname().machine:
            return platform
    machines = " or ".join(platform.machine for platform in PLATFORMS)
    raise ImageBuildError(f"a build without docker, podman, or buildah needs Linux on {machines}")


class ImageSource(Protocol):
    """A registry or an archive that has one image, possibly for several platforms."""

    name: str
    """Identifies the image in messages."""

    def manifest(self, digest: str = "") -> bytes:
        """Return the manifest with a digest. Without a digest, return the image's own manifest or index."""

    def save(self, digest: str, file: BinaryIO) -> None:
        """Write a layer or a configuration into an empty file."""


def read_image(source: ImageSource, platform: Platform, folder: Path) -> Image:
    """Return the image for a platform, and write its layers into the folder.

    Raises ImageBuildError, RegistryError, and OSError.
    """
    manifest = json.loads(source.manifest())
    while "manifests" in manifest:
        manifest = json.loads(source.manifest(_select_manifest(manifest["manifests"], source, platform)))
    config = json.loads(_save_blob(manifest["config"], source, folder).file.read_bytes())
    if (actual := f"{config['os']}/{config['architecture']}") != str(platform):
        raise ImageBuildError(f"{source.name} is for {actual}, not for {platform}")
    layers = [_save_blob(layer, source, folder) for layer in manifest["layers"]]
    diff_ids = config.pop("rootfs")["diff_ids"]
    return Image([replace(layer, diff_id=diff_id) for layer, diff_id in zip(layers, diff_ids, strict=True)], config)


def environment_of(image: Image) -> dict[str, str]:
    """Return the environment variables that an image sets."""
    return dict(variable.partition("=")[::2] for variable in image.config["config"].get("Env") or ())


def _select_manifest(manifests: Sequence[Mapping[str, Any]], source: ImageSource, platform: Platform) -> str:
    """Return the digest of the manifest for a platform. An archive with one image may omit the platform."""
    platforms: dict[str, str] = {}
    for entry in manifests:
        declared = entry.get("platform", {})
        platforms[entry["digest"]] = f"{declared['os']}/{declared['architecture']}" if declared else str(platform)
    matching = [digest for digest, name in platforms.items() if name == str(platform)]
    if len(matching) != 1:
        available = ", ".join(sorted({*platforms.values()} - {"unknown/unknown"}))
        raise ImageBuildError(
            f"{source.name} has {len(matching)} images for {platform} instead of one; it has {available}"
        )
    return matching[0]


def _save_blob(descriptor: Mapping[str, Any], source: ImageSource, folder: Path) -> Layer:
    """Copy a layer or a configuration into the folder, and verify its digest."""
    name = descriptor["digest"]
    path = folder / name.replace("/", ":")
    with path.open("wb+") as file:
        source.save(name, file)
        size = file.seek(0, os.SEEK_END)
        file.seek(0)
        suffix = _MEDIA_TYPE_SUFFIXES.get(file.read(2), "")
        file.seek(0)
        digest = f"sha256:{hashlib.file_digest(file, 'sha256').hexdigest()}"
    if name.startswith("sha256:") and name != digest:
        raise ImageBuildError(f"{source.name} is damaged: {name} has the digest {digest}")
    return Layer(path, digest, digest, size, media_type=LAYER + suffix)
