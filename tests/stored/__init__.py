"""Open samples of the data that earlier versions have stored. README.md lists the formats."""

import json
import lzma
from pathlib import Path

SAMPLES = Path(__file__).with_name("samples")


def load(name):
    """Return the content of a sample that is JSON, or an archive of JSON."""
    content = (SAMPLES / name).read_bytes()
    return json.loads(lzma.decompress(content) if name.endswith(".xz") else content)


def load_archives(kind):
    """Return the "pods" or the "workloads" of each release."""
    names = sorted(file.name for file in (SAMPLES / kind).iterdir())
    return {name.removesuffix(".json.xz"): load(f"{kind}/{name}") for name in names}
