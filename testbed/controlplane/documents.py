"""Convert between Kubernetes objects and YAML text."""

from collections.abc import Iterable
from typing import Any

import yaml

# On most machines, PyYAML has C implementations, which take a tenth of the time.
_LOADER = getattr(yaml, "CSafeLoader", yaml.SafeLoader)
_DUMPER = getattr(yaml, "CSafeDumper", yaml.SafeDumper)

Document = dict[str, Any]


def parse(text: str) -> list[Document]:
    """Return the documents of a YAML text, without empty ones."""
    return [d for d in yaml.load_all(text, _LOADER) if d is not None]


def as_text(documents: Iterable[Document]) -> str:
    """Return the documents as YAML, for `kubectl apply -f -`."""
    return yaml.dump_all(documents, Dumper=_DUMPER)
