"""Run `habitat-webhook image`, and read the archive that it writes."""

import gzip
import io
import json
import tarfile
from pathlib import Path

from click.testing import Result

from testbed.processes.command_line import run
from testbed.samples.harts import Origins
from webhook.packages.images.oci.image import Image, Layer, digest
from webhook.packages.images.oci.push import push


def run_image(
    origins: Origins, *arguments: str | Path, package: str | Path = "core/redis", **environment: str
) -> Result:
    """Build an image from the packages in a folder. The archive is on standard output."""
    return run("image", package, "--from", origins.folder, "--output", "-", *arguments, **environment)


def packages_in(result: Result) -> set[str]:
    """Return the packages in the archive that a command has written to standard output."""
    assert result.exit_code == 0, result.stderr
    names: list[str] = []
    with tarfile.open(fileobj=io.BytesIO(result.stdout_bytes)) as archive:
        [manifest] = json.load(archive.extractfile("manifest.json"))
        for name in manifest["Layers"]:
            with tarfile.open(fileobj=archive.extractfile(name)) as layer:
                names += layer.getnames()
    return {name.removeprefix("hab/pkgs/").removesuffix("/IDENT") for name in names if name.endswith("/IDENT")}


def supervisor_in(result: Result) -> str:
    [origin] = (ident.partition("/")[0] for ident in packages_in(result) if "/hab-sup/" in ident)
    return {"core": "1.6", "chef": "2"}[origin]


def error_of(result: Result) -> str:
    """Assert that a command failed with exit code 2, and return its error output as one line."""
    assert result.exit_code == 2, result.stderr
    return " ".join(result.stderr.split())


def push_uncompressed(origins: Origins, reference: str, *options: str) -> None:
    """Push the image with uncompressed layers, and without a label or a history."""
    layers = []
    with tarfile.open(fileobj=io.BytesIO(run_image(origins, *options).stdout_bytes)) as archive:
        [manifest] = json.load(archive.extractfile("manifest.json"))
        config = json.load(archive.extractfile(manifest["Config"]))
        for name in manifest["Layers"]:
            content = gzip.decompress(archive.extractfile(name).read())
            file = origins.folder / digest(content)
            file.write_bytes(content)
            layers.append(Layer(file, digest(content), digest(content), len(content)))
    del config["history"], config["config"]["Labels"]
    push(Image(layers, config), reference)
