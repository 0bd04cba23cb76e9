"""Small images whose layers are files of random bytes."""

import random
from pathlib import Path

from webhook.packages.images.oci.image import Image, Layer, digest


def random_layer(folder: Path, seed: int, size: int = 100_000) -> Layer:
    content = random.Random(seed).randbytes(size)
    file = folder / f"{seed}.tar"
    file.write_bytes(content)
    return Layer(file, digest(content), digest(content), size, (f"core/p{seed}/1.0.0/20261102120000",))


def random_image(folder: Path, *seeds: int) -> Image:
    return Image([random_layer(folder, seed) for seed in seeds], {"architecture": "amd64", "os": "linux"})
