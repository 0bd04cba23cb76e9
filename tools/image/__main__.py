"""Build the image without docker, podman, or buildah, and write or push it. `make image` calls this if needed."""

import argparse
import sys
from pathlib import Path

from tools.image import dockerfile
from tools.image.base import PLATFORMS, ImageBuildError, host_platform
from tools.image.build import DOCKERFILE, ROOT, build_image
from tools.image.sources import open_source
from webhook.packages.images.cache import temporary_layer_directory
from webhook.packages.images.oci.archive import write_archive
from webhook.packages.images.oci.errors import RegistryError
from webhook.packages.images.oci.image import Image, digest
from webhook.packages.images.oci.push import push

_DIST = ROOT / "dist"


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m tools.image", description=__doc__)
    parser.add_argument("name", help="such as habitat-webhook:0.2.0")
    parser.add_argument("--version", required=True)
    parser.add_argument("--revision", required=True, help="the commit")
    default_base = dockerfile.read(DOCKERFILE).arguments["BASE"]
    parser.add_argument("--base", default=default_base, help="an image in a registry, or an archive")
    parser.add_argument("--platform", choices=[*map(str, PLATFORMS)], help="default: this machine's platform")
    parser.add_argument("--output", type=Path, help="the archive to write (default: in dist/, or none with --push)")
    parser.add_argument("--push", action="store_true", help="push the image")
    arguments = parser.parse_args()
    try:
        platform = next((known for known in PLATFORMS if str(known) == arguments.platform), None) or host_platform()
        with temporary_layer_directory(_DIST) as folder:
            print(f"  building {arguments.name} for {platform} on {arguments.base}", flush=True)
            image = build_image(
                open_source(arguments.base), platform, folder, version=arguments.version, revision=arguments.revision
            )
            print(f"  built {arguments.name} for {platform}", flush=True)
            if arguments.push:
                push(image, arguments.name)
                print(f"  pushed {arguments.name}@{digest(image.manifest())}")
            if arguments.output or not arguments.push:
                _write_archive(
                    image, arguments.name, arguments.output or _DIST / f"habitat-webhook-{arguments.version}.tar"
                )
    except (ImageBuildError, RegistryError, OSError) as error:
        print(f"make image: {error}", file=sys.stderr)
        return 1
    return 0


def _write_archive(image: Image, name: str, file: Path) -> None:
    with file.open("wb") as archive:
        write_archive(image, name, archive)
    print(
        f"  wrote {file}, {file.stat().st_size / 1e6:.0f} MB. Push it with PUSH=REPOSITORY, or load it:\n"
        f"    kind load image-archive {file}\n    docker load --input {file}\n    podman load --input {file}\n"
        f"    ctr --namespace k8s.io images import {file}"
    )


if __name__ == "__main__":
    sys.exit(main())
